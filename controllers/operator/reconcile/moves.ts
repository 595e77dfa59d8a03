/**
 * Handles moves. An account or a team *moves* when the operator writes a new address or CA to its Secret. This file
 * decides when an account moves (for teams, see `moveTeam`), and what the status reports until then. `Applied` must always
 * mean that the password works at the address in the same Secret, because a Login delivers the two together.
 */

import { andMore } from '../../../src/core/lists.ts'
import { hasTwoUsers, listCredentials, type UserStatus } from '../../../src/k8s/crds/account-set.ts'
import type { Converged } from '../../databases/results.ts'
import { CallError } from '../../k8s/call-error.ts'
import { addressIn, changesAddress, type Declared, isMoving, publishAddress } from '../kubernetes/address.ts'
import type { OperatorCluster } from '../kubernetes/cluster.ts'
import { findSwitching, type Served, type StatusByCredential } from './desired-state.ts'
import type { Listed } from './match.ts'
import type { Answer, KeptAddress } from './status.ts'

type Account = Served & Listed

export const findMovingAccounts = (served: readonly Served[]): readonly Account[] =>
  served.filter((item): item is Account => item.is === 'listed' && isMoving(item))

/** An account or a team that is waiting to move. A team has neither `username` nor `account`. */
type Moving = Declared & Partial<Pick<Listed, 'username' | 'account'>>

const IF_MISTAKE = 'If that is a mistake, correct spec.server or the admin Secret.'
const EVEN_IF_EMPTY = 'Clients move as soon as the operator finds the database, even if it is empty.'

/**
 * Returns a message if the database at the new address is missing or cannot be confirmed. Undefined if nothing blocks
 * the move.
 */
export function findMissingDatabase(
  moving: Moving,
  { databaseState, lacksDatabase, usersWithGrant }: Converged,
): string | undefined {
  if (!changesAddress(moving)) return undefined
  const { secret, declaration, username } = moving
  const database = addressIn(declaration)?.database
  const isNewName = database !== addressIn(secret)?.database
  // `databaseState` is undefined if the database exists, and `hidden` if the admin user cannot tell. An admin user
  // without privileges on it may never have seen it at the old address either, so `hidden` blocks only a new name.
  if (databaseState === undefined || (databaseState === 'hidden' && !isNewName)) return undefined
  // On MySQL and MariaDB, somebody may have manually granted the user a privilege on the database (`usersWithGrant`).
  // That shows that a new name is not a typo, but not that a restore on a new server has finished.
  const acceptsGrant = isNewName && username !== undefined && usersWithGrant !== undefined
  if (acceptsGrant && usersWithGrant.includes(username)) return undefined
  // `lacksDatabase` is the reason why `createDatabase` has not created the database yet.
  if (databaseState === 'missing' && lacksDatabase) return lacksDatabase

  const [problem, remedy] =
    databaseState === 'missing'
      ? ['does not exist on the server', 'create or restore the database']
      : [
          'does not exist, or the admin user has no privileges on it',
          'grant the admin user a privilege on it',
        ]
  const alternative = acceptsGrant ? `, or ${adviseOnGrant(moving)}` : ''
  return `The database ${JSON.stringify(database)} ${problem}. ${IF_MISTAKE} Otherwise ${remedy}${alternative}. ${EVEN_IF_EMPTY}`
}

function adviseOnGrant({ account, username }: Moving): string {
  const usernames =
    account && hasTwoUsers(account) ? listCredentials('', account).map((each) => each.username) : [username]
  const names = usernames.map((name) => JSON.stringify(name)).join(' and ')
  return usernames.length > 1
    ? `manually grant the users ${names} their privileges on it, which moves them at once`
    : `manually grant the user ${names} its privileges on it, which moves that user at once`
}

function changesServer({ secret, declaration }: Declared): boolean {
  const [from, to] = [addressIn(secret), addressIn(declaration)]
  return from?.host !== to?.host || from?.port !== to?.port
}

