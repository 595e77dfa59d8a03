/**
 * The teams' part of a reconciliation. Before the database converges, `beginTeams` writes or deletes the team Secrets and
 * selects a batch of members. Afterwards, `TeamWork.finish` records the results and builds `status.teams`.
 */

import { teamCredential } from '../../../../src/credentials/team/names.ts'
import type { AccountSet, TeamStatus } from '../../../../src/k8s/crds/account-set.ts'
import type { Backlog, Database } from '../../../databases/database.ts'
import { type DesiredTeam, type DesiredUser, lastRevokeOf } from '../../../databases/desired-user.ts'
import type { TeamResult } from '../../../databases/results.ts'
import type { AccountSecret } from '../../kubernetes/account-secret.ts'
import { isMoving } from '../../kubernetes/address.ts'
import { createReread } from '../../kubernetes/rereads.ts'
import type { Note } from '../access-notes.ts'
import type { DatabaseOrProblem } from '../database-cache.ts'
import { ownerOf, privilegesOf } from '../desired-state.ts'
import { listRemovedTeams } from '../removed-users.ts'
import { type Revoking, toRevokingPerson } from '../renamed.ts'
import { announce } from '../report.ts'
import { clusterNow, type OperatorServices } from '../services.ts'
import type { Answer, Problem } from '../status.ts'
import { describeFormerDate, endAtFormerDate, findFormerDate, hasEnded, withoutDate } from './former-date.ts'
import { mayStayDropped, type ScheduledMember } from './members.ts'
import { isLeaving, type Person, personOfUser, rereadPerson, toDesiredPerson } from './person.ts'
import type { Scheduler } from './scheduler.ts'
import { findApplied, statusOfListed, statusOfRemoved } from './status.ts'
import {
  declareTeamAccess,
  hasItsSecret,
  isTeamSecret,
  type ListedTeam,
  listTeams,
  moveTeam,
  writeTeamSecret,
} from './team-secret.ts'
import { type Context, finishTurns, tryDelete } from './turns.ts'

export interface ObservedTeams {
  readonly set: AccountSet
  readonly server: DatabaseOrProblem
  /** The Secrets of the teams and of their people. */
  readonly teamSecrets: readonly AccountSecret[]
}

/** Whether the spec or the status has a team. A removed team has a row until its members are locked and its Secrets gone. */
export const hasTeams = ({ spec, status }: AccountSet): boolean =>
  Boolean(spec.teams?.length || status?.teams?.length)

/** Whether every team Secret is up to date and no team is being removed. */
export function areTeamsSettled({ set, server, teamSecrets }: ObservedTeams): boolean {
  const listed = new Set(set.spec.teams?.map(({ name }) => name))
  return (
    teamSecrets.every(({ team = '' }) => listed.has(team)) &&
    (set.status?.teams ?? []).every(({ name }) => listed.has(name)) &&
    listTeams(set, teamSecrets, server).every(hasItsSecret)
  )
}

export interface TeamWork {
  readonly teams: readonly DesiredTeam[]
  /** The members in this reconciliation's batch. */
  readonly people: readonly DesiredUser[]
  /** The awaited members behind this batch, whether they are revoked or not. */
  readonly backlog: Backlog
  /** Whether somebody may be waiting for a member's password to be applied or revoked. */
  readonly isAwaited: boolean
  /** The members in this batch whose Secret has a revocation and is not applied yet. */
  readonly revoking: readonly Revoking[]
  /** The usernames of all members, including those outside this batch. */
  readonly getUsernames: () => ReadonlySet<string>
  /** The teams whose Secret still has an earlier address or CA. */
  readonly findMoving: () => readonly ListedTeam[]
  readonly findNote: (team: string) => Note | undefined
  /**
   * Moves the teams, records each member's result and deletes the Secrets of removed members. Returns the rows of
   * `status.teams`.
   */
  readonly finish: (answer: Answer) => Promise<readonly TeamStatus[]>
}

export const NO_TEAMS: TeamWork = {
  teams: [],
  people: [],
  backlog: { list: () => [], onLockTried: () => undefined },
  isAwaited: false,
  revoking: [],
  getUsernames: () => new Set(),
  findMoving: () => [],
  findNote: () => undefined,
  finish: async () => [],
}

