/** The users that an access review would miss, because they have no Credential. */

import type { AccountSet } from '../../k8s/crds/account-set.ts'
import { formatCsv } from '../csv.ts'
import { plural } from '../time.ts'

/**
 * Lists the other users that the status names. One with an ownership marker is included even if it is not among the
 * first 20.
 */
export function listOtherUsers({
  status,
}: AccountSet): readonly { readonly name: string; readonly remark?: string }[] {
  const { names = [], orphaned = [] } = status?.otherUsers ?? {}
  const owners = new Map(orphaned.map(({ name, accountSet }) => [name, accountSet]))
  return [...new Set([...names, ...owners.keys()])].map((name) => {
    const owner = owners.get(name)
    if (owner === undefined) return { name }
    return {
      name,
      remark: `Its ownership marker refers to the AccountSet ${owner}, which does not manage this server from this cluster.`,
    }
  })
}

/** Says how many other users the status counts but does not name. Undefined if it names them all. */
export function describeUnnamed(set: AccountSet): string | undefined {
  const unnamed = (set.status?.otherUsers?.count ?? 0) - listOtherUsers(set).length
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
