/** Limits how long a sweep waits for a session, a replica or another operator. The callers handle a timeout. */
import { isFresh, sleep } from '../../../src/core/time-limit.ts'
import type { Peer } from '../../databases/connection.ts'

const WAIT_TIMEOUT_MS = 4000
export const MAX_PAUSE_MS = 100
/** How long a timer in `Setbacks` lasts. After that, a sweep waits for the same replica or connection again. */
const SETBACK_MS = 30_000

/**
 * Timers that record when revocations began to wait for a replica or a connection on one server. All AccountSets share
 * them, so that a retry, a neighbor or a preempted sweep does not repeat the same wait.
 */
export interface Setbacks {
  /** When the wait for this replica to catch up began. */
  behindSince?: number | undefined
  /**
   * When the wait began for each connection that has not exited, or whose user the server does not show (still logging in,
   * or in a stored program). The keys come from `keyOf`.
   */
  peersSince?: Map<string, number>
  /** Whether the last change of a user was slow (see `pace.ts`). */
  hasSlowCommits?: boolean
}

/**
 * Polls `isDone` with back-off, and returns false on timeout. `timeLeft` can end the wait earlier. A poll may spend long
 * behind other users' commits, so the time starts with the first answer, and only a poll that begins after it counts as late.
 */
export async function waitUntil(isDone: () => Promise<boolean>, timeLeft = () => WAIT_TIMEOUT_MS) {
  let end: number | undefined
  for (let pause = 2; ; pause = Math.min(pause * 2, MAX_PAUSE_MS)) {
    const askedAt = performance.now()
    if (await isDone()) return true
    end ??= performance.now() + WAIT_TIMEOUT_MS
    if (askedAt >= Math.min(end, performance.now() + timeLeft())) return false
    await sleep(pause)
  }
}

const isRecent = (time: number | undefined): time is number => isFresh(time, SETBACK_MS, performance.now())
const timeLeftSince = (time: number): number => time + WAIT_TIMEOUT_MS - performance.now()

/** How many more milliseconds to wait for the replica. Starts its timer if none is running. */
export function timeLeftForReplica(setbacks: Setbacks): number {
  if (!isRecent(setbacks.behindSince)) setbacks.behindSince = performance.now()
  return timeLeftSince(setbacks.behindSince)
}

const keyOf = ({ id, is }: Peer): string => `${id} ${is}`

/** Starts timers for the `awaited` connections, and drops the timers of connections that have closed or changed state. */
export function trackPeers(setbacks: Setbacks, all: readonly Peer[], awaited: readonly Peer[]): void {
  const present = new Set(all.map(keyOf))
  const running = [...(setbacks.peersSince ?? [])].filter(
    ([key, since]) => present.has(key) && isRecent(since),
  )
  const starting = awaited.map((peer) => [keyOf(peer), performance.now()] as const)
  setbacks.peersSince = new Map([...starting, ...running])
}

export const timeLeftForPeer = ({ peersSince }: Setbacks, peer: Peer): number =>
  timeLeftSince(peersSince?.get(keyOf(peer)) ?? performance.now())
