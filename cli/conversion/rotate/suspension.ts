/**
 * Suspends and resumes a HelmRelease around a rotation (`rotate.ts`), so that no Helm upgrade can write the old
 * passwords back. An annotation, the "mark", tells this suspension from one by someone else, which is never lifted.
 */
import { type JsonPatchOperation, listAt, own, pointerTo, textAt } from '../../../src/core/json.ts'
import { fail, ok, type Result } from '../../../src/core/result.ts'
import { toTimestamp } from '../../../src/core/text.ts'
import { isSuspended } from '../../../src/credentials/secret/application.ts'
import type { HelmRelease } from '../../../src/k8s/objects.ts'
import { hasLanded } from '../../../src/platform/sync/release-state.ts'
import { type ConvertServices, isTransient, MAX_CONFLICTS } from '../services.ts'
import { type Skip, skipRelease } from '../skip-causes.ts'

/** The annotation that marks a suspension as ours. The value is its start, RFC 3339. */
const MARK = 'credentials.cozystack.io/suspended-for-rotation'

export const isMarked = ({ metadata }: HelmRelease): boolean =>
  textAt(metadata.annotations, MARK) !== undefined

export const isSuspendedElsewhere = (release: HelmRelease): boolean =>
  isSuspended(release) && !isMarked(release)

/** Whether the spec is unchanged since the suspension, so that no upgrade can have started. */
export const stayedSuspended = (release: HelmRelease, suspended: HelmRelease): boolean =>
  isSuspended(release) &&
  isMarked(release) &&
  release.metadata.uid === suspended.metadata.uid &&
  release.metadata.generation === suspended.metadata.generation

/** A release to poll, and the limits of the wait. */
export interface Watch {
  readonly release: HelmRelease
  /** When to stop waiting, in milliseconds since the epoch. */
  readonly deadline: number
  /** Stops waiting, but does not cancel a call in progress. */
  readonly signal: AbortSignal
}

/** Why a rotation ended early. Any pending passwords are kept for the next run. */
export type Stopped =
  { readonly is: 'skipped'; readonly skip: Skip } | { readonly is: 'gone' | 'interrupted' }

/** Returns the result that stops a rotation with a `RotationFailed` skip. `why` must not contain a password. */
export const rotationFailed = ({ release }: Watch, why: string): Result<Stopped> =>
  ok({ is: 'skipped', skip: skipRelease('RotationFailed', release.metadata.name, why) })

type Waited = { readonly is: 'reached'; readonly release: HelmRelease } | Stopped

/**
 * Suspends a release once it is Ready, and waits for `observedGeneration` to catch up. Flux never reconciles
 * one object concurrently, so after that no upgrade with the old passwords can be running.
 */
export function suspend(services: ConvertServices, watch: Watch): Promise<Result<Waited>> {
  const timedOut = 'the HelmRelease was not Ready in time, or Flux has not seen its suspension'
  return waitFor(services, watch, timedOut, async (release) => {
    const { generation } = release.metadata
    const isObserved = generation !== undefined && own(release.status, 'observedGeneration') === generation
    if (isSuspended(release)) return ok(isObserved)
    if (!hasLanded(release)) return ok(false)
    const patched = await tryPatch(services, release, [
      ...annotate(release, { [MARK]: toTimestamp(services.kube.serverNow()) }),
      { op: 'add', path: '/spec/suspend', value: true },
    ])
    return patched.ok ? ok(false) : patched
  })
}

/** Lifts our suspension and removes our annotation. Leaves other suspensions alone. */
export async function resume(services: ConvertServices, release: HelmRelease): Promise<Result<undefined>> {
  for (let tries = 0; tries < MAX_CONFLICTS; tries += 1) {
    const read = await readAgain(services, release)
    if (!read.ok) return read
    if (read.value === undefined || !isMarked(read.value)) return ok(undefined)
    const patched = await tryPatch(services, read.value, unsuspend(read.value))
    if (!patched.ok) return patched
    if (patched.value !== undefined) return ok(undefined)
  }
  return fail({ reason: 'kube_conflict' })
}

/**
 * Removes our annotation from a release that someone resumed; it would make a later suspension look like
 * ours. On a conflict, returns the release unchanged.
 */
export async function dropStaleMark(
  services: ConvertServices,
  release: HelmRelease,
): Promise<Result<HelmRelease>> {
  if (isSuspended(release) || !isMarked(release)) return ok(release)
  const patched = await tryPatch(services, release, unsuspend(release))
  return patched.ok ? ok(patched.value ?? release) : patched
}

/**
 * Resumes a release, forces an upgrade and waits for a new Helm revision. Returns undefined if the release
 * changed after it was read.
 */
