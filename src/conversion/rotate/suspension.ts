import { at, own, textAt } from '../../core/json.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import { toTimestamp } from '../../core/text.ts'
import { isSuspended } from '../../credentials/application.ts'
import { type JsonPatchOperation, pointerTo } from '../../k8s/conversion-kube.ts'
import type { HelmRelease } from '../../k8s/objects.ts'
import { hasLanded } from '../../sync/release-state.ts'
import { type Ended, poll } from './poll.ts'
import type { Patience, ReleaseTarget, RotationServices } from './rotator.ts'

/** Marks a suspension as ours. The value is its start, RFC 3339. */
const SUSPENDED = 'credentials.cozystack.io/suspended-for-rotation'
const REQUESTED_AT = 'reconcile.fluxcd.io/requestedAt'
const FORCE_AT = 'reconcile.fluxcd.io/forceAt'

/** Limits the retries after a write conflict. */
const MAX_TRIES = 10

export const isOurs = ({ metadata }: HelmRelease): boolean =>
  textAt(metadata.annotations, SUSPENDED) !== undefined

export const isSuspendedElsewhere = (release: HelmRelease): boolean =>
  isSuspended(release) && !isOurs(release)

type Services = Pick<RotationServices, 'kube' | 'conversionKube' | 'deps' | 'wait'>

export type Held =
  | { readonly is: 'held'; readonly release: HelmRelease }
  | { readonly is: 'elsewhere' }
  | Ended

/**
 * Suspends a release once it is Ready, and waits for `observedGeneration` to catch up. Flux never reconciles
 * one object concurrently, so after that no upgrade with the old passwords can be running. Returns
 * `elsewhere` if someone else suspended the release.
 */
export function hold(services: Services, target: ReleaseTarget, patience: Patience): Promise<Result<Held>> {
  return poll(services, target, patience, async (release): Promise<Result<Held | undefined>> => {
    if (isSuspendedElsewhere(release)) return ok({ is: 'elsewhere' })
    if (isSuspended(release)) return ok(isObserved(release) ? { is: 'held', release } : undefined)
    if (!hasLanded(release)) return ok(undefined)
    const operations: readonly JsonPatchOperation[] = [
      ...mark(release, { [SUSPENDED]: toTimestamp(services.deps.now()) }),
      { op: 'add', path: '/spec/suspend', value: true },
    ]
    const patched = await patch(services, release, operations)
    return patched.ok || patched.failure.reason === 'kube_conflict' ? ok(undefined) : patched
  })
}

const isObserved = ({ metadata, status }: HelmRelease): boolean =>
  metadata.generation !== undefined && own(status, 'observedGeneration') === metadata.generation

/** Whether the spec is unchanged since the suspension, so that no upgrade can have started. */
export const isStillHeld = (release: HelmRelease, held: HelmRelease): boolean =>
  isSuspended(release) &&
  isOurs(release) &&
  release.metadata.uid === held.metadata.uid &&
  release.metadata.generation === held.metadata.generation

/** Lifts our suspension and removes our annotation. Leaves other suspensions alone. */
export async function lift(
  services: Services,
  { namespace, release: name }: ReleaseTarget,
): Promise<Result<undefined>> {
  for (let tries = 0; tries < MAX_TRIES; tries += 1) {
    const read = await services.kube.getHelmRelease(namespace, name)
    if (!read.ok) return read
    if (read.value === undefined || !isOurs(read.value)) return ok(undefined)
    const lifted = await patch(services, read.value, liftOf(read.value))
    if (lifted.ok) return ok(undefined)
    if (lifted.failure.reason !== 'kube_conflict') return lifted
  }
  return fail({ reason: 'kube_conflict' })
}

/**
 * Removes our annotation from a release that someone resumed; it would make a later suspension look like
 * ours. On a conflict, returns the release unchanged.
 */
export async function dropStaleMark(services: Services, release: HelmRelease): Promise<Result<HelmRelease>> {
  if (isSuspended(release) || !isOurs(release)) return ok(release)
  const patched = await patch(services, release, liftOf(release))
  return patched.ok || patched.failure.reason !== 'kube_conflict' ? patched : ok(release)
}

