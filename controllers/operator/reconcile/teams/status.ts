/**
 * Builds `status.teams` from the known state of each team and its members. Only members that are not applied have their own
 * row, at most `MAX_UNAPPLIED` per team. Applied ones appear as Secret versions in `appliedVersions`.
 */

import { withOthers } from '../../../../src/core/lists.ts'
import { parseStoredPerson } from '../../../../src/core/person-names.ts'
import { tidy } from '../../../../src/core/text.ts'
import { teamCredential } from '../../../../src/credentials/team/names.ts'
import { type AccountSet, MAX_UNAPPLIED, type TeamStatus } from '../../../../src/k8s/crds/account-set.ts'
import type { TeamResult } from '../../../databases/results.ts'
import { type Problem, withLastFindings } from '../status.ts'
import { hasUnknownWarnings, type MemberResult, type ScheduledMember } from './members.ts'
import type { Scheduler } from './scheduler.ts'
import type { ListedTeam } from './team-secret.ts'

type OwnStatus = Omit<TeamStatus, 'name' | 'credential' | 'people'>

/**
 * Returns the row of a team that the spec lists. `found` is the database's result for the team's privileges, or the
 * server's problem (which has a `reason`). A problem with the team Secret (`team.problem`) overrides its state.
 */
export function statusOfListed(
  set: AccountSet,
  team: ListedTeam,
  found: TeamResult | Problem,
  members: readonly ScheduledMember[],
): TeamStatus {
  const { spec, credential, secret, problem } = team
  const {
    state,
    message,
    warnings = [],
    missingRights,
    bypasses,
    keepsSessions,
  } = 'reason' in found ? withoutServer(set, team, found) : awaitPeople(set, team, found, members)
  const ofPeople = members.some(hasUnknownWarnings)
    ? findLastWarningOfPeople(set, team)
    : warnOfPeople(members)
  const allWarnings = [...new Set([...warnings, ...ofPeople])]
  const applied = members.filter(
    ({ lastResult }) => lastResult?.state === 'Applied' && !lastResult.hasStalePassword,
  )
  const stale = members.filter(({ lastResult }) => lastResult?.hasStalePassword)
  const ended = stale.filter(({ lastResult }) => lastResult?.isEndedByDeletion)
  const row: TeamStatus = {
    name: spec.name,
    credential,
    ...(secret && { secretVersion: secret.version }),
    ...(problem ?? { state, ...(message && { message }) }),
    ...(allWarnings.length > 0 && { warnings: allWarnings }),
    ...(missingRights && { missingRights }),
    ...(bypasses && { bypasses }),
    ...(keepsSessions && { keepsSessions }),
    ...describePeople(members, 'reason' in found ? found : undefined),
    ...(applied.length > 0 && { appliedVersions: listVersions(applied) }),
    ...(stale.length > 0 && { staleVersions: listVersions(stale) }),
    ...(ended.length > 0 && { endedByDeletionVersions: listVersions(ended) }),
    ...listUnchecked(members),
    ...listExpired(members),
  }
  const last = set.status?.teams?.find(({ name }) => name === spec.name)
  return 'awaitsInspection' in found ? withLastFindings(set, row, last) : row
}

/** Marks a team whose members cannot all be found through their Secrets. Revoking those would then not end all access. */
export const withLostMembers = (row: TeamStatus, scheduler: Scheduler | undefined): TeamStatus =>
  scheduler?.mayHaveLostMembers(row.name) ? { ...row, mayHaveLostMembers: true } : row

function listUnchecked(
  members: readonly ScheduledMember[],
): Pick<TeamStatus, 'uncheckedReplicas' | 'uncheckedVersions'> {
  const unchecked = members.filter(({ secret, lastResult }) => secret && lastResult?.uncheckedReplicas)
  if (unchecked.length === 0) return {}
  const replicas = new Set(unchecked.flatMap(({ lastResult }) => lastResult?.uncheckedReplicas ?? []))
  return { uncheckedReplicas: [...replicas].sort(), uncheckedVersions: listVersions(unchecked) }
}

function listExpired(members: readonly ScheduledMember[]): Pick<TeamStatus, 'expired'> {
  const byTime = Map.groupBy(members, ({ lastResult }) => lastResult?.expiredAt)
  const expired = [...byTime].flatMap(([at, group]) => (at ? { at, versions: listVersions(group) } : []))
  return expired.length > 0 ? { expired: expired.sort((a, b) => a.at.localeCompare(b.at)) } : {}
}

/**
 * Joins the members' Secret versions into one string, because a row per member would slow down minting. The versions
 * are sorted, so that two operators write the same text.
 */
