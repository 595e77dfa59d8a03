/** The rest of a revocation, once the user is locked: remove the password, terminate the sessions, update the marker. */

import { isDeepStrictEqual } from 'node:util'
import { withOthers } from '../../../src/core/lists.ts'
import type { MakeRoom } from '../../databases/connection.ts'
import { Rejection, rejectionOf } from '../../databases/errors.ts'
import type { FoundUser } from '../../databases/found-user.ts'
import type { OwnershipMarker } from '../../databases/ownership-marker.ts'
import { createCheckpoint } from './checkpoint.ts'
import type { Sweep } from './context.ts'
import { changeDespiteSessions } from './lock.ts'
import type { Mutex } from './mutex.ts'
import type { Finish } from './plan-types.ts'
import { type Replica, terminateAllSessions } from './sessions.ts'
import { findUser } from './together.ts'

/** The user has changed while its mutex was released, so the plan is outdated. */
class Overtaken extends Error {}

/**
 * Runs a `Finish` step on a user that must already be locked. Until it has succeeded, the revocation is unfinished and no
 * password unlocks the user. Throws a `Rejection` if the password or a session remains, if a replica is neither checked nor
 * safe to skip, or if stored code could set the password again (but see `acceptsStoredCode`). It returns early if
 * another operator takes over (see `createMakeRoom`), so the caller must read the user and plan again.
 */
export async function finishRevoke(
  sweep: Sweep,
  mutex: Mutex,
  username: string,
  step: Finish,
): Promise<void> {
  try {
    await removeAccess(sweep, username, step, createMakeRoom(sweep, mutex, username))
  } catch (error) {
    if (!(error instanceof Overtaken)) throw error
  }
}

async function removeAccess(sweep: Sweep, username: string, step: Finish, makeRoom: MakeRoom): Promise<void> {
  const { primary } = sweep
  // This is false only with `server.allowOpenSessions`. The revocation then finishes without terminating sessions.
  const { canTerminateSessions } = await sweep.checkAdminUser()
  const { removal, finished, acceptsStoredCode } = await withCheckpoint(sweep, step)
  const rejection = await rejectionOf(changeDespiteSessions(sweep, username, removal))

  // Look for stored code both before and after terminating the sessions. A scheduled event can delete itself and keep
  // running, and a session can store code until it is terminated.
  const before = await primary.findStoredCode(username, makeRoom)
  const unchecked = canTerminateSessions
    ? await terminateAllSessions(sweep, username, finished, (replica) => maySkip(sweep, replica, finished))
    : undefined
  const [code, ...others] = before.length > 0 ? before : await primary.findStoredCode(username, makeRoom)

  const state =
    canTerminateSessions && !unchecked ? 'The user is locked and has no session.' : 'The user is locked.'
  if (rejection !== undefined)
    throw new Rejection(rejection.state, `${state} Its password could not be removed. ${rejection.message}`)
  if (code !== undefined && !acceptsStoredCode) {
    const danger = `${withOthers(code.name, others.length)} could set its password again`
    throw new Rejection('Failed', `${state} Minting will not unlock it, because ${danger}. ${code.remedy}`)
  }
  // With accepted stored code, the revocation is recorded as both finished and unfinished, so that no password unlocks the
  // user until that code is gone.
  const marker = code === undefined ? finished : { ...finished, unfinishedRevokeId: finished.revokeId }
  await primary.change(username, { do: 'writeMarker', marker: { ...marker, unchecked } })
}

/**
 * Behind a pooler, releases the mutex while further connections are open. That is as safe as an interruption, because the
 * user is locked. The revocation continues only if no other operator has finished it or unlocked the user meanwhile.
 */
function createMakeRoom({ primary }: Sweep, mutex: Mutex, username: string): MakeRoom {
  // Each attempt gives an undated revocation a new date, so two operators would keep overtaking each other.
  const stateOf = (found?: FoundUser) => ({
    isLocked: found?.isLocked,
    ...found?.marker,
    revocations: undefined,
  })
  let before: object | undefined
  return async (work) => {
    if (!primary.locksReserveConnection || !mutex.isHeld) return work()
    before ??= stateOf(await findUser(primary, username))
    const result = await mutex.without(work)
    if (!isDeepStrictEqual(stateOf(await mutex.found), before)) throw new Overtaken()
    return result
  }
}

/**
 * Adds a new checkpoint to the step's markers if the AccountSet lists replicas, unless they still have one that a replica
 * has yet to reach (see `withoutUsedCheckpoint`).
 */
async function withCheckpoint({ primary, listsReplicas }: Sweep, step: Finish): Promise<Finish> {
  const { removal, finished } = step
  if (!listsReplicas || finished.checkpoint) return step
  const checkpoint = await createCheckpoint(primary)
  return {
    ...step,
    removal: { ...removal, marker: { ...removal.marker, checkpoint } },
    finished: { ...finished, checkpoint },
  }
}

/**
 * Whether the revocation may leave this replica unchecked. The replica must be read-only, because a session on a writable
 * one could change the next password. A PostgreSQL standby is never writable.
 */
function maySkip({ server }: Sweep, { name, isReadOnly }: Replica, { unchecked }: OwnershipMarker): boolean {
  if (server.engine === 'postgresql') return true
  // `isReadOnly` is undefined if this process has never reached the replica, as after a restart. A replica that the marker
  // lists as unchecked was read-only when it was skipped.
  return isReadOnly ?? unchecked?.replicas.includes(name) ?? false
}