/**
 * Replaces the answer with a problem if the move leads to another server that lacks the database. Clients keep the old
 * address, and what the operator has applied on the new server must not be reported as applied.
 */
export function rejectWrongServer(answer: Answer, moving: readonly Moving[]): Answer {
  if ('problem' in answer) return answer
  const message = moving
    .filter(changesServer)
    .map((leaving) => findMissingDatabase(leaving, answer))
    .find(Boolean)
  return message ? { problem: { reason: 'NotPrepared', message } } : answer
}

/** Publishes each new address or CA that works. Returns the statuses afterwards, and the accounts that have not moved. */
export async function moveAccounts(
  cluster: OperatorCluster,
  served: readonly Served[],
  before: StatusByCredential,
  answer: Answer,
): Promise<{ readonly statuses: StatusByCredential; readonly waiting: readonly Moving[] }> {
  const waiting = new Set(findMovingAccounts(served))
  if ('problem' in answer || waiting.size === 0) return { statuses: before, waiting: [...waiting] }

  const statuses = new Map(before)
  const rotating = findSwitching(served, before)
  for (const account of waiting) {
    const { credential, secret } = account
    const status = before.get(credential)
    if (status === undefined) continue
    const message = findMissingDatabase(account, answer)
    const isLive = secret.password.is === 'live'
    if (message === undefined) {
      // A live password must be applied before its address changes. If only the CA changes, the operator's connection has
      // already proven it, and a failed account needs it as much as any other.
      if (isLive && status.state !== 'Applied' && changesAddress(account)) continue
      const published = await tryPublish(cluster, account, status)
      statuses.set(credential, published.status)
      if (published.hasMoved) waiting.delete(account)
    } else if (isLive) {
      statuses.set(credential, statusWithoutDatabase(status, answer, message, rotating.includes(account)))
    }
  }
  return { statuses, waiting: [...waiting] }
}

async function tryPublish(cluster: OperatorCluster, { secret, declaration }: Account, status: UserStatus) {
  try {
    const { version } = await publishAddress(cluster, secret, declaration)
    return { hasMoved: true, status: { ...status, secretVersion: version } }
  } catch (error) {
    if (!(error instanceof CallError)) throw error
    // A revocation is reported even if the Secret cannot be updated.
    const isRevoked = secret.password.is === 'revoked' && status.secretVersion === secret.version
    const pending: UserStatus = { ...status, state: 'Pending', message: error.message }
    return { hasMoved: false, status: isRevoked ? status : pending }
  }
}

/**
 * Returns the status of an account that cannot move because the new database is missing. The server is the same, so a
 * new password works at the old address and counts as applied. Only a rotation between two users waits, because the
 * idle user's privileges may be outdated. After a leak or with one user, waiting would cause downtime.
 */
function statusWithoutDatabase(
  status: UserStatus,
  { usersAwaitingDatabase = [] }: Converged,
  message: string,
  isRotating: boolean,
): UserStatus {
  // `usersAwaitingDatabase` have their password, and only the missing database keeps them from being `Applied`.
  const hasPassword = status.state === 'Applied' || usersAwaitingDatabase.includes(status.username)
  if (!hasPassword) return status
  const { message: _message, ...rest } = status
  return isRotating ? { ...rest, state: 'Pending', message } : { ...rest, state: 'Applied' }
}

/** Describes the accounts and teams that have not moved yet, for the condition Ready. Undefined if there are none. */
export function describeKeptAddress(
  [first, ...others]: readonly Moving[],
  answer: Answer,
): KeptAddress | undefined {
  if (first === undefined) return undefined
  const subject = `${first.secret?.credential} ${others.length > 0 ? `${andMore(others.length)} keep` : 'keeps'}`
  const missing = 'results' in answer ? findMissingDatabase(first, answer) : undefined
  const kept = changesAddress(first)
    ? `the address ${addressIn(first.secret)?.rest} until the new settings work`
    : 'the previous CA until the operator can connect with the new one'
  return {
    notice: `${subject} ${kept}.`,
    cause: missing ?? 'The operator could not update the Secret, and will try again.',
  }
}
