/**
 * Does the work that the hints and ticks from `routes.ts` ask for, and merges repeated requests for the same work.
 * `later` takes work that may continue after the response, such as sending Events.
 */
import { createOnceAtATime, forEachLimited } from '../../core/concurrency.ts'
import type { Later } from '../../core/deps.ts'
import type { Failure } from '../../core/failure.ts'
import { ok, type Result } from '../../core/result.ts'
import { scanForTick } from '../../credentials/expiry/expiry.ts'
import type { PlatformServices } from '../services.ts'
import { reconcileAllAnchorsWith, syncServicesWith } from '../services.ts'
import { type ReleaseName, type SyncOutcome, sync } from '../sync/sync.ts'
import { createFollowAnchorHints } from './follow-anchors.ts'
import type { Hint, Hinted } from './parse.ts'

export type FollowHints = (later: Later, hints: readonly Hint[]) => Promise<Hinted>

/** The number of releases to sync concurrently. */
const CONCURRENCY = 4
/** How long a running sync holds back another of the same release. */
const ALIVE_MS = 60_000

/**
 * Acts on hints: runs the expiry and a full sync for a tick, publishes CAs and syncs releases. A burst of hints for one
 * release costs two syncs: the running one, and one after it.
 */
export function createFollowHints(services: PlatformServices): FollowHints {
  const tick = createTick(services)
  const once = createOnceAtATime<Result<SyncOutcome>>({ now: services.deps.now, aliveMs: ALIVE_MS })
  const followAnchorHints = createFollowAnchorHints(services)

  return async (later, hints) => {
    const targets = new Map(
      hints.filter((hint) => hint.is === 'release').map(({ target }) => [keyOf(target), target]),
    )
    const isTick = hints.some(({ is }) => is === 'tick')
    if (isTick && services.expiry.mode === 'tick') await scanForTick(services.expiry)
    const ticked = isTick ? await tick(later) : NOTHING
    const self = targets.size === 0 ? ok('') : await services.self()
    if (!self.ok) return { isStillRunning: false, failures: [self.failure] }

    const reconciled = await followAnchorHints(later, hints)
    const failures: Failure[] = [...ticked.failures, ...reconciled.failures]
    let isStillRunning = ticked.isStillRunning || reconciled.isStillRunning
    await forEachLimited([...targets], CONCURRENCY, async ([key, target]) => {
      const done = await once(key, async () => {
        const signal = AbortSignal.timeout(services.deadlineMs)
        const synced = await sync(syncServicesWith(services, later), target, { by: self.value, signal })
        if (!synced.ok) services.deps.log('warn', 'sync_failed', { ...target, failure: synced.failure })
        return synced
      })
      if (done === undefined) isStillRunning = true
      else if (!done.ok) failures.push(done.failure)
    })
    return { isStillRunning, failures }
  }
}

const NOTHING: Hinted = { isStillRunning: false, failures: [] }

const keyOf = ({ namespace, release }: ReleaseName): string => `${namespace}/${release}`

/** The minimum time between two full syncs. */
const PAUSE_MS = 10_000
/**
 * The time limit of a full sync. After that it is presumed dead, because workerd silently drops work when its request
 * ends.
 */
const FULL_SYNC_MS = 600_000

/** Runs a full sync. A tick during one starts nothing, and a tick soon after one gets its result. */
function createTick(services: PlatformServices): (later: Later) => Promise<Hinted> {
  const { now, log } = services.deps
  let runningSince: number | undefined
  let last: { readonly endedAt: number; readonly result: Hinted } | undefined

  /** Whether less than this time has passed since `since`. False if the clock was set back to before it. */
  const isWithin = (since: number, milliseconds: number): boolean =>
    now() >= since && now() < since + milliseconds

  return async (later) => {
    if (runningSince !== undefined && isWithin(runningSince, FULL_SYNC_MS)) {
      log('info', 'sweep_not_started', { why: 'a sweep is running' })
      return { isStillRunning: true, failures: [] }
    }
    if (last !== undefined && isWithin(last.endedAt, PAUSE_MS)) {
      log('info', 'sweep_not_started', {
        why: `the last sweep ended less than ${PAUSE_MS / 1000} seconds ago`,
        retryAfterSeconds: Math.ceil((last.endedAt + PAUSE_MS - now()) / 1000),
      })
      return last.result
    }
    runningSince = now()
    try {
      const synced = await fullSyncNow(services, later)
      last = {
        endedAt: now(),
        result: { isStillRunning: false, failures: synced.ok ? [] : [synced.failure] },
      }
      return last.result
    } finally {
      runningSince = undefined
    }
  }
}

async function fullSyncNow(services: PlatformServices, later: Later): Promise<Result<unknown>> {
  const self = await services.self()
  if (!self.ok) return self
  const signal = AbortSignal.timeout(FULL_SYNC_MS)
  const synced = await services.syncAll(syncServicesWith(services, later), { by: self.value, signal })
  if (!synced.ok) services.deps.log('warn', 'sweep_failed', { failure: synced.failure })
  // CAs are published even if the releases could not be synced.
  const published = await reconcileAllAnchorsWith(services, later, { signal })
  if (!published.ok) services.deps.log('warn', 'anchor_sweep_failed', { failure: published.failure })
  return synced.ok ? published : synced
}
