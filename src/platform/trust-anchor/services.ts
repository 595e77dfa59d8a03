/** The settings and dependencies for publishing CA certificates. `declaration.ts` explains the ways to ask for one. */
import type { Deps } from '../../core/deps.ts'
import type { Result } from '../../core/result.ts'
import type { DefinitionLookup } from '../../definitions/lookup.ts'
import type { Kube, KubeCallOptions } from '../../k8s/kube.ts'
import type { KubeEvent } from '../../k8s/objects.ts'
import type { AnchorNames } from './names.ts'

/** The optional methods to declare a source. TenantProjections are always enabled. */
export interface AnchorSettings {
  /** Whether a Secret can declare itself as a source with labels. */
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
    | 'serverNow'
    | 'getSecret'
    | 'listSecrets'
    | 'createSecret'
    | 'updateSecret'
    | 'deleteSecret'
  >
  readonly definitions: Pick<DefinitionLookup, 'load' | 'read'>
  readonly deps: Pick<Deps, 'log'>
  /** Sends an Event. It is best effort, and does not delay the response. */
  readonly emit: (event: KubeEvent) => void
  readonly settings: AnchorSettings
}

/** The services, with the namespace and timeout that all calls of one task share. */
export interface Scope<Namespace = string> extends AnchorServices {
  readonly namespace: Namespace
  readonly options: KubeCallOptions
}

/** Whether the call failed because the CRD is not installed. */
export const isNotServed = (result: Result<unknown>): boolean =>
  !result.ok && result.failure.reason === 'kube_not_served'
