/** The dependencies and retry limits of `mintonce convert hook` and `mintonce convert job`. */
import type { Deps } from '../../src/core/deps.ts'
import type { Failure } from '../../src/core/failure.ts'
import type { Kube } from '../../src/k8s/kube.ts'
import type { ConversionKube, ExecInPod } from './conversion-kube.ts'

export interface ConvertServices {
  readonly kube: Kube
  readonly conversionKube: ConversionKube
  readonly deps: Pick<Deps, 'now' | 'randomBytes' | 'log'>
  /** Resolves after the delay, or as soon as the signal fires. */
  readonly wait: (milliseconds: number, signal?: AbortSignal) => Promise<void>
  /** The namespace that holds the record and the pending passwords. Tenants cannot read it. */
  readonly platformNamespace: string
}

export interface JobServices extends ConvertServices {
  readonly exec: ExecInPod
}

/** Limits the attempts at a write that keeps conflicting. */
export const MAX_CONFLICTS = 10
/** Limits the attempts at a release that keeps meeting transient failures. */
export const MAX_ATTEMPTS = 4

export const isTransient = ({ reason }: Failure): boolean =>
  reason === 'kube_overloaded' ||
  reason === 'kube_timeout' ||
  reason === 'kube_unreachable' ||
  reason === 'kube_error'
