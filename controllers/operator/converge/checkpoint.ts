/**
 * Decides whether a replica has received a revocation. A locked or missing user on a lagging replica is no evidence,
 * because the earlier write that set the revoked password may still be on its way. If the AccountSet lists replicas, a
 * revocation therefore writes a new checkpoint, a random id, to the marker.
 */
import { isDeepStrictEqual } from 'node:util'
import { valueId } from '../../../src/credentials/secret/value-location.ts'
import type { Connection } from '../../databases/connection.ts'
import { Rejection } from '../../databases/errors.ts'
import type { FoundUser } from '../../databases/found-user.ts'
import type { Checkpoint, OwnershipMarker } from '../../databases/ownership-marker.ts'
import { findUser } from './together.ts'

/** Creates a checkpoint with the primary's replication position, if that is available. Call it after locking the user. */
export async function createCheckpoint(primary: Connection): Promise<Checkpoint> {
  const position = await primary.readPosition?.().catch((error: unknown) => {
    if (error instanceof Rejection) return undefined
    throw error
  })
  return { id: crypto.randomUUID(), position }
}

/**
 * Removes the previous checkpoint from the marker when a revocation begins. It is kept while its revocation is unfinished,
 * or while a replica is unchecked and the user has no new password. Otherwise each retry would create a new checkpoint, and
 * a replica with a constant lag would never catch up.
 */
export function withoutUsedCheckpoint(
  { verifiers = [] }: FoundUser,
  marker: OwnershipMarker,
): OwnershipMarker {
  const hasPassword = marker.passwordId !== undefined || verifiers.length > 0
  const isAwaited =
    marker.unfinishedRevokeId !== undefined || (marker.unchecked !== undefined && !hasPassword)
  return isAwaited ? marker : { ...marker, checkpoint: undefined }
}

/** The user on the primary, after a revocation has begun. */
export interface Revoked extends Pick<FoundUser, 'verifiers'> {
  readonly marker: OwnershipMarker
}

/**
 * Whether a replica has received a revocation. `diverged` means that replication has nothing more to deliver, but the user
 * can log in there with some other password.
 */
export type ReplicaState = 'caughtUp' | 'behind' | 'diverged'

/**
 * Compares the user on a replica with the user on the primary. Until the state is `caughtUp`, a revoked password may open
 * new sessions on the replica.
 */
export async function readReplicaState(
  replica: Connection,
  username: string,
  onPrimary: Revoked,
): Promise<ReplicaState> {
  const user = await findUser(replica, username)
  if (user?.marker && hasCheckpoint(user.marker, onPrimary.marker))
    return user.isLocked || hasPasswordsOf(user.marker, user) ? 'caughtUp' : 'diverged'
  // A replica without markers can still show the password that the primary has set after the revocation.
  const isMinted = onPrimary.marker.passwordId !== undefined
  if (isMinted && user?.verifiers && hasPasswordsOf(onPrimary.marker, user)) return 'caughtUp'

  if (await replica.mayBeBehind(onPrimary.marker.checkpoint?.position)) return 'behind'
  // The replica has nothing left to replay, so its user is final. Read it again, because the first read may be outdated.
  const settled = await findUser(replica, username)
  if (settled === undefined || settled.isLocked) return 'caughtUp'
  const hasSamePasswords = settled.verifiers && isDeepStrictEqual(settled.verifiers, onPrimary.verifiers)
  return hasSamePasswords ? 'caughtUp' : 'diverged'
}

/**
 * Whether the replica's marker has the primary's checkpoint. New passwords leave the checkpoint unchanged, so they never
 * keep a replica unchecked.
 */
function hasCheckpoint(onReplica: OwnershipMarker, onPrimary: OwnershipMarker): boolean {
  if (onPrimary.checkpoint) return onReplica.checkpoint?.id === onPrimary.checkpoint.id
  // The marker has no checkpoint, as when version 0.7.0 wrote it. Compare the finished revocations instead.
  const finishedOf = ({ revokeId, revokeIds }: OwnershipMarker) => [revokeId, revokeIds]
  return isDeepStrictEqual(finishedOf(onReplica), finishedOf(onPrimary))
}

/**
 * Whether the user has a password, and only passwords that the marker lists. PostgreSQL reports no `verifiers`. That counts
 * as a match, because it stores the password in one transaction with the marker.
 */
function hasPasswordsOf(marker: OwnershipMarker, { verifiers }: FoundUser): boolean {
  const { passwordId, passwords = [], unfinishedRevokeId } = marker
  const ids = passwordId === undefined ? passwords.map(({ id }) => id) : [passwordId]
  if (unfinishedRevokeId !== undefined || ids.length === 0) return false
  if (verifiers === undefined) return true
  return verifiers.length > 0 && verifiers.every((verifier) => ids.includes(valueId(verifier)))
}
