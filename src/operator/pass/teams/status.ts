/** How `status.teams` says what is known of each team and its people. A person has no row, unless something is wrong. */
import { tidy } from '../../../controller/report.ts'
import { teamCredential } from '../../../credentials/team/names.ts'
import type { AccountSet, TeamStatus } from '../../account-set.ts'
import type { TeamResult } from '../../database.ts'
import type { Problem } from '../status.ts'
import { isOnlyReported, type Member } from './members.ts'
import type { ListedTeam } from './team-secret.ts'

const MAX_UNAPPLIED = 20

type OwnStatus = Omit<TeamStatus, 'name' | 'credential' | 'people'>

/** `found` is the database's answer about the team's rights, or why there is none. */
export function statusOfListed(
  set: AccountSet,
  team: ListedTeam,
  found: TeamResult | Problem,
  members: readonly Member[],
): TeamStatus {
  const { spec, credential, secret, problem } = team
  const {
    state,
    message,
    warnings = [],
    keepsSessions,
  } = 'reason' in found ? withoutServer(set, team, found) : found
  const ofPeople = members.some(isOnlyReported) ? findLastWarningOfPeople(set, team) : warnOfPeople(members)
  const allWarnings = [...new Set([...warnings, ...ofPeople])]
  const applied = members.filter(({ finding }) => finding?.state === 'Applied')
  return {
    name: spec.name,
    credential,
    ...(secret && { secretVersion: secret.version }),
    ...(problem ?? { state, ...(message && { message }) }),
    ...(allWarnings.length > 0 && { warnings: allWarnings }),
    ...(keepsSessions && { keepsSessions }),
    ...describePeople(members),
    ...(applied.length > 0 && { appliedVersions: listVersions(applied) }),
  }
}

/** Sorted, so that two operators write the same text. */
const listVersions = (members: readonly Member[]): string =>
  members
    .map(({ version }) => version)
    .sort()
    .join(' ')

/** What was applied stays applied. */
function withoutServer(set: AccountSet, { spec, secret }: ListedTeam, { message }: Problem): OwnStatus {
  const before = set.status?.teams?.find(({ name }) => name === spec.name)
  const isUnchanged = before?.state === 'Applied' && before.secretVersion === secret?.version
  return isUnchanged ? before : { state: 'Pending', message }
}

/** A team that has left the list. `obstacle` says what keeps its Secret, or the server. */
export function statusOfRemoved(
  set: AccountSet,
  name: string,
  members: readonly Member[],
  obstacle: string | undefined,
): TeamStatus {
  const people = describePeople(members)
  const [first] = people.unapplied ?? []
  const why =
    obstacle ?? (first ? `${first.credential}: ${first.message}` : 'the operator is locking its people')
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

function describePeople(members: readonly Member[]): Pick<TeamStatus, 'people' | 'unapplied'> {
  const rows = members.flatMap(({ credential, secret, finding }) => {
    if (finding === undefined || finding.state === 'Applied') return []
    const { state, message = '' } = finding
    return { credential, ...(secret && { secretVersion: secret.version }), state, message }
  })
  const failedFirst = (['Failed', 'Pending'] as const).flatMap((wanted) =>
    rows.filter(({ state }) => state === wanted).sort(byCredential),
  )
  const unapplied = failedFirst.slice(0, MAX_UNAPPLIED).map((row) => ({ ...row, message: tidy(row.message) }))
  return { people: members.filter(({ secret }) => secret).length, ...(unapplied.length > 0 && { unapplied }) }
}

/** It stays until this process has checked everybody. Otherwise each restart would announce it again. */
function findLastWarningOfPeople(
  { status }: AccountSet,
  { spec, credential }: ListedTeam,
): readonly string[] {
  const { warnings = [] } = status?.teams?.find(({ name }) => name === spec.name) ?? {}
  return warnings.filter((warning) => warning.startsWith(`${credential}.`))
}

/** One warning stands for all that concern single people. */
function warnOfPeople(members: readonly Member[]): readonly string[] {
  const [first, ...others] = members.filter(({ finding }) => finding?.warnings?.length).sort(byCredential)
  if (!first) return []
  const more = others.length > 0 ? ` (and ${others.length} more)` : ''
  return [`${first.credential}${more}: ${first.finding?.warnings?.[0]}`]
}
