/**
 * Handles stray users, which can log in or still have a session, but have no entry. The operator locks one only if it has
 * this AccountSet's ownership marker, and its password is known to be revoked or expired. The others get a warning if they
 * can log in, because they may belong to an AccountSet of the same name in another cluster. A *foreign* user has only the
 * name of a former user, without the marker, and is never locked. Neither is an *abandoned* user, whose marker names an
 * AccountSet that is gone: its application may be running, as after a wrong prune.
 */

import { parseTimestamp } from '../../../src/core/text.ts'
import { shortDigest } from '../../../src/credentials/secret/value-location.ts'
import type { AccountSet, Removals, StrayUser } from '../../../src/k8s/crds/account-set.ts'
import { AT_OTHER_HOST, REMOVED_NAME } from '../../core/stored-phrases.ts'
import type { Repair } from '../../databases/database.ts'
import { type DesiredUser, indexByUser } from '../../databases/desired-user.ts'
import type { FoundOtherUsers, OpenUser, UserResult } from '../../databases/results.ts'
import type { OperatorCluster } from '../kubernetes/cluster.ts'
import { undatedRevocation } from '../kubernetes/history.ts'
import { isMintedSinceRemoval, isMintedSinceTeamLeft } from './removed-users.ts'
import { findOriginal, type Revoking, withRenamedUsers } from './renamed.ts'
import { announce } from './report.ts'
import type { OperatorServices } from './services.ts'
import type { Answer } from './status.ts'

const MAX_STRAYS = 20

/** A stray user that must be locked because its password was revoked or has expired. `cause` gives the reason for messages. */
interface StrayToLock {
  readonly desired: DesiredUser
  readonly cause: string
  /** The account or team member that had this user before a rename. */
  readonly original?: Revoking
}

export interface ConvergeRequest {
  /** Converges the database with the reconciliation's own users and the additional ones in `more`. */
  readonly converge: (more: readonly DesiredUser[]) => Promise<Answer>
  readonly isListed: (username: string) => boolean
  /** The revocations in progress, which must also lock a user that has been renamed. */
  readonly revoking: readonly Revoking[]
  /** Whether the search is thorough, so that the answer includes unmarked users that have the name of a former user. */
  readonly isThorough: boolean
  readonly onRepair: (repair: Repair) => void
}

export interface ConvergeOutcome {
  readonly answer: Answer
  /** The rows of `status.strayUsers`, at most `MAX_STRAYS`. Copied from the last status if the server cannot be used. */
  readonly strayUsers: readonly StrayUser[]
  /** By username: why a stray user that was removed or revoked before must be locked again. See `reportLock` for others. */
  readonly causes: ReadonlyMap<string, string>
}

