import { isSameJson, textAt } from '../core/json.ts'
import { encodeData } from '../core/text.ts'
import type { OwnerReference, Secret, StoredSecret } from '../k8s/objects.ts'
import {
  COPY_LABEL,
  MANAGED_LABEL,
  SELECTORS_ANNOTATION,
  SOURCE_ANNOTATION,
  TENANT_CA_LABEL,
} from './labels.ts'

/** The target is the Secret that we publish. This is its only key. */
export const CA_KEY = 'ca.crt'
export const CA_TYPE = 'Opaque'

const SUFFIX = '.tenant-ca'

/** Operators do not generate names with a dot, so this one cannot collide by accident. */
export const targetName = (release: string): string => `${release}${SUFFIX}`

/** The inverse of `targetName`. Undefined for any other name. */
export const releaseOfTarget = (name: string): string | undefined =>
  name.endsWith(SUFFIX) && name.length > SUFFIX.length ? name.slice(0, -SUFFIX.length) : undefined

/** The target is garbage-collected with its owner. */
export type Owner = Pick<OwnerReference, 'apiVersion' | 'kind' | 'name' | 'uid'>

export const PROJECTION_KIND = {
  apiVersion: 'internal.cozystack.io/v1alpha1',
  kind: 'TenantProjection',
} as const
export const RELEASE_KIND = { apiVersion: 'helm.toolkit.fluxcd.io/v2', kind: 'HelmRelease' } as const

export interface Desired {
  readonly namespace: string
  readonly release: string
  readonly owner: Owner
  readonly source: string
  readonly pem: string
  readonly selectors: string
}

/**
 * Compares type and owner, not labels, which any writer of Secrets can set. Ignores the UID, so that a
 * recreated owner takes over its old target.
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
export function isLeftOver(target: StoredSecret, release: string): boolean {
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

export const hasSelectors = ({ metadata }: StoredSecret, digest: string): boolean =>
  textAt(metadata.annotations, SELECTORS_ANNOTATION) === digest

export const newTarget = (desired: Desired): Secret => ({
  apiVersion: 'v1',
  kind: 'Secret',
  type: CA_TYPE,
  metadata: {
    name: targetName(desired.release),
    namespace: desired.namespace,
    labels: LABELS,
    annotations: annotationsOf(desired),
    ownerReferences: [referenceTo(desired.owner)],
  },
  data: dataOf(desired),
})

/** The corrected target, with other writers' labels and annotations kept. Undefined if nothing changes. */
export function healed(target: StoredSecret, desired: Desired): StoredSecret | undefined {
  const { metadata } = target
  const labels = { ...metadata.labels, ...LABELS }
  const isSeenAlready = hasSelectors(target, desired.selectors)
  const next: StoredSecret = {
    ...target,
    metadata: {
      ...metadata,
      labels: isSeenAlready ? labels : without(labels, MANAGED_LABEL),
      annotations: { ...metadata.annotations, ...annotationsOf(desired) },
      ownerReferences: [referenceTo(desired.owner)],
    },
    data: dataOf(desired),
  }
  return isSameJson(next, target) ? undefined : next
}

export const isStuck = ({ immutable, data }: StoredSecret, next: StoredSecret): boolean =>
  immutable === true && !isSameJson(data, next.data)

const LABELS = { [TENANT_CA_LABEL]: 'true', [COPY_LABEL]: 'true' } as const

const annotationsOf = ({ namespace, source, selectors }: Desired) => ({
  [SOURCE_ANNOTATION]: `${namespace}/${source}`,
  [SELECTORS_ANNOTATION]: selectors,
})

const dataOf = ({ pem }: Desired) => ({ [CA_KEY]: encodeData(pem) })

/** `blockOwnerDeletion` is off, because it would need permission on the owner's finalizers. */
const referenceTo = ({ apiVersion, kind, name, uid }: Owner): OwnerReference => ({
  apiVersion,
  kind,
  name,
  uid,
  controller: true,
  blockOwnerDeletion: false,
})

function without(labels: Readonly<Record<string, string>>, key: string): Readonly<Record<string, string>> {
  const { [key]: _dropped, ...rest } = labels
  return rest
}
