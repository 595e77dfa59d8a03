/**
 * Keeps a sweep on a server with slow commits from delaying a new revocation. A group of users cannot be interrupted, and
 * takes at least one commit for each of them.
 */
import type { Connection } from '../../databases/connection.ts'
import type { ReconcileOptions } from '../../databases/database.ts'
import { Rejection } from '../../databases/errors.ts'
import type { Pace } from './together.ts'
import type { Setbacks } from './waits.ts'

/** A change can also take this long behind others. That costs one small group, whose change then shows the truth. */
const SLOW_MS = 1000

export const POSTPONED = new Rejection(
  'Pending',
  'The server commits slowly, and a newer revocation goes first. The operator will continue with this user.',
)

interface PaceInput extends Pick<ReconcileOptions, 'revocationWaiting'> {
  readonly primary: Connection
  readonly setbacks: Setbacks
}

/** Returns the connection that times the changes, and the pace for the phases that follow the locks. */
export function trackPace({ primary, setbacks, revocationWaiting }: PaceInput) {
  let runningLocks = 0

  const change: Connection['change'] = async (username, step) => {
    const startedAt = performance.now()
    // Of the locks that overlap, only the first waits for the disk, which shows how slow that is.
    const skipsFlush = step.do === 'lock' && runningLocks++ > 0
    try {
      await primary.change(username, skipsFlush ? { ...step, skipsFlush } : step)
    } finally {
      if (step.do === 'lock') runningLocks -= 1
    }
    if (!skipsFlush) setbacks.hasSlowCommits = performance.now() - startedAt >= SLOW_MS
  }

  const pace: Pace = () => {
    if (!setbacks.hasSlowCommits) return Number.POSITIVE_INFINITY
    return revocationWaiting?.aborted ? 0 : 1
  }
  return { primary: { ...primary, change }, pace }
}