export async function resumeAndUpgrade(
  services: ConvertServices,
  watch: Watch,
  suspended: HelmRelease,
): Promise<Result<Waited | undefined>> {
  let token = ''
  const force = (release: HelmRelease) => {
    token = uniqueToken(services)
    return annotate(release, {
      'reconcile.fluxcd.io/requestedAt': token,
      'reconcile.fluxcd.io/forceAt': token,
    })
  }
  // This must be one patch. If Flux saw the token while the release was suspended, it would mark it as
  // handled and never upgrade (`HandleAnnotationRequest` in `github.com/fluxcd/pkg/apis/meta`).
  const resumed = await tryPatch(services, suspended, [...unsuspend(suspended), ...force(suspended)])
  if (!resumed.ok) return resumed
  if (resumed.value === undefined) return ok(undefined)
  return waitFor(services, watch, 'Flux has not upgraded it in time', async (release) => {
    if (!hasLanded(release)) return ok(false)
    if (revisionOf(release) > revisionOf(suspended)) return ok(true)
    if (textAt(release.status, 'lastHandledReconcileAt') !== token) return ok(false)
    // Flux handled the token without upgrading, perhaps because a dependency was not ready. Send another.
    const forced = await tryPatch(services, release, force(release))
    return forced.ok ? ok(false) : forced
  })
}

/** Returns a new value for Flux's reconcile annotations, because Flux handles each value only once. */
function uniqueToken({ deps }: ConvertServices): string {
  const random = Array.from(deps.randomBytes(4), (byte) => byte.toString(16).padStart(2, '0')).join('')
  return `${toTimestamp(deps.now())}-${random}`
}

/** The newest Helm revision, which every upgrade increases. */
function revisionOf({ status }: HelmRelease): number {
  const [newest] = listAt(status, 'history')
  return Number(own(newest, 'version') ?? 0)
}

const POLL_MS = 2_000
/** The number of consecutive failed reads that ends a wait. It allows for a restart of the API server. */
const MAX_FAILED_IN_A_ROW = 5

/** Polls a release until `step` returns true or fails. The last poll is at or after the timeout. */
async function waitFor(
  services: ConvertServices,
  watch: Watch,
  whenLate: string,
  step: (release: HelmRelease) => Promise<Result<boolean>>,
): Promise<Result<Waited>> {
  const check = async (release: HelmRelease | undefined): Promise<Result<Waited> | undefined> => {
    if (release === undefined || release.metadata.deletionTimestamp !== undefined) return ok({ is: 'gone' })
    if (isSuspendedElsewhere(release)) {
      return ok({ is: 'skipped', skip: skipRelease('SuspendedElsewhere', release.metadata.name) })
    }
    const isReached = await step(release)
    if (!isReached.ok) return isReached
    return isReached.value ? ok({ is: 'reached', release }) : undefined
  }
  let failures = 0
  while (!watch.signal.aborted) {
    const isLast = services.deps.now() >= watch.deadline
    const read = await readAgain(services, watch.release)
    failures = read.ok ? 0 : failures + 1
    if (!read.ok && (failures >= MAX_FAILED_IN_A_ROW || !isTransient(read.failure))) return read
    const result = read.ok ? await check(read.value) : undefined
    if (result !== undefined) return result
    if (isLast) return rotationFailed(watch, whenLate)
    await services.wait(POLL_MS, watch.signal)
  }
  return ok({ is: 'interrupted' })
}

export const readAgain = ({ kube }: ConvertServices, { metadata }: HelmRelease) =>
  kube.getHelmRelease(metadata.namespace ?? '', metadata.name)

/** Patches the release and returns the result, or undefined on a conflict. */
async function tryPatch(
  { conversionKube }: ConvertServices,
  release: HelmRelease,
  operations: readonly JsonPatchOperation[],
): Promise<Result<HelmRelease | undefined>> {
  const patched = await conversionKube.patchHelmRelease(release, operations)
  return !patched.ok && patched.failure.reason === 'kube_conflict' ? ok(undefined) : patched
}

const annotationPath = (name: string): string => pointerTo('metadata', 'annotations', name)

const unsuspend = (release: HelmRelease): readonly JsonPatchOperation[] => [
  ...(isSuspended(release) ? [{ op: 'remove', path: '/spec/suspend' } as const] : []),
  { op: 'remove', path: annotationPath(MARK) },
]

/**
 * Returns the operations that add annotations. If there are none yet, it adds the whole map, because JSON Patch cannot
 * add to a map that does not exist (RFC 6902, section 4.1).
 */
const annotate = (
  { metadata }: HelmRelease,
  added: Readonly<Record<string, string>>,
): JsonPatchOperation[] =>
  metadata.annotations === undefined
    ? [{ op: 'add', path: '/metadata/annotations', value: added }]
    : Object.entries(added).map(([name, value]) => ({ op: 'add', path: annotationPath(name), value }))
