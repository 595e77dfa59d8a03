/** Remembers which revocations of an AccountSet a sweep has attempted, and which a new connection has confirmed. */
import {
  type DesiredPassword,
  type DesiredUser,
  indexByUser,
  passwordsOf,
  versionOf,
} from '../../../databases/database.ts'
import type { Swept } from '../converge/sweep.ts'

/** By username. Entries persist, because one reconciliation covers only some of a team's members. */
type Ids = Map<string, readonly string[]>

export function createRevocationLog() {
  const attempted: Ids = new Map()
  const confirmed: Ids = new Map()
  // After a restart, only the status shows that a revocation is an old one.
  const listUnapplied = (users: readonly DesiredUser[]) =>
    listRevokes(users.filter((user) => user.appliedVersion !== versionOf(user)))
  return {
    hasNew: (users: readonly DesiredUser[]) => lacksAny(attempted, listUnapplied(users)),
    hasUnfinished: (users: readonly DesiredUser[]) => lacksAny(confirmed, listUnapplied(users)),
    needsConfirmation: (swept: Swept) => lacksAny(confirmed, appliedRevokes(swept)),
    recordAttempt: (swept: Swept) => record(attempted, listRevokes(swept.users)),
    recordConfirmation: (swept: Swept) => record(confirmed, appliedRevokes(swept)),
  }
}

const lacksAny = (known: Ids, revokes: readonly Revokes[]): boolean =>
  revokes.some(({ username, ids }) => ids.some((id) => !known.get(username)?.includes(id)))

function record(known: Ids, revokes: readonly Revokes[]): void {
  for (const { username, ids } of revokes) {
    if (ids.length > 0) known.set(username, ids)
    else known.delete(username)
  }
}

interface Revokes {
  readonly username: string
  readonly ids: readonly string[]
}

/** Identifies the last revocation of each user, even if a password has been minted since. */
const listRevokes = (users: readonly DesiredUser[]): readonly Revokes[] =>
  users.map((user) => ({
    username: user.username,
    ids: passwordsOf(user).flatMap((password) => lastRevokeOf(password) ?? []),
  }))

function appliedRevokes({ users, results }: Swept): readonly Revokes[] {
  const resultOf = indexByUser(results)
  return users.flatMap((user) => {
    const result = resultOf(user)
    const isAppliedOnPrimary = result?.state === 'Applied' || result?.uncheckedReplicas !== undefined
    return isAppliedOnPrimary ? listRevokes([user]) : { username: user.username, ids: [] }
  })
}

function lastRevokeOf(password: DesiredPassword): string | undefined {
  if (password.is === 'notIssued') return undefined
  return password.is === 'revoked' ? password.id : password.lastRevokeId
}