export async function beginTeams(
  services: OperatorServices,
  { set, server, teamSecrets }: ObservedTeams,
  scheduler: Scheduler,
): Promise<TeamWork> {
  const { cluster } = services
  const reread = createReread(cluster, set.metadata, {
    list: cluster.listTeamSecrets,
    size: teamSecrets.length,
  })
  const context = { ...services, set, scheduler, reread }
  const deletionProblems = await deleteRemovedTeams(context, teamSecrets)
  const listed = listTeams(set, teamSecrets, server)
  const [now, apiNow] = [services.now(), clusterNow(services)]
  const ended = listed.filter((team) => hasEnded(team, apiNow)).map(({ spec }) => spec.name)
  scheduler.beginReconcile(set, teamSecrets, now, ended)
  const formerDateOf = (team: ListedTeam) => findFormerDate(team, scheduler.all(), apiNow)
  const formerDates = new Map(listed.map((team) => [team.spec.name, formerDateOf(team)]))
  const teams: ListedTeam[] = []
  for (const team of listed)
    teams.push(
      await writeTeamSecret(cluster, set, formerDates.get(team.spec.name) ? withoutDate(team) : team),
    )

  if (scheduler.isSearchDue(now) && 'database' in server)
    scheduler.recordSearch(await findLost(context, server.database), now)
  function toDesired(member: ScheduledMember): DesiredUser | undefined {
    const desired = withPastResults(set, member, toDesiredPerson(reread, set, member, now), now)
    const formerDate = formerDates.get(member.team)
    return desired && formerDate ? endAtFormerDate(desired, formerDate) : desired
  }
  const { batch: awaited, backlog } = scheduler.findAwaited()
  const turns = [...awaited, ...scheduler.findDue(set, now)].map((member) => ({
    member,
    desired: toDesired(member),
    isLeaving: isLeaving(set, member, now),
  }))

  /** Writes the spec's date to the team Secret if this batch was the last one under the former date. */
  async function finishFormerDate(team: ListedTeam, { declaration }: ListedTeam): Promise<ListedTeam> {
    if (!formerDates.get(team.spec.name)) return team
    const date = formerDateOf(team)
    if (date) return { ...team, problem: team.problem ?? describeFormerDate(date) }
    return writeTeamSecret(cluster, set, { ...team, declaration })
  }
  let usernames: ReadonlySet<string> | undefined

  return {
    teams: teams.map(({ spec }) => ({ name: spec.name, ...privilegesOf(spec) })),
    people: turns.flatMap(({ desired }) => desired ?? []),
    backlog: toBacklog(backlog, toDesired),
    isAwaited: awaited.length > 0,
    revoking: turns.flatMap(({ member: { user, secret, lastResult } }) => {
      const isRevoking =
        secret && lastRevokeOf(secret.password) !== undefined && lastResult?.state !== 'Applied'
      return user && isRevoking ? toRevokingPerson(user.username, user.identity) : []
    }),
    getUsernames() {
      usernames ??= new Set(scheduler.all().flatMap(({ user }) => user?.username ?? []))
      return usernames
    },
    findMoving: () => teams.filter(isMoving),
    findNote(name) {
      const team = teams.find(({ spec }) => spec.name === name)
      return team?.secret && { secret: team.secret, declaration: declareTeamAccess(team) }
    },
    async finish(answer) {
      if ('results' in answer) await finishTurns(context, turns, answer)
      for (const [index, team] of teams.entries())
        teams[index] = await finishFormerDate(await moveTeam(cluster, team, answer), listed[index] ?? team)
      return report(context, teams, answer, deletionProblems)
    },
  }
}

function toBacklog(
  members: readonly ScheduledMember[],
  toDesired: (member: ScheduledMember) => DesiredUser | undefined,
): Backlog {
  const byName = new Map(members.map((member) => [member.user?.username, member]))
  return {
    list: () => members.flatMap((member) => (member.isLockTried ? [] : (toDesired(member) ?? []))),
    onLockTried(username) {
      const member = byName.get(username)
      if (member) member.isLockTried = true
    },
  }
}

/**
 * Sets `appliedVersion` if the member's user is known to have been in sync, so that a write to it counts as a repair. For
 * a member who is being removed, that is so only if their user has come back (`hasReturned`), as after a restore.
 * Also sets `mayStayDropped`.
 */
