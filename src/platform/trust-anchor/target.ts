/**
 * Builds and recognizes the "target": the Secret `<release>.tenant-ca` to which `publish.ts` copies a CA for tenants.
 * Its owner is the TenantProjection that asked for it, or else the HelmRelease. "Selectors" are the `spec.secrets` of
 * the ApplicationDefinition, from which Cozystack's admission webhook decides whether tenants see a Secret.
 */
import { textAt } from '../../core/json.ts'
import { encodeData } from '../../core/text.ts'
import type { OwnerReference, Secret, StoredSecret } from '../../k8s/objects.ts'
import { PROJECTION_KIND, RELEASE_KIND } from '../../k8s/resource.ts'
import { targetName } from './names.ts'

// The names that Cozystack's controller uses (`cozystack/cozystack`, `api/internalapi/v1alpha1`).
/** The label that definitions select to show the Secret to tenants. */
export const TENANT_CA_LABEL = 'internal.cozystack.io/tenant-ca'
const COPY_LABEL = 'internal.cozystack.io/ca-cert-copy'
const SOURCE_ANNOTATION = 'internal.cozystack.io/ca-cert-source'
const SELECTORS_ANNOTATION = 'internal.cozystack.io/ca-cert-selectors'
/** The label that marks an object as handled by the platform's admission webhook, which then skips it. */
const MANAGED_LABEL = 'internal.cozystack.io/managed-by-cozystack'
/** The label in which that webhook records whether tenants can see the object. */
const SHOWN_LABEL = 'internal.cozystack.io/tenantresource'

/** The only key of the target, which is the Secret that we publish. */
export const CA_KEY = 'ca.crt'
export const CA_TYPE = 'Opaque'

/** The owner of the target. The target is garbage-collected with it. */
type Owner = Pick<OwnerReference, 'apiVersion' | 'kind' | 'name' | 'uid'>

/** The desired state of a target. `source` is the name of the Secret that `pem` comes from. */
export interface Desired {
  readonly namespace: string
  readonly release: string
  readonly owner: Owner
  readonly source: string
  readonly pem: string
  /** A digest of the definition's `spec.secrets`. When it changes, the platform must decide again who sees the target. */
  readonly selectors: string
}

/**
 * Whether the Secret is a target of this owner. Compares type and owner, not labels, which any writer of Secrets can
 * set. Ignores the UID, so that a recreated owner takes over its old target.
 */
export const isOwnedBy = (
  { type, metadata }: StoredSecret,
  { apiVersion, kind, name }: Omit<Owner, 'uid'>,
): boolean =>
  type === CA_TYPE &&
  (metadata.ownerReferences ?? []).some(
    (each) => each.kind === kind && each.apiVersion === apiVersion && each.name === name,
  )

/**
 * Whether an earlier declaration published this target, so that it can be taken over. Requires both our kind
 * of owner and our marks. The caller must have checked, after reading the target, that no other
 * TenantProjection claims the release.
 */
export function isFromEarlierDeclaration(target: StoredSecret, release: string): boolean {
  const { type, metadata } = target
  const isMarked =
    textAt(metadata.labels, COPY_LABEL) === 'true' &&
    textAt(metadata.annotations, SOURCE_ANNOTATION)?.startsWith(`${metadata.namespace ?? ''}/`) === true
  return type === CA_TYPE && isMarked && isPublishedFor(target, release)
}

/** Whether the Secret is owned by this HelmRelease or by any TenantProjection. */
export const isPublishedFor = (secret: StoredSecret, release: string): boolean =>
  isOwnedBy(secret, { ...RELEASE_KIND, name: release }) ||
  (secret.metadata.ownerReferences ?? []).some(
    ({ kind, apiVersion }) => kind === PROJECTION_KIND.kind && apiVersion === PROJECTION_KIND.apiVersion,
  )

export const isLabelledByPlatform = ({ metadata }: StoredSecret): boolean =>
  textAt(metadata.labels, MANAGED_LABEL) !== undefined

export const isShownToTenants = ({ metadata }: StoredSecret): boolean =>
  textAt(metadata.labels, SHOWN_LABEL) === 'true'

export const hasSelectors = ({ metadata }: StoredSecret, { selectors }: Desired): boolean =>
  textAt(metadata.annotations, SELECTORS_ANNOTATION) === selectors

export const newTarget = ({ namespace, release, owner, source, pem, selectors }: Desired) =>
  ({
    apiVersion: 'v1',
    kind: 'Secret',
    type: CA_TYPE,
    metadata: {
      name: targetName(release),
      namespace,
      labels: { [TENANT_CA_LABEL]: 'true', [COPY_LABEL]: 'true' },
      annotations: { [SOURCE_ANNOTATION]: `${namespace}/${source}`, [SELECTORS_ANNOTATION]: selectors },
      // `blockOwnerDeletion` would need permission on the owner's finalizers.
      ownerReferences: [{ ...owner, controller: true, blockOwnerDeletion: false }],
    },
    data: { [CA_KEY]: encodeData(pem) },
  }) satisfies Secret

/** The corrected target, with other writers' labels and annotations kept. */
export function healed(target: StoredSecret, desired: Desired): StoredSecret {
  const { metadata, data } = newTarget(desired)
  const labels: Record<string, string> = { ...target.metadata.labels, ...metadata.labels }
  if (!hasSelectors(target, desired)) delete labels[MANAGED_LABEL]
  const annotations = { ...target.metadata.annotations, ...metadata.annotations }
  return { ...target, metadata: { ...target.metadata, ...metadata, labels, annotations }, data }
}
