/** Locks a user as the first step of a revocation, and retries changes that the user's own sessions block. */

import type { Change } from '../../databases/change.ts'
import type { DesiredUser } from '../../databases/desired-user.ts'
import { Blocked, Outage, PartlyPrepared, Rejection, rejectionOf } from '../../databases/errors.ts'
import type { FoundUser } from '../../databases/found-user.ts'
import { reread, type Sweep, type SweepInput } from './context.ts'
import { findNewRevoke } from './dual-password.ts'
import { withMutexIfFree } from './mutex.ts'
import { plan } from './plan.ts'
import { signalSessions } from './sessions.ts'
import { FULL_PACE, sendAhead } from './together.ts'

/** How long `lockImmediately` waits to reread the Secret. After that, it uses the Secret from the watch. */
const REREAD_MS = 1000
/**
 * How many times to try a blocked statement. Each attempt can take `LOCK_WAIT_SECONDS`. The first lock gets fewer attempts,
 * because other revocations may be waiting for its connection.
 */
const ATTEMPTS = { firstLock: 2, later: 4 }

/**
 * If a new plan still starts with a lock: locks the user, adds it to `justLocked`, and starts terminating its sessions. It
 * does not wait for replicas, other operators or the privileges of later steps. It returns a rejection, as the sweep retries.
 */
export async function lockImmediately(sweep: Sweep, watched: DesiredUser): Promise<Rejection | undefined> {
  const { server, owner, primary } = sweep
  const { username } = watched
  const locking = withMutexIfFree(primary, username, async (mutex) => {
    const [found, current] = await Promise.all([
      mutex.found,
      reread(watched, REREAD_MS).catch(() => undefined),
    ])
    const desired = current ?? watched
    const next = plan({ server, owner, desired, found, hasSessions: false, now: sweep.now() })
    const [step] = next.steps
    if (step?.do !== 'lock') return

    // Without the mutex or a fresh Secret, `desired` may be outdated, and the user may already have a newer password. Lock
    // it then only for a revocation that the marker does not record as finished.
    const isCertain = mutex.isHeld && current !== undefined
    if (!isCertain && !isNewRevoke(desired, found)) return
    await changeDespiteSessions(sweep, username, step, ATTEMPTS.firstLock)
    sweep.justLocked.set(username, found?.marker)
    sweep.repairs.recordWrite({ desired, found, plan: next }, step)
    await trySignal(sweep, username, sendAhead)
  })
  return rejectionOf(locking)
}

/**
 * Locks the users that wait for a later batch, until a newer revocation arrives. Rereading their Secrets would take longer
 * than the locks, so it locks only for new revocations. Their own batch reports any failure.
 */
export async function lockBacklog(sweep: Sweep, { backlog, revocationWaiting }: SweepInput): Promise<void> {
  if (!backlog) return
  await sweep.blocked.forEach(
    backlog.list().map((desired) => ({ desired })),
    async ({ desired }) => {
      const rejection = await lockImmediately(sweep, { ...desired, reread: async () => undefined })
      backlog.onLockTried(desired.username)
      return rejection
    },
    () => (revocationWaiting?.aborted ? 0 : FULL_PACE()),
  )
}

function isNewRevoke({ password }: DesiredUser, found: FoundUser | undefined): boolean {
  if (password.is === 'dual')
    return found !== undefined && findNewRevoke(password.accounts, found) !== undefined
  return password.is === 'revoked' && found?.marker?.revokeId !== password.id
}

/**
 * Applies a change, and terminates the user's sessions if it is rejected. A session that has altered its user without
 * committing blocks the change, so a blocked change is then retried. If there were no sessions, something else is in the
 * way, and waiting for it would delay other revocations.
 */
export async function changeDespiteSessions(
  sweep: Sweep,
  username: string,
  change: Change,
  attempts = ATTEMPTS.later,
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const rejection = await rejectionOf(sweep.primary.change(username, change))
    if (rejection === undefined) return
    const hadSessions = await trySignal(sweep, username)
    const mayClear = hadSessions && rejection instanceof Blocked && rejection.state === 'Pending'
    if (!mayClear || attempt === attempts) throw change.do === 'lock' ? notLocked(rejection) : rejection
  }
}

const notLocked = ({ state, message }: Rejection): Rejection =>
  new Rejection(state, `The user is not locked, so its password still works. ${message}`)

/**
 * Starts terminating the user's sessions, and returns whether there were any. Returns false if the admin user lacks a
 * privilege for that, which is reported later, once every revoked user is locked.
 */
async function trySignal(sweep: Sweep, username: string, awaitAnswer?: typeof sendAhead): Promise<boolean> {
  if (!(await maySignal(sweep))) return false
  return signalSessions(sweep.primary, username, awaitAnswer).catch((error: unknown) => {
    if (error instanceof Rejection) return false
    throw error
  })
}

async function maySignal(sweep: Sweep): Promise<boolean> {
  try {
    return (await sweep.checkAdminUser()).canTerminateSessions
  } catch (error) {
    const lacksPrivilege = error instanceof Outage && error.reason === 'NotPrepared'
    if (!lacksPrivilege && !(error instanceof Rejection)) throw error
    // With `PartlyPrepared`, the admin user lacks some privilege, but can safely terminate the sessions that it sees.
    return error instanceof PartlyPrepared
  }
}
