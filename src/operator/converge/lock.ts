/** The early lock of a revoke: the least statement that keeps the user out, before anything else is written. */
import type { WantedUser } from '../database.ts'
import type { Change, FoundUser } from '../servers/connection.ts'
import { Blocked, Outage, PartlyPrepared, Refusal, refusalOf } from '../servers/errors.ts'
import { reread, type Sweep } from './context.ts'
import { findNewRevoke } from './dual-password.ts'
import { withMutexIfFree } from './mutex.ts'
import { plan } from './plan.ts'
import { signalSessions } from './sessions.ts'

/** How long a lock waits for the Kubernetes API. After that, it trusts the watch. */
const REREAD_MS = 1000
const ATTEMPTS = 4

/**
 * Locks a revoked user and signals its sessions. It waits for no replica, no other operator and no other right, and it
 * reports no refusal: the rest of the sweep tries again. Resolves to whether it has locked the user.
 */
export async function lockAtOnce(sweep: Sweep, watched: WantedUser): Promise<boolean> {
  const { server, owner, primary } = sweep
  const { username } = watched
  let hasLocked = false
  const locking = withMutexIfFree(primary, username, async (hasMutex) => {
    const [users, current] = await Promise.all([
      primary.findUsers([username]),
      reread(watched, REREAD_MS).catch(() => undefined),
    ])
    const found = users.get(username)
    const wanted = current ?? watched
    const next = plan({ server, owner, wanted, found, hasSessions: false })
    const [step] = next.steps
    if (step?.do !== 'lock') return

    // Without the mutex or the Secret, the user may already have the password of a later mint.
    const isCertain = hasMutex && current !== undefined
    if (!isCertain && !isNewRevoke(wanted, found)) return
    await changeDespiteSessions(sweep, username, step)
    hasLocked = true
    sweep.repairs.recordWrite({ wanted, found, plan: next }, step)
    await trySignal(sweep, username)
  })
  await refusalOf(locking)
  return hasLocked
}

function isNewRevoke({ password }: WantedUser, found: FoundUser | undefined): boolean {
  if (password.is === 'dual')
    return found !== undefined && findNewRevoke(password.accounts, found) !== undefined
  return password.is === 'revoked' && found?.note?.revokeId !== password.id
}

/** A session that has altered its user and not committed blocks the change. So each further try first ends the sessions. */
export async function changeDespiteSessions(sweep: Sweep, username: string, change: Change): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const refusal = await refusalOf(sweep.primary.change(username, change))
    if (refusal === undefined) return
    await trySignal(sweep, username)
    const mayClear = refusal instanceof Blocked && refusal.state === 'Pending'
    if (!mayClear || attempt === ATTEMPTS) throw change.do === 'lock' ? notLocked(refusal) : refusal
  }
}

const notLocked = ({ state, message }: Refusal): Refusal =>
  new Refusal(state, `The user is not locked, so its password still works. ${message}`)

/** A missing right is reported later, when every revoked user is locked. */
async function trySignal(sweep: Sweep, username: string): Promise<void> {
  if (await maySignal(sweep)) await refusalOf(signalSessions(sweep.primary, username))
}

async function maySignal(sweep: Sweep): Promise<boolean> {
  try {
    return (await sweep.checkLogin()).endsSessions
  } catch (error) {
    const lacksRight = error instanceof Outage && error.reason === 'NotPrepared'
    if (!lacksRight && !(error instanceof Refusal)) throw error
    return error instanceof PartlyPrepared
  }
}