const listVersions = (members: readonly ScheduledMember[]): string =>
  members
    .map(({ version }) => version)
    .sort()
    .join(' ')

/** The team's last row, if that was `Applied` for the current AccountSet. */
export function findApplied(
  { metadata, status }: AccountSet,
  { spec }: Pick<ListedTeam, 'spec'>,
): TeamStatus | undefined {
  if (status?.observedGeneration !== metadata.generation) return undefined
  return status.teams?.find(({ name, state }) => name === spec.name && state === 'Applied')
}

/**
 * Keeps the team `Pending` after a change of the spec until each member has been checked, because the change may have
 * reduced the team's privileges.
 */
function awaitPeople(
  set: AccountSet,
  team: ListedTeam,
  found: TeamResult,
  members: readonly ScheduledMember[],
) {
  // Without a `round`, a member's `lastResult` predates the current spec or this process.
  const hasUnchecked = members.some(
    ({ lastResult, round }) => lastResult !== undefined && round === undefined,
  )
  if (found.state !== 'Applied' || !hasUnchecked || findApplied(set, team)) return found
  const message = "the operator is checking the team's people against the changed AccountSet"
  return { ...found, state: 'Pending', message } as const
}

/**
 * A team's status while the server cannot be used. An applied team stays applied unless its Secret or the spec has
 * changed.
 */
function withoutServer(set: AccountSet, team: ListedTeam, { message }: Problem): OwnStatus {
  const before = findApplied(set, team)
  return before && before.secretVersion === team.secret?.version ? before : { state: 'Pending', message }
}

/**
 * Returns the row of a team whose removal is unfinished. `problem` is why its Secret still exists, or what is wrong
 * with the server.
 */
export function statusOfRemoved(
  set: AccountSet,
  name: string,
  members: readonly ScheduledMember[],
  problem: string | undefined,
): TeamStatus {
  const people = describePeople(members)
  const [first] = people.unapplied ?? []
  const why =
    problem ?? (first ? `${first.credential}: ${first.message}` : 'the operator is locking its people')
  return {
    name,
    credential: teamCredential({ set: set.metadata.name, name }),
    state: first?.state ?? 'Pending',
    message: `the team has left the list, but is not gone yet: ${why}`,
    ...people,
  }
}

const byCredential = (a: { credential: string }, b: { credential: string }): number =>
  a.credential < b.credential ? -1 : 1

/**
 * Counts the team's people, and lists the members that are not applied. A member who has no `lastResult` yet is
 * listed only while the server has a `problem`. Otherwise their password or revocation is applied within moments.
 */
function describePeople(
  members: readonly ScheduledMember[],
  problem?: Problem,
): Pick<TeamStatus, 'people' | 'unapplied'> {
  const waiting: MemberResult | undefined = problem && { state: 'Pending', message: problem.message }
  const rows = members.flatMap(({ credential, secret, lastResult = waiting }) => {
    if (lastResult === undefined || lastResult.state === 'Applied') return []
    const { state, message = '' } = lastResult
    return { credential, ...(secret && { secretVersion: secret.version }), state, message }
  })
  const failedFirst = (['Failed', 'Pending'] as const).flatMap((desired) =>
    rows.filter(({ state }) => state === desired).sort(byCredential),
  )
  const unapplied = failedFirst.slice(0, MAX_UNAPPLIED).map((row) => ({ ...row, message: tidy(row.message) }))
  return { people: countPeople(members), ...(unapplied.length > 0 && { unapplied }) }
}

/** Counts the people who have a Secret. A person counts once, however many slots they have. */
function countPeople(members: readonly ScheduledMember[]): number {
  const names = members.flatMap(({ secret, credential }) =>
    secret ? parseStoredPerson(secret.person ?? credential).person : [],
  )
  return new Set(names).size
}

/**
 * Returns the warning about members from the last status. It is kept until this process has checked every member,
 * because each restart would otherwise announce it again.
 */
function findLastWarningOfPeople(
  { status }: AccountSet,
  { spec, credential }: ListedTeam,
): readonly string[] {
  const { warnings = [] } = status?.teams?.find(({ name }) => name === spec.name) ?? {}
  // `warnOfPeople` starts its warning with a member's Credential, which is named after the team's.
  return warnings.filter((warning) => warning.startsWith(`${credential}.`))
}

/** Summarizes the warnings about individual members in one, which quotes the first member and counts the others. */
function warnOfPeople(members: readonly ScheduledMember[]): readonly string[] {
  const [first, ...others] = members
    .filter(({ lastResult }) => lastResult?.warnings?.length)
    .sort(byCredential)
  if (!first) return []
  return [`${withOthers(first.credential, others.length)}: ${first.lastResult?.warnings?.[0]}`]
}
