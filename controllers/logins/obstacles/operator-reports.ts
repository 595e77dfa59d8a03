/** The obstacles that the operator reports about the users of a Login. */
import { fullName } from '../../../src/k8s/crds/login.ts'
import { type LoginAccount, listedAccounts } from '../accounts.ts'
import type { ObservedState } from '../plan/step.ts'
import { lastDelivery } from '../secret/last-delivery.ts'
import type { Obstacle } from './obstacle.ts'

/**
 * Finds access that the active user has and the next one lacks. The opposite does not block, because the application works
 * without it.
 */
export function findLostAccess({ login, secret, accounts }: ObservedState): readonly Obstacle[] {
  const last = lastDelivery(login, secret)
  const active = last && accounts.get(fullName(last))
  const next = listedAccounts(login, accounts).find(({ username }) => username !== active?.username)
  if (!active?.exclusiveAccess || !active.isListed || !next) return []
  const { namespace, accountSet, username, exclusiveAccess } = active
  const message = `only the current user ${JSON.stringify(username)} has ${exclusiveAccess}, so the application can fail as ${JSON.stringify(next.username)}`
  const remedy = `give that to both users or to neither, as the status of AccountSet ${namespace}/${accountSet} describes`
  return [{ reason: 'UnequalUsers', blocks: true, allowsRequest: true, message, remedy }]
}

/**
 * Inserts the operator's warnings after the blocking obstacles. They precede the other warnings, which are often
 * permanent and would hide them.
 */
export function withOperatorReports(
  { login, accounts }: ObservedState,
  obstacles: readonly Obstacle[],
): readonly Obstacle[] {
  const listed = listedAccounts(login, accounts)
  return [
    ...obstacles.filter(({ blocks }) => blocks),
    ...(obstacles.some(({ reason }) => reason === 'UnequalUsers') ? [] : findUnequalUsers(listed)),
    ...findBlockingCode(listed),
    ...obstacles.filter(({ blocks }) => !blocks),
  ]
}

/** Warns if a rotation switches between two database users that differ, for example in their privileges. */
function findUnequalUsers(accounts: readonly LoginAccount[]): readonly Obstacle[] {
  const changesUsername = new Set(accounts.map(({ username }) => username)).size > 1
  const reporter = accounts.find(({ unequalUsers }) => unequalUsers !== undefined)
  if (!changesUsername || !reporter) return []
  const { namespace, accountSet, unequalUsers } = reporter
  const message = `AccountSet ${namespace}/${accountSet} reports: ${unequalUsers}`
  return [{ reason: 'UnequalUsers', blocks: false, message }]
}

/** Warns about stored code that runs as one of the users and could set its password, which hinders a revocation. */
function findBlockingCode(accounts: readonly LoginAccount[]): readonly Obstacle[] {
  const reporter = accounts.find(({ blockingCode }) => blockingCode !== undefined)
  if (!reporter) return []
  const { namespace, accountSet, username, blockingCode } = reporter
  // The first case applies if another account has a different user, and the second with one account or `dualPassword`.
  const harm =
    accounts.filter((account) => account.username === username).length < accounts.length
      ? 'a rotation away from that user cannot finish'
      : 'revoking a password, as after a leak, locks the application out'
  const message = `${blockingCode} could set the password of its definer ${JSON.stringify(username)}, so ${harm}`
  const remedy = `give that code another definer, as the status of AccountSet ${namespace}/${accountSet} describes`
  return [{ reason: 'BlockingCode', blocks: false, message, remedy }]
}
