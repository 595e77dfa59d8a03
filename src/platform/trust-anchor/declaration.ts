/**
 * Reads "declarations", the objects that ask for the CA certificate of a HelmRelease to be published. The main kind is
 * Cozystack's TenantProjection ("projection"), whose `spec.projections` names the "source": the Secret and key that
 * hold the CA. A label on the source, or a row in the table in `names.ts`, can be used instead. A "claim" is the
 * release and the sources that one declaration names.
 */
import { filledAt, own, textAt } from '../../core/json.ts'
import { isDnsSubdomain } from '../../k8s/names.ts'
import type { ObjectMeta, StoredSecret, TenantProjection } from '../../k8s/objects.ts'
import { DEFAULT_KEY, targetName } from './names.ts'
import { isPublishedFor } from './target.ts'

/** The label of a TenantProjection that names its HelmRelease. */
export const RELEASE_LABEL = 'helm.toolkit.fluxcd.io/name'
/** The label with which a source Secret asks to be published. */
export const PUBLISH_LABEL = 'internal.cozystack.io/publish-ca-cert'
export const PUBLISH_RELEASE_LABEL = 'internal.cozystack.io/publish-ca-cert-release'
const PUBLISH_KEY_ANNOTATION = 'internal.cozystack.io/publish-ca-cert-key'

/** Names an object that asks for a CA to be published. */
export interface AnchorDeclaration {
  /**
   * What the object is, in order of precedence: a TenantProjection, a Secret with the publish labels, or a
   * HelmRelease whose kind has a row in the table of names.
   */
  readonly method: 'projection' | 'label' | 'name'
  readonly namespace: string
  readonly name: string
}

/** A key of a Secret in the declaration's namespace. Not yet validated. */
export interface Source {
  readonly name: string
  readonly key: string
}

/** What a declaration asks for. */
export interface AnchorClaim {
  /** The name of the HelmRelease. Undefined when the release label is missing or invalid. */
  readonly release: string | undefined
  /**
   * The Secret keys that it asks to publish. Only a single source can be published, but any source overrides the weaker
   * declarations.
   */
  readonly sources: readonly Source[]
  /** `spec.projections` is malformed, for example because the CRD lost its schema. */
  readonly isMalformed?: boolean
  readonly hasUnsupportedTypes?: boolean
}

export function projectionClaim({ metadata, spec }: TenantProjection): AnchorClaim {
  const release = releaseAt(metadata, RELEASE_LABEL)
  const entries = own(spec, 'projections')
  if (!Array.isArray(entries) || entries.some((entry) => filledAt(entry, 'type') === undefined)) {
    return { release, sources: [], isMalformed: true }
  }
  const sources = entries
    .filter((entry) => textAt(entry, 'type') === 'CACert')
    .map((entry) => ({ name: textAt(entry, 'sourceSecretName') ?? '', key: keyAt(entry, 'sourceKey') }))
  return { release, sources, hasUnsupportedTypes: sources.length < entries.length }
}

/**
 * What a Secret's labels ask for, if anything. Labels on a Secret that we published are ignored: it would
 * become its own source and never be renewed.
 */
export function labelClaim(secret: StoredSecret): AnchorClaim | undefined {
  const { name, labels, annotations } = secret.metadata
  if (!isNotDeleting(secret) || textAt(labels, PUBLISH_LABEL) !== 'true') return undefined
  const release = releaseAt(secret.metadata, PUBLISH_RELEASE_LABEL)
  if (release !== undefined && name === targetName(release) && isPublishedFor(secret, release))
    return undefined
  return { release, sources: [{ name, key: keyAt(annotations, PUBLISH_KEY_ANNOTATION) }] }
}

/**
 * Reads the name of a Secret key, or returns the default if it is missing or blank. Trims it, as Cozystack does
 * (`api/internalapi/v1alpha1/tenantprojection_types.go`).
 */
const keyAt = (object: unknown, field: string): string => textAt(object, field)?.trim() || DEFAULT_KEY

function releaseAt({ labels }: ObjectMeta, label: string): string | undefined {
  const release = textAt(labels, label) ?? ''
  return isDnsSubdomain(release) ? release : undefined
}

export const asksForCa = ({ release, sources }: AnchorClaim): boolean =>
  release !== undefined && sources.length > 0

export const isNotDeleting = ({ metadata }: { readonly metadata: ObjectMeta }): boolean =>
  metadata.deletionTimestamp === undefined
