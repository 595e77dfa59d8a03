/**
 * Schedules the team members of one AccountSet. One reconciliation handles only a small batch, so that a new password
 * or a revocation never waits for a thousand other members. A round checks every member, and has `teams.ts` search the
 * database for users that have lost their Secret. Losing this state costs only time.
 *
 * Revoked members who do not fit in the batch are locked at once, and the rest of their revocation waits for their batch.
 * A reconciliation that has a password or a revocation to apply defers all routine work, for at most `MAX_DEFERRAL_MS`.
 */

import type { AccountSet } from '../../../../src/k8s/crds/account-set.ts'
import { backOff } from '../../../core/back-off.ts'
import type { AccountSecret } from '../../kubernetes/account-secret.ts'
import { createMembers, type MemberResult, type ScheduledMember } from './members.ts'
import { isLeaving, type Person } from './person.ts'

/**
 * The batch sizes: for the passwords and revocations that somebody is waiting for, for routine work that may need a write,
 * which delays those, and for routine checks, which take the same few queries for any number.
 */
const BATCH = { awaited: 100, writes: 20, checks: 100 }
/**
 * The shortest pause before a batch of routine work. The queue limits how many reconciliations a namespace may start, and some
 * must be left for new passwords.
 */
const PAUSE_MS = 100
const MAX_DEFERRAL_MS = 2000
const RETRY_MS = { first: 200, longest: 10_000 }

interface Round {
  readonly number: number
  readonly endsAt: number
  /** The UID and generation of the AccountSet that the members are checked against. */
  readonly uid?: string
  readonly generation?: number
}

export type Scheduler = ReturnType<typeof createScheduler>

export function createScheduler(resyncMs: number) {
  const members = createMembers()
  const search = createSearchSchedule()
  const deferral = createDeferral()
  const expireMembers = trackEndDates()
  let round: Round = { number: 0, endsAt: 0 }

  /**
   * Updates the round and the members at the start of a reconciliation. `secrets` are all the Secrets with a team label.
   * `ended` names the teams whose end date has passed.
   */
  function beginReconcile(
    set: AccountSet,
    secrets: readonly AccountSecret[],
    now: number,
    ended: readonly string[] = [],
  ): void {
    startRoundIfDue(set, now)
    const { hasLostSecret } = members.update(set, secrets)
    if (hasLostSecret) search.onSecretLost(now)
    expireMembers(ended, members.all())
    deferral.update(members.all().some(isAwaited), now)
  }

  function startRoundIfDue({ metadata: { uid, generation } }: AccountSet, now: number): void {
    const isNewAccountSet = uid !== round.uid
    if (isNewAccountSet) members.clear()

    const hasNewSpec = isNewAccountSet || generation !== round.generation
    if (hasNewSpec) {
      for (const member of members.all()) member.round = undefined
    }
    if (hasNewSpec || isRoundOver(round, members.all(), now)) {
      round = { number: round.number + 1, endsAt: now + resyncMs, uid, generation }
      search.request(now)
    }
  }

  /** Records the result of a search for users that have lost their Secret. `found` is undefined if the search has failed. */
  function recordSearch(found: readonly Person[] | undefined, now: number): void {
    if (found === undefined) {
      search.request(now + RETRY_MS.longest)
      return
    }
    // If no Secret was deleted since the last search, these users have come back on the server, as after a restore.
    const hasReturned = !search.mayHaveLostSecret()
    for (const person of found) members.addLost(person, hasReturned)
    search.onSuccess()
  }

  function record(member: ScheduledMember, lastResult: MemberResult, now: number): void {
    const count = (member.retry?.count ?? 0) + 1
    member.lastResult = lastResult
    member.round = round.number
    member.retry = lastResult.state === 'Pending' ? { count, at: now + backOff(RETRY_MS, count) } : undefined
  }

  /** Ends the deferral if no routine work is waiting, because nothing has then been deferred. */
  function endReconcile(now: number): void {
    if (nextWorkAt(now) > now) deferral.reset()
  }

  function nextWorkAt(now: number): number {
    let next = Math.min(round.endsAt, search.dueAt() ?? round.endsAt)
    for (const member of members.all()) {
      const isCheckedInThisRound = member.round === round.number
      if (!isCheckedInThisRound) next = Math.min(next, now)
      else if (member.retry) next = Math.min(next, member.retry.at)
    }
    return next
  }

  return {
    beginReconcile,
    recordSearch,
    record,
    forget: members.forget,
    endReconcile,
    /** The teams in which a member has left something behind, such as a user that the operator could not lock. */
    teamsWithRemnants: new Set<string>(),

    // The remaining functions do not change the scheduler's state.
    all: members.all,
    isSearchDue: (now: number): boolean => !deferral.isActive() && search.isDue(now),
    /** Whether the search for users without a Secret is up to date: none is due, and none awaits a retry. */
    hasSearched: (): boolean => search.dueAt() === undefined,
    /** Whether the team may have a user without a Secret that is not locked yet. */
    mayHaveLostMembers: (name: string): boolean =>
      search.mayHaveLostSecret() || members.all().some(({ team, secret }) => team === name && !secret),
    findAwaited: () => findAwaited(members.all()),
    findDue: (set: AccountSet, now: number): readonly ScheduledMember[] =>
      deferral.isActive() ? [] : findDue(set, round, members.all(), now),
    /** The delay until a reconciliation has something to do. */
    nextDelay: (now: number): number =>
      members.all().some(isAwaited) ? 0 : Math.max(nextWorkAt(now) - now, PAUSE_MS),
  }
}

