/**
 * Finds the declarations (`declaration.ts`) that ask for a CA to be published: all of them for a full sync, those of one
 * release to detect rivals, and those that a hint affects. "Fallbacks" are the label and name declarations, which apply
 * only if no TenantProjection asks for the release's CA.
 */
import { forEachLimited } from '../../core/concurrency.ts'
import type { Failure } from '../../core/failure.ts'
import { ok, type Result } from '../../core/result.ts'
import {
  APPLICATION_GROUP,
  GROUP_LABEL,
  KIND_LABEL,
  readApplication,
} from '../../credentials/secret/application.ts'
import type { KubeListOptions } from '../../k8s/kube.ts'
import { listAll } from '../../k8s/list-all.ts'
import { isDnsLabel, isDnsSubdomain } from '../../k8s/names.ts'
import type { HelmRelease, ObjectMeta } from '../../k8s/objects.ts'
import {
  type AnchorClaim,
  type AnchorDeclaration,
  asksForCa,
  isNotDeleting,
  labelClaim,
  PUBLISH_LABEL,
  PUBLISH_RELEASE_LABEL,
  projectionClaim,
  RELEASE_LABEL,
} from './declaration.ts'
import { releaseFor, releaseOfTarget } from './names.ts'
import { isNotServed, type Scope } from './services.ts'
import { readyReason } from './status.ts'

/** What a list keeps of a declaration. */
export interface Listed extends AnchorDeclaration, AnchorClaim {
  readonly uid: string | undefined
  readonly generation: number | undefined
  /** The reason in a TenantProjection's status. */
  readonly reason?: string | undefined
}

type List = Result<readonly Listed[]>
type Found = Result<readonly AnchorDeclaration[]>
/** A scope whose namespace may be undefined, which stands for all namespaces. */
type AnyScope = Scope<string | undefined>

/** The maximum length of a label value. A release with a longer name matches no label. */
const MAX_LABEL_VALUE = 63
const CONCURRENCY = 4

function summary(method: AnchorDeclaration['method'], metadata: ObjectMeta, claim: AnchorClaim): Listed {
  const { namespace = '', name, uid, generation } = metadata
  // Two sources are enough to tell one from several, and a full sync keeps every summary in memory.
  return { method, namespace, name, uid, generation, ...claim, sources: claim.sources.slice(0, 2) }
}

/** The live TenantProjections, optionally of one release. A missing CRD counts as an empty list. */
export async function listProjections({ kube, namespace, options }: AnyScope, release = ''): Promise<List> {
  if (release.length > MAX_LABEL_VALUE) return ok([])
  const selector = release ? { labelSelector: `${RELEASE_LABEL}=${release}` } : {}
  const list = (page: KubeListOptions) => kube.listTenantProjections(namespace, page)
  const listed = await listAll(list, { ...options, ...selector }, (each) => {
    if (!isNotDeleting(each)) return undefined
    return { ...summary('projection', each.metadata, projectionClaim(each)), reason: readyReason(each) }
  })
  return isNotServed(listed) ? ok([]) : listed
}

/** The Secrets whose labels ask for them to be published, optionally for one release. */
export async function listLabelled(
  { kube, settings, namespace, options }: AnyScope,
  release = '',
): Promise<List> {
  if (!settings.labels || release.length > MAX_LABEL_VALUE) return ok([])
  const labelSelector = `${PUBLISH_LABEL}=true${release ? `,${PUBLISH_RELEASE_LABEL}=${release}` : ''}`
  const list = (page: KubeListOptions) => kube.listSecrets(namespace, page)
  return listAll(list, { ...options, labelSelector }, (each) => {
    const claim = labelClaim(each)
    return claim && summary('label', each.metadata, claim)
  })
}

/** The live releases whose kind is in the table of names. */
async function listNamed({ kube, settings, namespace, options }: AnyScope): Promise<List> {
  const all: Listed[] = []
  const list = (page: KubeListOptions) => kube.listHelmReleases(namespace, page)
  for (const kind of settings.names.keys()) {
    const labelSelector = `${GROUP_LABEL}=${APPLICATION_GROUP},${KIND_LABEL}=${kind}`
    const listed = await listAll(list, { ...options, labelSelector }, (each) => {
      if (!isNotDeleting(each) || kindOf(each) !== kind) return undefined
      return summary('name', each.metadata, { release: each.metadata.name, sources: [] })
    })
    if (!listed.ok) return listed
    all.push(...listed.value)
  }
  return ok(all)
}

