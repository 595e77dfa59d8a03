/**
 * What a process remembers about the people of one AccountSet, and whose turn it is. A pass takes only a few of them, so
 * that a mint or a revoke never waits for a thousand others. Losing this memory costs only time.
 */

import { backOff } from '../../../controller/back-off.ts'
import type { AccountSet, UserStatus } from '../../account-set.ts'
import type { AccountSecret } from '../../kubernetes/account-secret.ts'
import { isLeaving, type Person, readPersonIn } from './person.ts'
import { isTeamSecret } from './team-secret.ts'

/** How many people one pass takes. A routine check needs the same few queries for any number. */
const BATCH = { writes: 20, checks: 100 }
/** Between two passes of one round. The queue limits how many passes a namespace may start, and mints need some. */
const PAUSE_MS = 100
/** After this time, the other work no longer gives way to mints and revokes. */
const PATIENCE_MS = 2000
const RETRY_MS = { first: 200, longest: 10_000 }

export type Finding = Pick<UserStatus, 'state' | 'message' | 'warnings'>

export interface Member extends Person {
  /** What the database has said about this version. */
  finding?: Finding
  /** Undefined until this process has checked this version against the present AccountSet. */
  round?: number | undefined
  retry?: { readonly count: number; readonly at: number } | undefined
}

export type Roster = ReturnType<typeof createRoster>

export function createRoster(resyncMs: number) {
  /** The people who have a Secret, by Credential. */
  let members = new Map<string, Member>()
  /** Those whose Secret is gone, by user name. Another Secret may have taken its name. */
  const lost = new Map<string, Member>()
  let seen: AccountSet['metadata'] | undefined
  const round = { number: 0, endsAt: 0 }
  /** When to ask the database for users that have lost their Secret. Undefined if that is done for this round. */
  let searchAt: number | undefined
  let givesWaySince: number | undefined

  function followSet({ metadata }: AccountSet, now: number): void {
    if (seen?.uid !== metadata.uid) for (const people of [members, lost]) people.clear()
    const isSameSpec = seen?.uid === metadata.uid && seen.generation === metadata.generation
    seen = metadata
    if (!isSameSpec) for (const member of all()) member.round = undefined
    const isRoundOver = now >= round.endsAt && all().every((member) => member.round !== round.number - 1)
    if (isSameSpec && !isRoundOver) return
    round.number += 1
    round.endsAt = now + resyncMs
    searchAt = now
  }

  /** `secrets` are all that have a team's label. */
  function update(set: AccountSet, secrets: readonly AccountSecret[], now: number): void {
    followSet(set, now)
    const before = members
    members = new Map()
    const readReport = reportsIn(set)
    for (const secret of secrets) {
      const known = before.get(secret.credential)
      if (known?.version === secret.version) members.set(secret.credential, known)
      else if (!isTeamSecret(secret)) {
        const member = { ...readPersonIn(set, secret), ...readReport(secret.version) }
        members.set(secret.credential, member)
      }
    }
    for (const known of before.values()) if (known.user && !hasSecret(known)) searchAt = now
    for (const [username, person] of lost) if (hasSecret(person)) lost.delete(username)
  }

  /** Whether the Secret with this person's name is still theirs. */
  const hasSecret = ({ credential, user }: Person): boolean =>
    members.get(credential)?.user?.identity.person === user?.identity.person

  const all = (): readonly Member[] => [...members.values(), ...lost.values()]

  /** Somebody may be waiting for these. Revokes come first, and then the newest. */
  function findAwaited(): readonly Member[] {
    const rank = ({ secret }: Member) => Number(secret?.password.is === 'live')
    return all()
      .filter(({ finding }) => finding === undefined)
      .sort((a, b) => rank(a) - rank(b) || b.version.localeCompare(a.version, 'en', { numeric: true }))
  }

  /** The people who are leaving come first, and then those whose rights may have changed. */
  function findDue(set: AccountSet, now: number): readonly Member[] {
    const known = all().filter(({ finding }) => finding !== undefined)
    const unchecked = known.filter((member) => member.round === undefined)
    const rank = (member: Member) => Number(!isLeaving(set, member, now))
    if (unchecked.length > 0) return unchecked.sort((a, b) => rank(a) - rank(b)).slice(0, BATCH.writes)
    const retries = known.filter(({ retry }) => retry !== undefined && retry.at <= now)
    const checks = known.filter((member) => member.round !== round.number && !retries.includes(member))
    return [...retries.slice(0, BATCH.writes), ...checks.slice(0, BATCH.checks)]
  }

  /** A pass for a mint or a revoke does nothing else, unless such passes follow each other without end. */
  function hasTimeForMore(now: number): boolean {
    const isBusy = all().some(({ finding }) => finding === undefined)
    const givesWay = isBusy && now - (givesWaySince ?? now) < PATIENCE_MS
    givesWaySince = givesWay ? (givesWaySince ?? now) : undefined
    return !givesWay
  }

  function record(member: Member, finding: Finding, now: number): void {
    const count = (member.retry?.count ?? 0) + 1
    const at = now + backOff(RETRY_MS, count)
    member.finding = finding
    member.round = round.number
    member.retry = finding.state === 'Pending' ? { count, at } : undefined
  }

  /** How long until a pass has something to do. */
  function nextDelay(now: number): number {
    let next = Math.min(round.endsAt, searchAt ?? round.endsAt)
    for (const member of all())
      next = Math.min(next, member.round === round.number ? (member.retry?.at ?? next) : now)
    if (next > now) givesWaySince = undefined
    return Math.max(next - now, PAUSE_MS)
  }

  return {
    update,
    all,
    hasTimeForMore,
    findAwaited: () => findAwaited().slice(0, BATCH.writes),
    findDue,
    record,
    nextDelay,
    forget({ credential, secret, user }: Member): void {
      if (secret) members.delete(credential)
      else lost.delete(user?.username ?? '')
    },
    isSearchDue: (now: number): boolean => searchAt !== undefined && searchAt <= now,
    hasSearched: (): boolean => searchAt === undefined,
    /** `found` is undefined if the search has failed. */
    endSearch(found: readonly Person[] | undefined, now: number): void {
      searchAt = found ? undefined : now + RETRY_MS.longest
      for (const person of found ?? []) lost.set(person.user?.username ?? '', { ...person })
    },
  }
}

const REPORTED: Finding = { state: 'Applied' }

/** Only the status says that this person is applied, so their warnings are not known yet. */
export const isOnlyReported = ({ finding }: Member): boolean => finding === REPORTED

/** What another process has found. Without it, a restart would make every person urgent. */
function reportsIn({ status }: AccountSet): (version: string) => Pick<Member, 'finding'> {
  let applied: ReadonlySet<string> | undefined
  return (version) => {
    applied ??= new Set(status?.teams?.flatMap(({ appliedVersions = '' }) => appliedVersions.split(' ')))
    return applied.has(version) ? { finding: REPORTED } : {}
  }
}