/** Converges the database, and a second time to lock up to `MAX_STRAYS` stray users, unless the spec has just changed. */
export async function convergeAndLockStrays(
  services: OperatorServices,
  set: AccountSet,
  request: ConvergeRequest,
): Promise<ConvergeOutcome> {
  const { converge, isListed, revoking } = request
  const findUnlisted = (answer: Answer) =>
    'problem' in answer ? [] : (answer.openUsers ?? []).filter(({ username }) => !isListed(username))

  const first = await converge([])
  const toLock: StrayToLock[] = []
  for (const user of findUnlisted(first).filter(({ foreign }) => !foreign)) {
    const stray =
      (await findRename(revoking, user)) ?? findReasonToLock(set.status?.removed, user, services.now())
    if (stray) toLock.push(stray)
  }
  const locking =
    toLock.length > 0 && (await isCurrent(services.cluster, set)) ? toLock.slice(0, MAX_STRAYS) : []
  const answer = locking.length > 0 ? await converge(locking.map(({ desired }) => desired)) : first
  const causes = new Map(
    toLock.flatMap(({ desired, cause }) => (desired.wasRevoked ? [[desired.username, cause]] : [])),
  )
  if ('problem' in answer) return { answer, strayUsers: set.status?.strayUsers ?? [], causes }

  const resultOf = indexByUser(answer.results)
  const outcomes = toLock.map((stray) => ({ ...stray, ...toOutcome(resultOf(stray.desired)) }))
  for (const stray of outcomes.filter(({ state }) => state === 'Applied'))
    await reportLock(services, set, request, stray)
  const unfinished = outcomes.flatMap(({ state, ...stray }) =>
    state === 'Applied' ? [] : { ...stray, state },
  )

  const others = findUnlisted(answer).filter(
    ({ username, canLogIn, foreign }) =>
      foreign || (canLogIn && !toLock.some(({ desired }) => desired.username === username)),
  )
  const warnings = [...others.map(toWarning), ...(request.isThorough ? [] : listLastForeign(set, isListed))]
  const rows = [
    ...unfinished.map(({ desired: { username }, cause, state, message }) => ({
      username,
      state,
      message: `It had a password again, although ${cause}. ${message}`,
    })),
    ...warnings.toSorted(byUsername),
    ...listAbandoned(set, answer.otherUsers, isListed).toSorted(byUsername),
  ]
  const strayUsers = rows.filter(
    (row, index) => rows.findIndex(({ username }) => username === row.username) === index,
  )
  const renamed = unfinished.flatMap(({ original, desired, state, message }) =>
    original ? { original, newName: desired.username, state, message } : [],
  )
  const results = withRenamedUsers(answer.results, renamed)
  return { answer: { ...answer, results }, strayUsers: strayUsers.slice(0, MAX_STRAYS), causes }
}

/**
 * Asks the API server whether the spec is unchanged. The watch may be behind, and another operator may already have
 * applied an entry that was added again.
 */
export async function isCurrent(cluster: OperatorCluster, { metadata }: AccountSet): Promise<boolean> {
  return (await cluster.getSet(metadata))?.metadata.generation === metadata.generation
}

async function findRename(revoking: readonly Revoking[], user: OpenUser): Promise<StrayToLock | undefined> {
  const original = await findOriginal(revoking, user)
  if (original === undefined) return undefined
  const cause = `it was revoked as ${JSON.stringify(original.username)}`
  return { desired: toRevoked(user), cause, original }
}

/**
 * Returns the stray user as one to lock if it was removed or revoked before, or its password has expired. `wasRevoked`
 * marks the former cases, so that the sweep reports the lock as a repair.
 */
function findReasonToLock(
  removed: Removals | undefined,
  user: OpenUser,
  now: number,
): StrayToLock | undefined {
  const { username, identity, passwordId, expiresAt = '' } = user
  const again = (cause: string, revokeId?: string): StrayToLock => ({
    desired: { ...toRevoked(user, revokeId), wasRevoked: true },
    cause,
  })
  const removal = removed?.users?.find((each) => each.username === username)
  if (removal && !isMintedSinceRemoval(removal, user))
    return again('its account has left the list', removal.revokeId)
  // `hasOnlySessions`: the user is locked, but a session has survived. Reusing the marker's revocation id keeps that
  // revocation finished, so that the sweep only terminates the sessions.
  if (user.hasOnlySessions && user.revokeId !== undefined && passwordId === undefined)
    return again('it was revoked', user.revokeId)
  if (identity && removed?.teams?.includes(identity.team) && !isMintedSinceTeamLeft(removed, user))
    return again(`its team ${identity.team} has left the list`)

  const expiryTime = parseTimestamp(expiresAt.replace(/\.\d+Z$/, 'Z'))
  const hasExpired = expiryTime !== undefined && expiryTime <= now
  return hasExpired ? { desired: toRevoked(user), cause: `its password expired at ${expiresAt}` } : undefined
}

/**
 * Returns the desired state that locks a stray user. There is no Secret to read, so `reread` always returns the
 * revocation.
 */
function toRevoked(
  { username, identity, passwordId = '', hasOnlySessions }: OpenUser,
  id = shortDigest('removal', passwordId),
): DesiredUser {
  const revocation = hasOnlySessions ? undefined : undatedRevocation(id)
  const revoke = { password: { is: 'revoked', id, revocation }, secretVersion: '' } as const
  const user = { username, ...(identity && { identity }), isRemoved: true, countsSessions: false }
  return { ...user, ...revoke, reread: async () => revoke }
}

