/** The users that an access review would miss, because they have no Credential. */

import { formatCsv } from '../../core/csv.ts'
import type { AccountSet } from '../../k8s/crds/account-set.ts'
import { countUnnamed, listOtherUsers } from '../../k8s/crds/other-users.ts'
import { plural } from '../time.ts'

/** Says how many other users the status counts but does not name. Undefined if it names them all. */
export function describeUnnamed(set: AccountSet): string | undefined {
  const unnamed = countUnnamed(set)
  return unnamed > 0 ? `${plural(unnamed, 'more user')} not listed.` : undefined
}

/** The CSV columns. Add new ones at the end, because spreadsheets and scripts may depend on their position. */
const HEADINGS = ['Namespace', 'AccountSet', 'User', 'Kind', 'Message']

/**
 * Exports these users as CSV. The last row counts any omitted ones, so that a reviewer does not assume that the file is
 * complete.
 */
export function toOtherUsersCsv(set: AccountSet): string {
  const { namespace, name } = set.metadata
  const { strayUsers = [] } = set.status ?? {}
  const unnamed = describeUnnamed(set)
  const row = (user: string, kind: string, message = '') => [namespace, name, user, kind, message]
  return formatCsv([
    HEADINGS,
    ...strayUsers.map(({ username, message }) => row(username, 'Stray', message)),
    ...listOtherUsers(set).map((user) => row(user.name, 'Other', user.remark)),
    ...(unnamed ? [row('', 'Other', unnamed)] : []),
  ])
}