/**
 * Resumes the release and forces an upgrade in one patch. If Flux saw the token while the release was
 * suspended, it would mark it as handled and never upgrade (`HandleAnnotationRequest` in
 * `github.com/fluxcd/pkg/apis/meta`).
 */
const liftAndForce = (
  services: Services,
  release: HelmRelease,
  token: string,
): Promise<Result<HelmRelease>> =>
  patch(services, release, [...liftOf(release), ...mark(release, forceOf(token))])

/** Forces an upgrade of a release that is not suspended. */
const force = (services: Services, release: HelmRelease, token: string): Promise<Result<HelmRelease>> =>
  patch(services, release, mark(release, forceOf(token)))

const forceOf = (token: string) => ({ [REQUESTED_AT]: token, [FORCE_AT]: token })

const liftOf = (release: HelmRelease): readonly JsonPatchOperation[] => [
  ...(isSuspended(release) ? [{ op: 'remove', path: '/spec/suspend' } as const] : []),
  { op: 'remove', path: pointerTo('metadata', 'annotations', SUSPENDED) },
]

/** JSON Patch cannot add to a map that does not exist (RFC 6902, section 4.1). */
const mark = (
  { metadata }: HelmRelease,
  annotations: Readonly<Record<string, string>>,
): readonly JsonPatchOperation[] =>
  metadata.annotations === undefined
    ? [{ op: 'add', path: '/metadata/annotations', value: annotations }]
    : Object.entries(annotations).map(([name, value]) => ({
        op: 'add',
        path: pointerTo('metadata', 'annotations', name),
        value,
      }))

function patch(
  { conversionKube }: Services,
  { metadata }: HelmRelease,
  operations: readonly JsonPatchOperation[],
): Promise<Result<HelmRelease>> {
  const { namespace = '', name, uid, resourceVersion = '' } = metadata
  return conversionKube.patchHelmRelease(namespace, name, { uid, resourceVersion }, operations)
}

/** The newest Helm revision, which every upgrade increases. */
function revisionOf({ status }: HelmRelease): number {
  const history = own(status, 'history')
  const newest: unknown = Array.isArray(history) ? history[0] : undefined
  return Number(at(newest, 'version') ?? 0)
}

/** Whether Flux has handled the token, with or without an upgrade. */
const hasHandled = ({ status }: HelmRelease, token: string): boolean =>
  textAt(status, 'lastHandledReconcileAt') === token

type Upgraded =
  | 'upgraded'
  | { readonly is: 'elsewhere' }
  | { readonly is: 'hindered'; readonly why: string }
  | Ended

/**
 * Resumes a release, forces an upgrade and waits for a new Helm revision. Flux can handle a token without
 * upgrading, for example while a dependency is not ready; then we send another. Returns undefined if the
 * release changed after it was read.
 */
export async function upgrade(
  services: RotationServices,
  target: ReleaseTarget,
  held: HelmRelease,
  patience: Patience,
): Promise<Result<Upgraded | undefined>> {
  const before = revisionOf(held)
  let token = tokenOf(services)
  const lifted = await liftAndForce(services, held, token)
  if (!lifted.ok) return lifted.failure.reason === 'kube_conflict' ? ok(undefined) : lifted
  const seen = await poll<Upgraded>(services, target, patience, async (release) => {
    if (isSuspendedElsewhere(release)) return ok({ is: 'elsewhere' } as const)
    if (!hasLanded(release)) return ok(undefined)
    if (revisionOf(release) > before) return ok('upgraded')
    if (!hasHandled(release, token)) return ok(undefined)
    token = tokenOf(services)
    const forced = await force(services, release, token)
    return forced.ok || forced.failure.reason === 'kube_conflict' ? ok(undefined) : forced
  })
  if (!seen.ok || seen.value === 'upgraded' || seen.value.is !== 'late') return seen
  return ok({ is: 'hindered', why: 'Flux has not upgraded it in time' })
}

/** Must be unique, because Flux handles each token only once. */
function tokenOf({ deps }: RotationServices): string {
  const random = Array.from(deps.randomBytes(4), (byte) => byte.toString(16).padStart(2, '0')).join('')
  return `${toTimestamp(deps.now())}-${random}`
}