const toOutcome = (result: UserResult | undefined) => ({
  state: result?.state ?? 'Pending',
  message: result?.message ?? 'The operator is about to lock it.',
  isLeftAlone: result?.isLeftAlone,
})

/**
 * Reports that a stray user has been locked: as a repair after a rename, and only as an Event after an expiry, which
 * undoes no change. It skips a user that was revoked before, which the sweep itself reports, and one that the sweep did
 * not touch (`isLeftAlone`).
 */
async function reportLock(
  services: OperatorServices,
  set: AccountSet,
  { onRepair }: ConvergeRequest,
  { desired, cause, original, isLeftAlone }: StrayToLock & Pick<ReturnType<typeof toOutcome>, 'isLeftAlone'>,
): Promise<void> {
  const { username } = desired
  if (desired.wasRevoked || isLeftAlone) return
  if (original) return onRepair({ username, change: 'Renamed' })
  const note = `The user ${JSON.stringify(username)} had a password again, although ${cause}. It is locked now. Unless you have restored the database, find out who has changed it.`
  await announce(services, set, { reason: 'UserLockedAgain', note, isWarning: true })
}

/**
 * Returns the warnings about foreign users (see `OpenUser.foreign`) from the last status. Only a thorough search finds
 * these users, and most reconciliations skip it so that applying a password does not wait.
 */
const listLastForeign = (
  { status }: AccountSet,
  isListed: ConvergeRequest['isListed'],
): readonly StrayUser[] =>
  (status?.strayUsers ?? []).filter(
    ({ username, message }) =>
      [REMOVED_NAME, AT_OTHER_HOST].some((start) => message.startsWith(start)) && !isListed(username),
  )

const byUsername = (a: StrayUser, b: StrayUser): number => (a.username < b.username ? -1 : 1)

/** Returns the warnings about abandoned users. Without a thorough search, those of the last status stay. */
function listAbandoned(
  { status }: AccountSet,
  otherUsers: FoundOtherUsers | undefined,
  isListed: ConvergeRequest['isListed'],
): readonly StrayUser[] {
  if (otherUsers === undefined)
    return (status?.strayUsers ?? []).filter(({ username, accountSet }) => accountSet && !isListed(username))
  return (otherUsers.abandoned ?? []).map(({ username, accountSet, lockSql }) => {
    const what = `It can log in, but its AccountSet ${accountSet} no longer exists, so nothing rotates or revokes its password.`
    const remedy = `If an application still uses it, create that AccountSet again. Otherwise, lock it as an administrator: ${lockSql}`
    return { username, accountSet, message: `${what} ${remedy}` }
  })
}

function describeForeign({ wasRemoved, lockSql }: NonNullable<OpenUser['foreign']>): string {
  const unrelated =
    'If it is an unrelated user, see docs/reference/database-users.md#removed-users-that-reappear.'
  if (!wasRemoved) {
    const why = 'The operator cannot tell whether that account is the same user.'
    return `${AT_OTHER_HOST} ${why} ${unrelated} Otherwise, lock it as an administrator: ${lockSql}`
  }
  const why = "It lacks this AccountSet's ownership marker, so the operator leaves it alone."
  const remedy = `If a restore has brought the old user back, lock it as an administrator: ${lockSql}`
  return `${REMOVED_NAME} ${why} ${unrelated} ${remedy}`
}

function toWarning({ username, identity, foreign }: OpenUser): StrayUser {
  if (foreign) return { username, message: describeForeign(foreign) }
  const remedy = identity
    ? `list its team ${identity.team} again: the operator then locks each person who has no Secret`
    : `add an entry with username: ${JSON.stringify(username)}, and remove that entry again`
  const what = "It can log in and has this AccountSet's ownership marker, but no entry."
  const otherCluster = 'Leave it if an AccountSet of this name in another cluster manages it.'
  return { username, message: `${what} To revoke its password, ${remedy}. ${otherCluster}` }
}
