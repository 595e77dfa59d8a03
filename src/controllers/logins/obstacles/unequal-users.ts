/** The operator's report that the two users of a Login differ. The planner never sees it, so it cannot block a rotation. */
import { listedAccounts } from '../accounts.ts'
import type { ObservedState } from '../plan/step.ts'
import type { Obstacle } from './obstacles.ts'

/** It follows the obstacles that block. It precedes the other warnings, which are often permanent and would hide it. */
export function withUnequalUsers(
  { login, accounts }: ObservedState,
  obstacles: readonly Obstacle[],
): readonly Obstacle[] {
  const listed = listedAccounts(login, accounts)
  const changesUsername = new Set(listed.map(({ username }) => username)).size > 1
  const reporter = listed.find(({ unequalUsers }) => unequalUsers !== undefined)
  if (!changesUsername || !reporter) return obstacles

  const { namespace, accountSet, unequalUsers } = reporter
  const message = `AccountSet ${namespace}/${accountSet} reports: ${unequalUsers}`
  return [
    ...obstacles.filter(({ blocks }) => blocks),
    { reason: 'UnequalUsers', blocks: false, message },
    ...obstacles.filter(({ blocks }) => !blocks),
  ]
}
