/**
 * `status.removed`: the users and teams that the AccountSet has most recently removed, recorded so that `strays.ts` can
 * lock them again after a database restore.
 */

import type { AccountSet, Removals, TeamStatus } from '../../../src/k8s/crds/account-set.ts'
import type { OpenUser } from '../../databases/results.ts'
import type { Item } from './match.ts'

/**
 * The most users, and the most teams, that `status.removed` keeps. The mint service reads the status for each password,
 * so it must stay small. A user that is dropped from the list still gets a warning.
 */
const MAX_REMEMBERED = 200

export type RemovedUser = NonNullable<Removals['users']>[number]

/**
 * Whether the ownership marker shows that an operator applied this removal and later gave the user a password. That
 * means that another cluster has an entry for the user.
 */
export const isMintedSinceRemoval = ({ revokeId }: RemovedUser, user: OpenUser): boolean =>
  user.revokeId === revokeId && user.passwordId !== undefined

/**
 * Whether a member of a removed team got their password after the removal, which means that another cluster has the team.
 * A removal without a time comes from an operator version that did not date passwords either, so any dated password is
 * newer.
 */
export function isMintedSinceTeamLeft({ teamTimes }: Removals, user: OpenUser): boolean {
  const { identity, passwordId, passwordSetAt } = user
  const { removedAt = '' } = teamTimes?.find(({ name }) => name === identity?.team) ?? {}
  const removedAtMs = removedAt === '' ? 0 : Date.parse(removedAt)
  return passwordId !== undefined && passwordSetAt !== undefined && passwordSetAt > removedAtMs
}

/** Returns the teams whose removal is finished, except those that are in the spec again. */
export const listRemovedTeams = ({ spec, status }: AccountSet): readonly string[] =>
  (status?.removed?.teams ?? []).filter((team) => !spec.teams?.some(({ name }) => name === team))

/** Keeps the newest `MAX_REMEMBERED` users and teams, and omits empty lists. Undefined if nothing is left. */
function toRemovals({ users = [], teams = [], teamTimes = [] }: Removals): Removals | undefined {
  if (users.length === 0 && teams.length === 0) return undefined
  const lastTeams = teams.slice(-MAX_REMEMBERED)
  const times = teamTimes.filter(({ name }) => lastTeams.includes(name))
  return {
    ...(users.length > 0 && { users: users.slice(-MAX_REMEMBERED) }),
    ...(teams.length > 0 && { teams: lastTeams }),
    ...(times.length > 0 && { teamTimes: times }),
  }
}

export function addRemovedUsers(before: Removals | undefined, added: readonly RemovedUser[]) {
  const byName = new Map([...(before?.users ?? []), ...added].map((user) => [user.username, user]))
  return toRemovals({ ...before, users: [...byName.values()] })
}

interface Found {
  readonly items: readonly Item[]
  /** The rows of the next status. */
  readonly teams: readonly TeamStatus[]
  readonly openUsers: readonly OpenUser[]
}

/**
 * Returns the next `status.removed`. Adds each team whose row has left the status, and drops the users and teams that
 * are in use again.
 */
export function nextRemovals({ status }: AccountSet, { items, teams, openUsers }: Found, now: number) {
  const isInUse = (removal: RemovedUser) =>
    items.some(({ is, username }) => is === 'listed' && username === removal.username) ||
    openUsers.some((user) => user.username === removal.username && isMintedSinceRemoval(removal, user))
  const users = (status?.removed?.users ?? []).filter((removal) => !isInUse(removal))

  const earlierTeams = new Set([
    ...(status?.removed?.teams ?? []),
    ...(status?.teams ?? []).map(({ name }) => name),
  ])
  for (const { name } of teams) earlierTeams.delete(name)
  const justRemoved = [...earlierTeams].filter((name) => !status?.removed?.teams?.includes(name))
  const teamTimes = [
    ...(status?.removed?.teamTimes ?? []),
    ...justRemoved.map((name) => ({ name, removedAt: new Date(now).toISOString() })),
  ]
  return toRemovals({ users, teams: [...earlierTeams], teamTimes })
}
