/**
 * Completes a revocation on the servers that it had to skip. The user may have a new password by now, and a session
 * does not show which password it used. Each of these servers therefore loses all sessions of the user, but only once.
 */
import { isDeepStrictEqual } from 'node:util'
import type { FoundUser, UncheckedReplicas } from '../../../databases/connection.ts'
import type { DesiredUser } from '../../../databases/database.ts'
import { Outage, Rejection, rejectionOf } from '../../../databases/errors.ts'
import { reread, type Sweep } from './context.ts'
import { changeDespiteSessions } from './lock.ts'
import { withMutex } from './mutex.ts'
import { plan } from './plan.ts'
import { type Replica, terminateCurrentSessions, toUnchecked } from './sessions.ts'
import { convergeUser, type SweptUser } from './user.ts'

const REREAD_MS = 4000

export const uncheckedOf = ({ found, plan }: SweptUser): UncheckedReplicas | undefined =>
  plan?.leftAlone === undefined ? found?.marker?.unchecked : undefined

/** Sends nothing while the same replicas are unreachable. After a rejection, the next sweep tries again. */
export async function checkSkippedServers(sweep: Sweep, user: SweptUser): Promise<SweptUser> {
  const { primary, owner } = sweep
  const { desired, found } = user
  const { username } = desired
  const marker = found?.marker
  const unchecked = uncheckedOf(user)
  if (!found || marker?.owner !== owner || !unchecked) return user

  const isChecked = ({ serverId = '' }: Pick<Replica, 'serverId'>) =>
    unchecked.checkedServers.includes(serverId)
  const replicas = await sweep.replicas()
  const skipped = replicas.filter((replica) => !isChecked(replica))
  const ready = await filterReplicas(skipped, (replica) => hasCaughtUp(replica, username, found))
  const hasSameReplicas = isDeepStrictEqual(
    skipped.map(({ name }) => name),
    unchecked.replicas,
  )
  if (isChecked(primary) && ready.length === 0 && hasSameReplicas) return user

  const readUser = async () => (await primary.findUsers([username])).get(username)
  const checking = withMutex(sweep, username, async () => {
    // Another operator may have done this, or begun another revocation.
    if (!isDeepStrictEqual((await readUser())?.marker, marker)) return
    if (!isChecked(primary)) await checkNewPrimary(sweep, desired, found)
    const done = await filterReplicas(ready, async ({ use }) => {
      await use((connection) => terminateCurrentSessions(connection, username))
      return true
    })
    const left = skipped.filter((replica) => !done.includes(replica))
    await primary.change(username, {
      do: 'writeMarker',
      marker: { ...marker, unchecked: toUnchecked(primary, replicas, left) },
    })
  })
  // This compares the verifier again, now that no old session can change it.
  return (await rejectionOf(checking)) ? user : convergeUser(sweep, user)
}

/** Leaves out a replica that fails. */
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

/** Until then, the revoked password may still open new sessions on the replica. */
async function hasCaughtUp({ use }: Replica, username: string, onPrimary: FoundUser): Promise<boolean> {
  const onReplica = (await use((connection) => connection.findUsers([username]))).get(username)
  if (onReplica === undefined) return true
  if (onPrimary.isLocked) return onReplica.isLocked
  // PostgreSQL may hide the verifier, but stores it in one transaction with the marker.
  const passwordOf = ({ verifiers, marker }: FoundUser) => verifiers ?? marker?.passwordId
  return isDeepStrictEqual(passwordOf(onReplica), passwordOf(onPrimary))
}

/** A session that has survived a promotion can change the password, and then log in with its own. */
async function checkNewPrimary(sweep: Sweep, desired: DesiredUser, found: FoundUser): Promise<void> {
  await rewriteHiddenVerifier(sweep, desired, found)
  await terminateCurrentSessions(sweep.primary, desired.username)
  await rewriteHiddenVerifier(sweep, desired, found)
}

/** The plan repairs only a verifier that the admin user can read. */
async function rewriteHiddenVerifier(sweep: Sweep, watched: DesiredUser, found: FoundUser): Promise<void> {
  if (found.verifier !== undefined || found.isLocked) return
  const { server, owner } = sweep
  const desired = await reread(watched, REREAD_MS)
  const mismatched = { ...found, verifier: '' }
  const [step] = plan({
    server,
    owner,
    desired,
    found: mismatched,
    hasSessions: false,
    skipsPrivileges: true,
  }).steps
  const isSamePassword = step?.do === 'setPassword' && step.marker.passwordId === found.marker?.passwordId
  if (isSamePassword) await changeDespiteSessions(sweep, desired.username, step)
}