function withPastResults(
  set: AccountSet,
  member: ScheduledMember,
  desired: DesiredUser | undefined,
  now: number,
): DesiredUser | undefined {
  if (desired === undefined) return undefined
  const spec = set.spec.teams?.find(({ name }) => name === member.team)
  // The status lists a person as applied even before they have been checked against a changed team.
  const isApplied = member.lastResult?.state === 'Applied' && spec !== undefined && findApplied(set, { spec })
  const wasInSync = desired.isRemoved ? member.hasReturned : isApplied
  return {
    ...desired,
    ...(wasInSync && { appliedVersion: member.version }),
    ...(mayStayDropped(member, now) && { mayStayDropped: true }),
  }
}

/** Maps each team whose Secret this reconciliation has tried to delete to the reason why it still exists, or to undefined. */
type DeletionProblems = ReadonlyMap<string, string | undefined>

/**
 * Deletes the Secrets of the removed teams. This comes first, so that no password is minted while their members are
 * being locked.
 */
async function deleteRemovedTeams({ cluster, set }: Context, secrets: readonly AccountSecret[]) {
  const deletionProblems = new Map<string, string | undefined>()
  for (const secret of secrets.filter(isTeamSecret)) {
    const { team = '' } = secret
    if (!set.spec.teams?.some(({ name }) => name === team))
      deletionProblems.set(team, await tryDelete(cluster, secret))
  }
  return deletionProblems
}

/**
 * Searches the database for members whose password works although their Secret is gone or has another username. Nothing
 * else would revoke those passwords. Undefined if the search fails.
 */
async function findLost(
  { reread, set, scheduler }: Context,
  database: Database,
): Promise<readonly Person[] | undefined> {
  const open = await database.findOpenPeople(ownerOf(set))
  if (!open) return undefined
  // Two people's usernames can collide, and a renamed user keeps its ownership marker.
  const keyOf = ({ username, identity }: NonNullable<Person['user']>) =>
    JSON.stringify([username, identity.team, identity.person])
  const known = new Set(scheduler.all().map(({ user }) => user && keyOf(user)))
  const lost: Person[] = []
  // The members of a removed team are handled as stray users instead, because another cluster may have taken the team over.
  const removedTeams = listRemovedTeams(set)
  for (const user of open.filter(
    (each) => !known.has(keyOf(each)) && !removedTeams.includes(each.identity.team),
  )) {
    const person = personOfUser(set, user)
    // Another operator may have applied a first password that this one has not seen yet.
    if (!(await rereadPerson(reread, set, person))) lost.push(person)
  }
  return lost
}

function findResult(answer: Answer, team: string): TeamResult | Problem {
  if ('problem' in answer) return answer.problem
  const result = answer.teams?.get(team)
  if (!result) throw new Error(`the database has not answered for the team ${team}`)
  return result
}

/**
 * Returns the rows of `status.teams`, including unfinished removals, and creates an Event for each removal that has
 * finished.
 */
async function report(
  context: Context,
  teams: readonly ListedTeam[],
  answer: Answer,
  deletionProblems: DeletionProblems,
): Promise<readonly TeamStatus[]> {
  const { set, scheduler } = context
  const serverProblem = 'problem' in answer ? answer.problem.message : undefined
  const byTeam = Map.groupBy(scheduler.all(), ({ team }) => team)
  const rows = teams.map((team) =>
    statusOfListed(set, team, findResult(answer, team.spec.name), byTeam.get(team.spec.name) ?? []),
  )

  const reported = (set.status?.teams ?? []).map(({ name }) => name)
  const removed = new Set([...reported, ...deletionProblems.keys(), ...byTeam.keys()])
  for (const { spec } of teams) removed.delete(spec.name)
  for (const name of [...removed].sort()) {
    const members = byTeam.get(name) ?? []
    const problem = deletionProblems.get(name) ?? serverProblem
    const isGone = members.length === 0 && problem === undefined && scheduler.hasSearched()
    if (!isGone) rows.push(statusOfRemoved(set, name, members, problem))
    else if (reported.includes(name)) await announceRemoval(context, name)
  }
  return rows
}

async function announceRemoval(context: Context, name: string): Promise<void> {
  const { set, scheduler } = context
  const hasRemnants = scheduler.teamsWithRemnants.delete(name)
  const outcome = hasRemnants
    ? "Its people's Secrets are deleted, but see the warnings about some of their users."
    : 'Its people are locked, and their Secrets are deleted.'
  const note = `${teamCredential({ set: set.metadata.name, name })} has left the list. ${outcome}`
  await announce(context, set, { reason: 'TeamRemoved', note, isWarning: false })
}
