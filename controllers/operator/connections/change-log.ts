/**
 * Remembers which changes of an AccountSet a sweep has attempted, and which revocations are confirmed. An open connection
 * stays with the old server when its hostname moves, so `sweeper.ts` confirms a revocation by sweeping on a new one.
 */

import type { ReconcileOptions } from '../../databases/database.ts'
import {
  type DesiredUser,
  indexByUser,
  lastRevokeOf,
  passwordsOf,
  versionOf,
} from '../../databases/desired-user.ts'
import type { Swept } from '../converge/sweep.ts'
import type { Priority } from './line.ts'

/** The ids of revocations, by username. Entries persist, because one reconciliation covers only some of a team's members. */
type Ids = Map<string, readonly string[]>

export function createChangeLog() {
  /** The revocations for which a sweep has tried to lock the user. */
  const locked: Ids = new Map()
  const confirmed: Ids = new Map()
  /** By username: the version of the user's Secrets (`versionOf`) that a sweep could not apply. */
  const unfinished = new Map<string, string>()
  let lastGeneration: number | undefined
  /** Whether the last sweep had to revoke a dual password, whose user may therefore still be locked. */
  let hadLockout = false

  /** Returns the priority of the most urgent change that no sweep has attempted yet, if there is one. */
  function findNewChange(
    users: readonly DesiredUser[],
    { generation, stopWaiting }: ReconcileOptions,
  ): Priority | undefined {
    // This log is empty after a restart. `appliedVersion`, from the status, then keeps old changes from counting as new.
    const unapplied = users.filter((user) => user.appliedVersion !== versionOf(user))
    if (lacksAny(locked, listRevokes(unapplied))) return 'lock'
    // `stopWaiting` has fired if somebody may be waiting for a password, or another reconciliation is queued.
    const hasNewPassword =
      stopWaiting?.aborted && unapplied.some((user) => unfinished.get(user.username) !== versionOf(user))
    const hasNewSpec = lastGeneration !== undefined && generation !== lastGeneration
    return hasNewPassword || hasNewSpec ? 'change' : undefined
  }

  /**
   * Chooses the priority of a sweep. Only the first attempt at a change is urgent, so that retries that keep failing do not
   * overtake other work. The exception is a retry during a lockout, which would otherwise wait for as long as neighbors mint.
   */
  function prioritize(users: readonly DesiredUser[], options: ReconcileOptions) {
    const ofChange = findNewChange(users, options)
    const priority: Priority = ofChange ?? (hadLockout ? 'change' : 'routine')
    return { priority, hasNewChange: ofChange !== undefined }
  }

  function recordLocks(users: readonly DesiredUser[], hasLockout: boolean): void {
    record(locked, listRevokes(users))
    hadLockout = hasLockout
  }

  function recordAttempt({ users, results }: Swept, { generation }: ReconcileOptions): void {
    const resultOf = indexByUser(results)
    for (const user of users) {
      if (resultOf(user)?.state === 'Applied') unfinished.delete(user.username)
      else unfinished.set(user.username, versionOf(user))
    }
    lastGeneration = generation
  }

  return {
    prioritize,
    recordAttempt,
    recordLocks,
    needsConfirmation: (swept: Swept) => lacksAny(confirmed, appliedRevokes(swept)),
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

/** Like `listRevokes`, but lists no ids for a user whose state has not been applied on the primary. */
function appliedRevokes({ users, results }: Swept): readonly Revokes[] {
  const resultOf = indexByUser(results)
  return users.flatMap((user) => {
    const result = resultOf(user)
    // A result with `uncheckedReplicas` is done on the primary, and waits only for those replicas.
    const isAppliedOnPrimary = result?.state === 'Applied' || result?.uncheckedReplicas !== undefined
    return isAppliedOnPrimary ? listRevokes([user]) : { username: user.username, ids: [] }
  })
}