/** The label and name declarations that neither these projections nor a label override. */
export async function listFallbacks(scope: AnyScope, projections: readonly Listed[]): Promise<Found> {
  const keyOf = ({ namespace, release = '' }: Listed) => `${namespace}/${release}`
  const found: Listed[] = []
  for (const list of [listLabelled, listNamed]) {
    const listed = await list(scope)
    if (!listed.ok) return listed
    const claimed = new Set([...projections, ...found].filter(asksForCa).map(keyOf))
    found.push(...listed.value.filter((each) => !claimed.has(keyOf(each))))
  }
  return ok(found)
}

/** Reads a HelmRelease in the scope's namespace. A missing CRD counts as a missing release. */
export async function getRelease(scope: Scope, name: string): Promise<Result<HelmRelease | undefined>> {
  const found = await scope.kube.getHelmRelease(scope.namespace, name, scope.options)
  return isNotServed(found) ? ok(undefined) : found
}

/** The application kind of a release, such as `Postgres`. Empty if the release is missing or is not an application. */
export const kindOf = (release: HelmRelease | undefined): string =>
  (release && readApplication(release)?.kind) ?? ''

/** The changes that the hints report for a namespace. Only names are taken from them; the rest is read. */
export interface Changes {
  readonly secrets: Set<string>
  projectionChanged?: boolean
  /**
   * Whether a TenantProjection was deleted. Its release is no longer known, so all label and name declarations are
   * checked.
   */
  projectionDeleted?: boolean
}

/** Finds the declarations that the changes affect, possibly with duplicates. Each failure is also logged. */
export async function affectedBy(scope: Scope, changes: Changes) {
  const { namespace, deps } = scope
  const declarations: AnchorDeclaration[] = []
  const failures: Failure[] = []
  const secrets = isDnsLabel(namespace) ? [...changes.secrets].filter(isDnsSubdomain) : []
  if (secrets.length === 0 && !changes.projectionChanged) return { declarations, failures }
  const collect = (found: Found, fields = {}) => {
    if (found.ok) declarations.push(...found.value)
    else {
      failures.push(found.failure)
      deps.log('warn', 'anchor_failed', { namespace, ...fields, failure: found.failure.reason })
    }
  }
  const projections = await listProjections(scope)
  await forEachLimited(secrets, CONCURRENCY, async (secret) => {
    collect(projections.ok ? await usersOf(scope, secret, projections.value) : projections, { secret })
  })
  if (changes.projectionChanged) collect(projections.ok ? ok(staleRivals(projections.value)) : projections)
  if (changes.projectionDeleted && projections.ok) collect(await listFallbacks(scope, projections.value))
  return { declarations, failures }
}

/** The projections whose `ReleaseContested` status is out of date. */
function staleRivals(projections: readonly Listed[]): readonly Listed[] {
  const byRelease = Map.groupBy(projections.filter(asksForCa), ({ release }) => release)
  return projections.filter(({ release, sources, reason }) => {
    const isContested = sources.length === 1 && (byRelease.get(release)?.length ?? 0) > 1
    return isContested !== (reason === 'ReleaseContested')
  })
}

/** The declarations that have this Secret as their source or target. */
async function usersOf(scope: Scope, secret: string, projections: readonly Listed[]): Promise<Found> {
  const labelled = await labelledUsersOf(scope, secret)
  if (!labelled.ok) return labelled
  const named = await namedUsersOf(scope, secret)
  if (!named.ok) return named
  const isSource = ({ sources }: AnchorClaim) => sources.length === 1 && sources[0]?.name === secret
  const isTarget = ({ release }: AnchorClaim) => release !== undefined && release === releaseOfTarget(secret)
  return ok([
    ...projections.filter((each) => isSource(each) || isTarget(each)),
    ...labelled.value,
    ...named.value,
  ])
}

async function labelledUsersOf(scope: Scope, name: string): Promise<Found> {
  const { kube, settings, namespace, options } = scope
  if (!settings.labels) return ok([])
  const secret = await kube.getSecret(namespace, name, options)
  if (!secret.ok) return secret
  const release = releaseOfTarget(name)
  const sources = release === undefined ? ok([]) : await listLabelled(scope, release)
  if (!sources.ok || secret.value === undefined || labelClaim(secret.value) === undefined) return sources
  return ok([...sources.value, { method: 'label', namespace, name }])
}

async function namedUsersOf(scope: Scope, secret: string): Promise<Found> {
  const { namespace, settings } = scope
  /** The releases that would use a Secret of this name, if they were of this kind. */
  const candidates = (kind: string) => {
    const rule = settings.names.get(kind)
    return rule === undefined ? [] : [releaseOfTarget(secret), releaseFor(rule, secret)]
  }
  const found: AnchorDeclaration[] = []
  for (const name of new Set([...settings.names.keys()].flatMap(candidates))) {
    if (name === undefined) continue
    const release = await getRelease(scope, name)
    if (!release.ok) return release
    if (candidates(kindOf(release.value)).includes(name)) found.push({ method: 'name', namespace, name })
  }
  return ok(found)
}
