/** The fields of Kubernetes objects that mintonce uses. Writes preserve all other fields. */

/** The annotation into which `kubectl apply` copies the whole object, passwords included. */
export const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration'

export interface OwnerReference {
  readonly apiVersion: string
  readonly kind: string
  readonly name: string
  readonly uid: string
  readonly controller?: boolean
  readonly blockOwnerDeletion?: boolean
}

export interface ObjectMeta {
  readonly name: string
  readonly namespace?: string
  readonly uid?: string
  readonly resourceVersion?: string
  readonly generation?: number
  readonly creationTimestamp?: string
  readonly deletionTimestamp?: string
  readonly labels?: Readonly<Record<string, string>>
  readonly annotations?: Readonly<Record<string, string>>
  readonly ownerReferences?: readonly OwnerReference[]
  readonly finalizers?: readonly string[]
  readonly managedFields?: readonly ManagedFields[]
}

export interface ManagedFields {
  readonly manager?: string
  readonly operation?: string
  readonly time?: string
  readonly fieldsV1?: unknown
}

export interface Secret {
  readonly apiVersion: 'v1'
  readonly kind: 'Secret'
  readonly metadata: ObjectMeta
  readonly type?: string
  readonly immutable?: boolean
  /** The values by key, in base64. */
  readonly data?: Readonly<Record<string, string>>
}

/** A Secret as the API server stored it. */
export interface StoredSecret extends Secret {
  readonly metadata: ObjectMeta & { readonly uid: string; readonly resourceVersion: string }
}

export interface Namespace {
  readonly metadata: ObjectMeta
}

/** A Flux HelmRelease (`helm.toolkit.fluxcd.io/v2`). */
export interface HelmRelease {
  readonly metadata: ObjectMeta & { readonly uid: string }
  readonly spec: Readonly<Record<string, unknown>>
  readonly status?: Readonly<Record<string, unknown>>
}

/** The definition of an application kind (`cozystack.io/v1alpha1`). */
export interface ApplicationDefinition {
  readonly metadata: ObjectMeta
  readonly spec: Readonly<Record<string, unknown>>
}

/** A `cozystack.io/v1alpha1` CredentialTemplate, with its `spec` not yet validated. */
export interface CredentialTemplate {
  readonly metadata: ObjectMeta & { readonly uid: string }
  readonly spec?: unknown
}

/** An `internal.cozystack.io/v1alpha1` TenantProjection, with its `spec` not yet validated. */
export interface TenantProjection {
  readonly apiVersion: 'internal.cozystack.io/v1alpha1'
  readonly kind: 'TenantProjection'
  readonly metadata: ObjectMeta & { readonly uid: string; readonly resourceVersion: string }
  readonly spec: Readonly<Record<string, unknown>>
  readonly status?: Readonly<Record<string, unknown>>
}

/** The content of an `events.k8s.io/v1` Event. */
export interface KubeEvent {
  readonly type: 'Normal' | 'Warning'
  readonly reason: string
  readonly action: string
  /** The message of the Event. It is truncated to 1,024 bytes. */
  readonly note: string
  /** Set if the Event describes a persistent state. Repeats are then stored only once. */
  readonly isDeduplicated?: true
  readonly regarding: {
    readonly apiVersion: string
    readonly kind: string
    readonly namespace: string
    readonly name: string
    readonly uid: string
  }
}
