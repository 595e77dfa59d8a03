/** `status.removed`: whom the AccountSet has removed, so that it can lock them again after a restore of the database. */
import type { AccountSet, Removals, TeamStatus } from '../account-set.ts'
import type { OpenUser } from '../database.ts'
import type { Item } from './match.ts'

/** Each mint reads the status, so it must stay small. A user that has been forgotten still gets a warning. */
const MAX_REMEMBERED = 200

export type RemovedUser = NonNullable<Removals['users']>[number]

/** An operator has seen this removal, and has then given the user a password. So another cluster has an entry for it. */
export const isMintedSinceRemoval = ({ revokeId }: RemovedUser, user: OpenUser): boolean =>
  user.revokeId === revokeId && user.passwordId !== undefined

function toRemovals(users: readonly RemovedUser[], teams: readonly string[]): Removals | undefined {
  if (users.length === 0 && teams.length === 0) return undefined
  return {
    ...(users.length > 0 && { users: users.slice(-MAX_REMEMBERED) }),
    ...(teams.length > 0 && { teams: teams.slice(-MAX_REMEMBERED) }),
  }
}

export function addRemovedUsers(before: Removals | undefined, added: readonly RemovedUser[]) {
  const byName = new Map([...(before?.users ?? []), ...added].map((user) => [user.username, user]))
  return toRemovals([...byName.values()], before?.teams ?? [])
}

interface Found {
  readonly items: readonly Item[]
  /** The rows of the next status. */
  readonly teams: readonly TeamStatus[]
  readonly openUsers: readonly OpenUser[]
}

/** Adds each team whose row has gone, and forgets what is in use again. */
export function nextRemovals({ status }: AccountSet, { items, teams, openUsers }: Found) {
  const isInUse = (removal: RemovedUser) =>
    items.some(({ is, username }) => is === 'listed' && username === removal.username) ||
    openUsers.some((user) => user.username === removal.username && isMintedSinceRemoval(removal, user))
  const users = (status?.removed?.users ?? []).filter((removal) => !isInUse(removal))

  const earlierTeams = new Set([
    ...(status?.removed?.teams ?? []),
    ...(status?.teams ?? []).map(({ name }) => name),
  ])
  for (const { name } of teams) earlierTeams.delete(name)
  return toRemovals(users, [...earlierTeams])
}
