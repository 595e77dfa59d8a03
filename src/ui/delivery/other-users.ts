/** The users that an access review would miss, because they have no Credential. */
import { formatCsv } from '../csv.ts'
import { plural } from '../time.ts'
import type { AccountSet } from './resources.ts'

/** Undefined if the status names all the other users. */
export function describeUnnamed({ status }: AccountSet): string | undefined {
  const { count = 0, names = [] } = status?.otherUsers ?? {}
  const unnamed = count - names.length
  return unnamed > 0 ? `The status does not name ${plural(unnamed, 'more user')}.` : undefined
}

/** Add new columns at the end, because people's spreadsheets and scripts may count them. */
const HEADINGS = ['Namespace', 'AccountSet', 'User', 'Kind', 'Message']

/** If names are missing, the last row says so. A reviewer must not take the file for complete. */
export function toOtherUsersCsv(set: AccountSet): string {
  const { namespace, name } = set.metadata
  const { strayUsers = [], otherUsers } = set.status ?? {}
  const unnamed = describeUnnamed(set)
  const row = (user: string, kind: string, message = '') => [namespace, name, user, kind, message]
  return formatCsv([
    HEADINGS,
    ...strayUsers.map(({ username, message }) => row(username, 'Stray', message)),
    ...(otherUsers?.names ?? []).map((username) => row(username, 'Other')),
    ...(unnamed ? [row('', 'Other', unnamed)] : []),
  ])
}
