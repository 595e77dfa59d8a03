import type { Deps } from '../core/deps.ts'
import type { Failure } from '../core/failure.ts'
import type { DefinitionLookup } from '../definitions/lookup.ts'
import type { Kube } from '../k8s/kube.ts'
import type { KubeEvent } from '../k8s/objects.ts'
import type { AnchorNames } from './names.ts'

/** The optional ways to declare a source. TenantProjections are always enabled. */
export interface Legs {
  /** Labels on the source Secret. */
  readonly labels: boolean
  /** The names of the operators' CA Secrets. Empty when disabled. */
  readonly names: AnchorNames
}

export interface AnchorServices {
  readonly kube: Pick<
    Kube,
    | 'getTenantProjection'
    | 'listTenantProjections'
    | 'updateTenantProjectionStatus'
    | 'getHelmRelease'
    | 'listHelmReleases'
    | 'getSecret'
    | 'listSecrets'
    | 'createSecret'
    | 'updateSecret'
    | 'deleteSecret'
  >
  readonly definitions: Pick<DefinitionLookup, 'load' | 'read'>
  readonly deps: Pick<Deps, 'now' | 'log'>
  /** Best effort, sent after the response. */
  readonly emit: (event: KubeEvent) => void
  readonly legs: Legs
}

export const hasOtherLegs = ({ labels, names }: Legs): boolean => labels || names.size > 0

/** Whether the call failed because the CRD is not installed. */
export const isNotServed = ({ reason }: Failure): boolean => reason === 'kube_not_served'
