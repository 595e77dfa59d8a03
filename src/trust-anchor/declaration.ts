import { filledAt, isObject, own, textAt } from '../core/json.ts'
import { isDnsSubdomain } from '../k8s/names.ts'
import type { ObjectMeta, StoredSecret, TenantProjection } from '../k8s/objects.ts'
import { PUBLISH_KEY_ANNOTATION, PUBLISH_LABEL, PUBLISH_RELEASE_LABEL, RELEASE_LABEL } from './labels.ts'
import { DEFAULT_KEY } from './names.ts'
import { isPublishedFor, targetName } from './target.ts'

/**
 * Names an object that asks for a CA to be published. `leg` is the way it asks. The legs are listed in order
 * of precedence.
 */
export type Declaration =
  | { readonly leg: 'projection'; readonly namespace: string; readonly name: string }
  /** A Secret with the publish labels. */
  | { readonly leg: 'label'; readonly namespace: string; readonly secret: string }
  /** A HelmRelease whose kind has a row in the table of names. */
  | { readonly leg: 'name'; readonly namespace: string; readonly release: string }

/** Identifies a declaration, for use as a map key. */
export function declarationKey(declaration: Declaration): string {
  const { leg, namespace } = declaration
  return `${leg}/${namespace}/${declaredName(declaration)}`
}

export function declaredName(declaration: Declaration): string {
  switch (declaration.leg) {
    case 'projection':
      return declaration.name
    case 'label':
      return declaration.secret
    case 'name':
      return declaration.release
  }
}

/** A key of a Secret in the declaration's namespace. Not yet validated. */
export interface Source {
  readonly name: string
  readonly key: string
}

/** What a TenantProjection asks for. */
export type Claim =
  | { readonly is: 'one'; readonly source: Source; readonly others: boolean }
  | { readonly is: 'many' }
  /** No `CACert` entry. `others`: there are entries of unsupported types. */
  | { readonly is: 'none'; readonly others: boolean }
  /** `spec.projections` is malformed, for example because the CRD lost its schema. */
  | { readonly is: 'unreadable' }

const CA = 'CACert'

export function claimOf({ spec }: Pick<TenantProjection, 'spec'>): Claim {
  const projections = own(spec, 'projections')
  if (!Array.isArray(projections) || !projections.every((each) => filledAt(each, 'type') !== undefined)) {
    return { is: 'unreadable' }
  }
  const [first, second] = projections.filter((each) => textAt(each, 'type') === CA)
  if (second !== undefined) return { is: 'many' }
  if (first === undefined) return { is: 'none', others: projections.length > 0 }
  return { is: 'one', source: sourceIn(first), others: projections.length > 1 }
}

/** Trims the key, as Cozystack does (`api/internalapi/v1alpha1/tenantprojection_types.go`). */
function sourceIn(entry: unknown): Source {
  const key = textAt(entry, 'sourceKey')?.trim()
  return { name: textAt(entry, 'sourceSecretName') ?? '', key: key || DEFAULT_KEY }
}

/** A projection that asks for a CA overrides the label and name declarations of its release. */
export const claimsCa = (projection: TenantProjection): boolean => {
  const { is } = claimOf(projection)
  return isLive(projection) && (is === 'one' || is === 'many')
}

export const releaseOfProjection = (projection: TenantProjection): string | undefined =>
  releaseAt(projection.metadata, RELEASE_LABEL)

/**
 * What a Secret's labels ask for, if anything. Labels on a Secret that we published are ignored: it would
 * become its own source and never be renewed.
 */
export function labelledClaim(secret: StoredSecret): LabelledClaim | undefined {
  const { metadata } = secret
  if (textAt(metadata.labels, PUBLISH_LABEL) !== 'true') return undefined
  const release = releaseAt(metadata, PUBLISH_RELEASE_LABEL)
  const isOurs = release !== undefined && metadata.name === targetName(release)
  if (isOurs && isPublishedFor(secret, release)) return undefined
  const key = textAt(metadata.annotations, PUBLISH_KEY_ANNOTATION)?.trim()
  return {
    release,
    source: { name: metadata.name, key: key || DEFAULT_KEY },
  }
}

export interface LabelledClaim {
  /** Undefined when the release label is missing or invalid. */
  readonly release: string | undefined
  readonly source: Source
}

function releaseAt({ labels }: ObjectMeta, label: string): string | undefined {
  const release = textAt(labels, label) ?? ''
  return isDnsSubdomain(release) ? release : undefined
}

/** False while the object is being deleted. */
export const isLive = ({ metadata }: { readonly metadata: ObjectMeta }): boolean =>
  isObject(metadata) && metadata.deletionTimestamp === undefined