/** Returns a function that makes the members of a team urgent, once, when its end date has passed. */
function trackEndDates() {
  let before: readonly string[] = []
  return (ended: readonly string[], members: readonly ScheduledMember[]): void => {
    const due = ended.filter((name) => !before.includes(name))
    before = ended
    for (const member of members) {
      const isLive = member.secret?.password.is === 'live' && !member.lastResult?.expiredAt
      if (!isLive || !due.includes(member.team)) continue
      delete member.lastResult
      member.round = undefined
      member.isLockTried = false
    }
  }
}

/** Tracks when to search the database for users that have lost their Secret. */
function createSearchSchedule() {
  /** Undefined if the search is done for this round. */
  let dueAt: number | undefined
  /** Whether a Secret may have been deleted since the last successful search. A new process cannot rule that out. */
  let mayHaveLostSecret = true

  return {
    request(at: number): void {
      dueAt = at
    },
    onSecretLost(now: number): void {
      dueAt = now
      mayHaveLostSecret = true
    },
    onSuccess(): void {
      dueAt = undefined
      mayHaveLostSecret = false
    },
    dueAt: (): number | undefined => dueAt,
    isDue: (now: number): boolean => dueAt !== undefined && dueAt <= now,
    mayHaveLostSecret: (): boolean => mayHaveLostSecret,
  }
}

/** Defers routine work while new passwords and revocations are waiting, but never long enough to starve it. */
function createDeferral() {
  let startedAt: number | undefined

  return {
    update(hasUrgentWork: boolean, now: number): void {
      const since = startedAt ?? now
      const mayDefer = now - since < MAX_DEFERRAL_MS
      startedAt = hasUrgentWork && mayDefer ? since : undefined
    },
    reset(): void {
      startedAt = undefined
    },
    isActive: (): boolean => startedAt !== undefined,
  }
}

/** Whether somebody may be waiting for this member's password or revocation: it has no `lastResult` yet. */
const isAwaited = ({ lastResult }: ScheduledMember): boolean => lastResult === undefined

/** A round ends when its time is up and every member from the previous round has been checked again. */
const isRoundOver = (round: Round, members: readonly ScheduledMember[], now: number): boolean =>
  now >= round.endsAt && members.every((member) => member.round !== round.number - 1)

/** Orders numeric strings. `localeCompare` with options would create a collator for each comparison. */
const { compare: compareVersions } = new Intl.Collator('en', { numeric: true })

/**
 * Returns the next batch of awaited members, and those behind it. Revocations come first, and
 * within each group the newest Secrets.
 */
function findAwaited(members: readonly ScheduledMember[]) {
  const rank = ({ secret }: ScheduledMember) => Number(secret?.password.is === 'live')
  const awaited = members
    .filter(isAwaited)
    .sort((a, b) => rank(a) - rank(b) || compareVersions(b.version, a.version))
  return { batch: awaited.slice(0, BATCH.awaited), backlog: awaited.slice(BATCH.awaited) }
}

/**
 * Returns the next batch of routine work. Members who have not been checked against the current spec come first,
 * starting with those being removed. Retries and this round's checks follow once none of them is left.
 */
function findDue(
  set: AccountSet,
  round: Round,
  members: readonly ScheduledMember[],
  now: number,
): readonly ScheduledMember[] {
  const known = members.filter((member) => !isAwaited(member))
  const unchecked = known.filter((member) => member.round === undefined)
  const rank = (member: ScheduledMember) => Number(!isLeaving(set, member, now))
  if (unchecked.length > 0) return unchecked.sort((a, b) => rank(a) - rank(b)).slice(0, BATCH.writes)

  const retries = known.filter(({ retry }) => retry !== undefined && retry.at <= now)
  const checks = known.filter((member) => member.round !== round.number && !retries.includes(member))
  return [...retries.slice(0, BATCH.writes), ...checks.slice(0, BATCH.checks)]
}
