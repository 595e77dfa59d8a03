import type { Deps } from '../../core/deps.ts'
import type { Result } from '../../core/result.ts'
import type { ConversionKube } from '../../k8s/conversion-kube.ts'
import type { ExecInPod } from '../../k8s/exec-in-pod.ts'
import type { Kube } from '../../k8s/kube.ts'
import { changeMariadbRoot } from './mariadb-root.ts'

/** Resolves after the delay, or as soon as the signal fires. */
export type Wait = (milliseconds: number, signal?: AbortSignal) => Promise<void>

export interface RotationServices {
  readonly kube: Pick<Kube, 'getHelmRelease' | 'getSecret' | 'createSecret' | 'updateSecret' | 'deleteSecret'>
  readonly conversionKube: Pick<ConversionKube, 'patchHelmRelease' | 'listPods'>
  readonly exec: ExecInPod
  readonly deps: Pick<Deps, 'now' | 'randomBytes'>
  readonly wait: Wait
  /** Holds the pending passwords. Tenants cannot read it. */
  readonly platformNamespace: string
}

export interface ReleaseTarget {
  readonly namespace: string
  readonly release: string
}

export interface Patience {
  /** Milliseconds since the epoch. */
  readonly deadline: number
  /** Stops waiting, but does not cancel a call in progress. */
  readonly signal?: AbortSignal
}

export interface Passwords {
  readonly pending: string
  /** Passwords that the engine may still have, most likely first. */
  readonly known: readonly string[]
}

/** How an engine receives a new password. */
export type Rotator =
  /**
   * We change it in a pod, before updating the Secret. `change` is idempotent. It returns undefined once the
   * engine accepts the pending password, or else a reason that contains no password.
   */
  | {
      readonly by: 'exec'
      readonly change: (
        services: RotationServices,
        target: ReleaseTarget,
        passwords: Passwords,
      ) => Promise<Result<string | undefined>>
      /** Describes the side effects to the administrator. */
      readonly after: string
    }
  /** The chart reads the Secret during a Helm upgrade. */
  | { readonly by: 'upgrade' }

/**
 * The probes of mariadb-operator 25.10.2 log in as root with the password that the container was started with
 * (`pkg/builder/container_builder.go`).
 */
const AFTER_ROOT =
  'the probes of its pods still use the old one, so the database restarts within minutes; with replication or Galera, delete its pods one after the other (docs/converting.md)'

/** By application kind and username. */
const ROTATORS: ReadonlyMap<string, ReadonlyMap<string, Rotator>> = new Map([
  [
    'MariaDB',
    new Map<string, Rotator>([['root', { by: 'exec', change: changeMariadbRoot, after: AFTER_ROOT }]]),
  ],
  ['ClickHouse', new Map<string, Rotator>([['backup', { by: 'upgrade' }]])],
])

export const rotatorOf = (kind: string, username: string): Rotator | undefined =>
  ROTATORS.get(kind)?.get(username)
