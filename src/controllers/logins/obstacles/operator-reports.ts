/** The operator's warnings about the users of a Login. The planner never sees them, so they cannot block a rotation. */
import { type LoginAccount, listedAccounts } from '../accounts.ts'
import type { ObservedState } from '../plan/step.ts'
import type { Obstacle } from './obstacles.ts'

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
    ...findUnequalUsers(listed),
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
