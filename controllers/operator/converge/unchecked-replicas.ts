/**
 * Completes a revocation on the servers that it had to skip. The user may have a new password by then, and a session does
 * not show which password it used. All sessions of the user are therefore terminated on each of these servers, for the
 * last time when the server has caught up.
 */
import { isDeepStrictEqual } from 'node:util'
import type { Change } from '../../databases/change.ts'
import type { DesiredUser } from '../../databases/desired-user.ts'
import { Outage, Rejection, rejectionOf } from '../../databases/errors.ts'
import type { FoundUser } from '../../databases/found-user.ts'
import type { OwnershipMarker, UncheckedReplicas } from '../../databases/ownership-marker.ts'
import { type Revoked, readReplicaState } from './checkpoint.ts'
import { reread, type Sweep } from './context.ts'
import { changeDespiteSessions } from './lock.ts'
import { withMutex } from './mutex.ts'
import { plan } from './plan.ts'
import {
  type Replica,
  signalSessions,
  terminateCurrentSessions,
  terminateOnHost,
  toUnchecked,
} from './sessions.ts'
import { convergeUser, type SweptUser } from './user.ts'

const REREAD_MS = 4000

/** The replicas that the user's revocation has skipped. Undefined for a removed account whose user is `leftAlone`. */
export const uncheckedOf = ({ found, plan }: SweptUser): UncheckedReplicas | undefined =>
  plan?.leftAlone === undefined ? found?.marker?.unchecked : undefined

/**
 * Terminates the user's sessions on the skipped replicas that have caught up and on an unchecked primary, and updates
 * `unchecked`. It sends no query while the same replicas remain unreachable. After a rejection, the next sweep tries again.
 */
export async function checkSkippedServers(sweep: Sweep, user: SweptUser): Promise<SweptUser> {
  const { primary, owner } = sweep
  const { desired, found } = user
  const { username } = desired
  const marker = found?.marker
  const unchecked = uncheckedOf(user)
  if (!found || marker?.owner !== owner || !unchecked) return user

  // Servers are compared by id, because a skipped replica can return under another name, or as the primary.
  const isChecked = ({ serverId = '' }: Pick<Replica, 'serverId'>) =>
    unchecked.checkedServers.includes(serverId)
  const replicas = await sweep.replicas()
  const skipped = replicas.filter((replica) => !isChecked(replica))
  const ready = await filterReplicas(skipped, (replica) =>
    hasCaughtUp(replica, username, { ...found, marker }),
  )
  const hasSameReplicas = isDeepStrictEqual(
    skipped.map(({ name }) => name),
    unchecked.replicas,
  )
  if (isChecked(primary) && ready.length === 0 && hasSameReplicas) return user

  const checking = withMutex(sweep, username, async (mutex) => {
    // Another operator may have done this, or begun another revocation.
    const current = await mutex.found
    if (!current || !isDeepStrictEqual(current.marker, marker)) return
    const next = isChecked(primary) ? marker : await checkNewPrimary(sweep, desired, current, marker)
    const done = await filterReplicas(ready, async ({ use, setbacks }) => {
      await use((connection) => terminateCurrentSessions(connection, username, setbacks))
      return true
    })
    const left = skipped.filter((replica) => !done.includes(replica))
    await primary.change(username, {
      do: 'writeMarker',
      marker: { ...next, unchecked: toUnchecked(primary, replicas, left) },
    })
  })
  const rejection = await rejectionOf(checking)
  // Converge the user again: an old session may have changed its verifier before it was terminated, and a failed check of a
  // new primary may have left the user locked.
  return rejection && isChecked(primary) ? user : convergeUser(sweep, user)
}

/** Returns the replicas that pass the test. A replica whose test throws an `Outage` or a `Rejection` is left out. */
async function filterReplicas(
  replicas: readonly Replica[],
  test: (replica: Replica) => Promise<boolean>,
): Promise<readonly Replica[]> {
  const orFalse = (error: unknown) => {
    if (error instanceof Outage || error instanceof Rejection) return false
    throw error
  }
  const passed = await Promise.all(replicas.map((replica) => test(replica).catch(orFalse)))
  return replicas.filter((_, index) => passed[index])
}

function hasCaughtUp({ setbacks, use }: Replica, username: string, onPrimary: Revoked): Promise<boolean> {
  return use(async (connection) => {
    const state = await readReplicaState(connection, username, onPrimary)
    // A replica that is behind has only revoked passwords, unless the user has `dualPassword` (`marker.passwords` is set).
    // Terminate their sessions without waiting for the replica, because each further revocation keeps it behind for longer.
    const hasOnlyRevoked = state === 'behind' && onPrimary.marker.passwords === undefined
    if (hasOnlyRevoked) await signalSessions(connection, username)
    if (state === 'caughtUp') setbacks.behindSince = undefined
    return state === 'caughtUp'
  })
}

/**
 * Terminates the user's sessions on a primary that the revocation has not checked, and returns the resulting marker. A
 * session that has survived a promotion can change the password and log in with it. If possible, the user is therefore
 * locked until those sessions are gone, and then gets the minted password again.
 */
async function checkNewPrimary(
  sweep: Sweep,
  watched: DesiredUser,
  found: FoundUser,
  marker: OwnershipMarker,
): Promise<OwnershipMarker> {
  const { primary, setbacks } = sweep
  const { username } = watched
  const unlock = found.isLocked ? undefined : planUnlock(sweep, await reread(watched, REREAD_MS), found)
  if (unlock === undefined) {
    await terminateCurrentSessions(primary, username, setbacks)
    return marker
  }

  await changeDespiteSessions(sweep, username, { do: 'lock', sparesOtherHosts: true })
  const rejection = await rejectionOf(terminateOnHost(primary, username, setbacks))
  // Unlock even if termination failed, such as when a connection's user is unknown (still logging in, or in a stored
  // program). The next sweep retries.
  await changeDespiteSessions(sweep, username, unlock)
  if (rejection !== undefined) throw rejection
  return 'marker' in unlock ? unlock.marker : marker
}

/**
 * Returns the step that would unlock the user if it were locked. Undefined if no Secret has the user's password, because a
 * lock could then not be undone.
 */
function planUnlock(
  { server, owner, now }: Sweep,
  desired: DesiredUser,
  found: FoundUser,
): Change | undefined {
  const locked = { ...found, isLocked: true }
  const input = {
    server,
    owner,
    desired,
    found: locked,
    hasSessions: false,
    skipsPrivileges: true,
    now: now(),
  }
  const [step] = plan(input).steps
  const unlocks = step?.do === 'setPassword' || step?.do === 'setPasswords' || step?.do === 'unlock'
  return unlocks ? step : undefined
}
