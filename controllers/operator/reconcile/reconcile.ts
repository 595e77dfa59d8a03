/**
 * Reconciles one AccountSet: reads its state, writes the Secrets, converges the database (makes it match the desired
 * state), publishes new addresses, checks the Logins, deletes the Secrets of removed accounts, and writes the status.
 * `apply` lists the phases.
 */

import type {
  AccountSet,
  OtherUsers,
  Removals,
  TeamStatus,
  UserStatus,
} from '../../../src/k8s/crds/account-set.ts'
import type { Repair } from '../../databases/database.ts'
import type { Converged, FoundOtherUsers } from '../../databases/results.ts'
import { isConflict } from '../../k8s/call-error.ts'
import { noteAccess } from './access-notes.ts'
import { prepareConvergeRequest, type ServerMemory, type Work } from './converge-options.ts'
import type { DatabaseCache } from './database-cache.ts'
import {
  byCredential,
  findOverlapping,
  isAnyAwaited,
  isAwaited,
  isServed,
  type Served,
  type StatusByCredential,
} from './desired-state.ts'
import { type FailedNotes, noteLogins } from './login-notes.ts'
import type { Item } from './match.ts'
import { describeKeptAddress, findMovingAccounts, moveAccounts, rejectWrongServer } from './moves.ts'
import { type Observed, observe, type Watched } from './observe.ts'
import { followOrphans, hasNewlyDue, markOrphans, type Orphans, withoutUnawaitedSessions } from './orphans.ts'
import { type LastFull, nextLastFull, selectAccounts } from './partial.ts'
import { findProblem, findReportable, reportFailure } from './problems.ts'
import { finishAccounts, rememberLocked } from './removal.ts'
import { nextRemovals } from './removed-users.ts'
import { listRepairs, openRepairLog, type RepairLog, recordRepairs } from './repair-log.ts'
import { mergeWrites, reportRepairs } from './repairs.ts'
import { report } from './report.ts'
import { writeSecrets } from './secrets.ts'
import type { OperatorServices } from './services.ts'
import { type Answer, type Found, type KeptAddress, nextStatus, rowsOf, statusOfServed } from './status.ts'
import { type ConvergeOutcome, convergeAndLockStrays } from './strays.ts'
import { createScheduler, type Scheduler } from './teams/scheduler.ts'
import { withLostMembers } from './teams/status.ts'
import { beginTeams, hasTeams, NO_TEAMS, type TeamWork } from './teams/teams.ts'

/** What a process remembers about an AccountSet between reconciliations. Losing it can only delay a change. */
export interface Memory extends ServerMemory {
  readonly databaseCache: DatabaseCache
  /** How many reconciliations in a row have left something to retry. */
  retries: number
  /** Schedules the team members. Set only while the AccountSet has teams, or Secrets of a removed team remain. */
  scheduler?: Scheduler | undefined
  repairLog?: RepairLog | undefined
  failedNotes?: FailedNotes | undefined
  orphans?: Orphans | undefined
  lastFull?: LastFull | undefined
}

export interface Outcome {
  /** The AccountSet after the reconciliation. Undefined if it is gone. */
  readonly set: AccountSet | undefined
  /**
   * Identifies the overlap: the passwords whose sessions a Login waits for (see `findOverlapping`). Empty if there are
   * none.
   */
  readonly overlap: string
  /** The delay until the next batch of team members is due. */
  readonly peopleDelay?: number | undefined
  /** Whether the reconciliation has skipped the accounts that are unchanged. See `partial.ts`. */
  readonly isPartial?: boolean
  /** After a partial reconciliation: the delay until a full one is due. */
  readonly resyncDelay?: number | undefined
}

/** Runs one reconciliation. Never rejects: an error is reported, and increments `memory.retries`. */
export async function reconcileAccountSet(
  services: OperatorServices,
  watched: Watched,
  memory: Memory,
): Promise<Outcome> {
  try {
    const observed = await observe(services, watched, memory.databaseCache, memory.retries > 0)
    return observed ? await apply(services, observed, memory, watched) : { set: undefined, overlap: '' }
  } catch (error) {
    memory.retries += 1
    memory.lastFull = undefined
    // The operator may have missed a Login or a session. A conflict only means that it has read an older object.
    if (!isConflict(error)) memory.orphans = undefined
    return { set: await reportFailure(services, watched.set, memory.retries, error), overlap: '' }
  }
}

/** Runs the six phases in order. Each phase receives the results of the earlier ones. */
async function apply(
  services: OperatorServices,
  observed: Observed,
  memory: Memory,
  watched: Watched,
): Promise<Outcome> {
  const context = { services, observed, memory }
  const afterSecrets = await declareAccounts(context)
  const afterDatabase = await convergeDatabase(context, afterSecrets, watched)
  const afterMoves = await publishAddresses(context, afterDatabase)
  const afterLogins = await checkLogins(context, afterMoves, watched)
  const afterRemovals = await finishRemovals(context, afterLogins)
  return reportResults(context, afterRemovals)
}

interface Context {
  readonly services: OperatorServices
  readonly observed: Observed
  readonly memory: Memory
}

interface AfterSecrets {
  readonly teamWork: TeamWork
  readonly items: readonly Item[]
  /** The items that are passed to the database: those that have a Secret and are not rejected. */
  readonly served: readonly Served[]
  /** The failed writes to account Secrets. A team reports its own in its row. */
  readonly failures: readonly Error[]
}

/** Phase 1: writes the Secrets of the teams and accounts, deletes those of removed teams, and selects a batch of members. */
async function declareAccounts({ services, observed, memory }: Context): Promise<AfterSecrets> {
  const teamWork = await beginTeamsIfAny(services, observed, memory)
  const { set, clusterId } = observed
  const marked = markOrphans(observed.items, clusterId, byCredential(set.status?.users), memory.orphans)
  const { items, failures } = await writeSecrets(services.cluster, set, marked)
  return { teamWork, items, served: items.filter(isServed), failures }
}

interface AfterDatabase extends AfterSecrets, Pick<ConvergeOutcome, 'answer' | 'strayUsers'> {
  readonly repairLog: RepairLog
  readonly isPartial: boolean
  /** The usernames of all accounts and team members. Set only if a thorough search (`needsThoroughSearch`) has succeeded. */
  readonly searched: readonly string[] | undefined
}

/** Phase 2: applies the passwords, revocations and privileges, handles stray users, and reports the repairs. */
async function convergeDatabase(
  { services, observed, memory }: Context,
  previous: AfterSecrets,
  { outdated, revocationWaiting, findNeighbor }: Watched,
): Promise<AfterDatabase> {
  const { items, served, teamWork } = previous
  const repairLog = openRepairLog(memory.repairLog, observed.set)
  memory.repairLog = repairLog
  const isUrgent = teamWork.isAwaited || isAnyAwaited(observed.set, served)
  const selected = isUrgent ? selectAccounts(services, observed, served, memory.lastFull) : undefined
  const work = { items, selected, isUrgent, teamWork, memory, repairLog }
  const outcome = await convergeAndReport(services, observed, {
    ...work,
    outdated,
    revocationWaiting,
    findNeighbor,
  })
  const answer = rejectWrongServer(outcome.answer, [...findMovingAccounts(served), ...teamWork.findMoving()])
  // Record that no server was reached. Otherwise this AccountSet would stay `unknown` to the others (see `FindNeighbor`).
  if ('problem' in answer) memory.lastServer ??= { serverId: undefined, seenAt: services.now() }

  const searched = toConverged(answer)?.otherUsers && [
    ...items.map(({ username }) => username),
    ...teamWork.getUsernames(),
  ]
  return {
    ...previous,
    answer,
    strayUsers: outcome.strayUsers,
    repairLog,
    searched,
    isPartial: selected !== undefined,
  }
}

interface AfterMoves extends AfterDatabase {
  readonly statuses: StatusByCredential
  readonly teams: readonly TeamStatus[]
  readonly keptAddress: KeptAddress | undefined
}

/** Phase 3: writes a new address or CA to the Secrets once it is known to work. Also finishes the work for team members. */
async function publishAddresses(
  { services, observed, memory }: Context,
  previous: AfterDatabase,
): Promise<AfterMoves> {
  const { served, teamWork, answer } = previous
  const reported = statusOfServed(observed.set, served, answer)
  const { statuses, waiting } = await moveAccounts(services.cluster, served, reported, answer)
  const teams = (await teamWork.finish(answer)).map((row) => withLostMembers(row, memory.scheduler))
  const keptAddress = describeKeptAddress([...waiting, ...teamWork.findMoving()], answer)
  return { ...previous, statuses, teams, keptAddress }
}

/** Phase 4: notes the access levels and this cluster's Logins, and follows the Logins of removed accounts. A revocation never waits for it. */
async function checkLogins(
  { services, observed, memory }: Context,
  previous: AfterMoves,
  { revocationWaiting }: Watched,
): Promise<AfterMoves> {
  const { served, teamWork } = previous
  const lastStatus = byCredential(observed.set.status?.users)
  const hasJustBeenRevoked = (item: Served) =>
    isAwaited(item, lastStatus) &&
    (item.is === 'removed' || item.secret.password.is === 'revoked') &&
    previous.statuses.get(item.credential)?.state === 'Applied'
  const reportsRevocation = teamWork.isAwaited || served.some(hasJustBeenRevoked)
  const mustHurry = () => reportsRevocation || revocationWaiting?.aborted === true
  const work = { served, statuses: previous.statuses, clusterId: observed.clusterId, mustHurry }

  memory.orphans = await followOrphans(services, work, memory.orphans)
  const noted = await noteLogins(services, work, memory.failedNotes)
  memory.failedNotes = noted.failed
  const rows = { statuses: noted.statuses, teams: previous.teams }
  // Without an answer, the rows are those of an earlier spec.
  const { statuses, teams } =
    'problem' in previous.answer
      ? rows
      : await noteAccess(services.cluster, { ...work, ...rows, findTeamNote: teamWork.findNote })
  return { ...previous, teams, statuses: withoutUnawaitedSessions(served, statuses, lastStatus) }
}

interface AfterRemovals extends AfterMoves {
  /** The AccountSet, which is newer than the observed one if phase 5 has written the status. */
  readonly set: AccountSet
  readonly users: readonly UserStatus[]
  readonly removed: Removals | undefined
}

/** Phase 5: records the removed users that are locked, and deletes their Secrets. */
async function finishRemovals(
  { services, observed, memory }: Context,
  previous: AfterMoves,
): Promise<AfterRemovals> {
  const { items, served, statuses, teams, answer } = previous
  const { results = [], openUsers = [] } = toConverged(answer) ?? {}
  const set = await rememberLocked(services, observed.set, served, statuses, results)
  const users = await finishAccounts(services, set, items, statuses, memory.orphans)
  const removed = nextRemovals(set, { items, teams, openUsers }, services.now())
  return { ...previous, set, users, removed }
}

/** Phase 6: writes the status, and decides what the next reconciliation waits for. */
async function reportResults(context: Context, previous: AfterRemovals): Promise<Outcome> {
  const { services, observed, memory } = context
  const { set, answer, failures, searched, served, statuses } = previous
  const found = { ...collectFindings(previous, services.now()), ...observed.tlsStatus }
  const rows = rowsOf(found)
  const failure = findReportable(failures, memory.retries)
  const problem = findProblem(observed, answer, failure, rows)
  const written = await report(services, set, nextStatus(set, found, problem, services.now()))
  if (searched) memory.lastSearch = { at: services.now(), usernames: searched }

  const mustRetry =
    problem || found.keptAddress || failures.length > 0 || rows.some(({ state }) => state === 'Pending')
  memory.retries = mustRetry || hasNewlyDue(served, memory.orphans) ? memory.retries + 1 : 0
  // While the server cannot be used, the team members wait for the next retry.
  const peopleDelay = 'problem' in answer ? undefined : memory.scheduler?.nextDelay(services.now())
  const overlap = nameOverlap(findOverlapping(served, statuses))
  return { set: written, overlap, peopleDelay, ...scheduleFull(context, previous, written) }
}

/** Records whether the next reconciliation may be partial, and keeps partial ones from postponing the resync. */
function scheduleFull(
  { services, observed, memory }: Context,
  { answer, isPartial, repairLog }: AfterRemovals,
  written: AccountSet,
): Pick<Outcome, 'isPartial' | 'resyncDelay'> {
  const now = services.now()
  const seen = { serverId: memory.lastServer?.serverId, repairs: repairLog.total }
  // A partial reconciliation would not find `cannotRevoke` again for a user that it skips.
  const needsAll = memory.retries > 0 || toConverged(answer)?.cannotRevoke !== undefined
  memory.lastFull = needsAll
    ? undefined
    : nextLastFull(memory.lastFull, observed, { isPartial, written, seen, now })
  if (!isPartial || memory.retries > 0) return {}
  const dueAt = memory.lastFull ? memory.lastFull.at + services.resyncMs : now
  return { isPartial, resyncDelay: Math.max(dueAt - now, 0) }
}

/**
 * Collects the results for the status. `otherUsers`, `poolerAuth`, `replicas`, `adminIsSuperuser` and `cluster` keep
 * their last values if the server did not report them.
 */
function collectFindings(
  { set, answer, users, teams, strayUsers, keptAddress, removed, repairLog }: AfterRemovals,
  now: number,
): Found {
  const converged = toConverged(answer)
  return {
    users,
    teams,
    strayUsers,
    keptAddress,
    removed,
    adminUserId: converged?.adminUserId,
    lacksClientHost: converged?.lacksClientHost,
    repairs: listRepairs(set, repairLog, now),
    otherUsers: converged?.otherUsers ? withoutAbandoned(converged.otherUsers) : set.status?.otherUsers,
    poolerAuth: set.spec.server.poolerAuth && (converged ?? set.status)?.poolerAuth,
    replicas: (converged ?? set.status)?.replicas,
    adminIsSuperuser: converged?.adminIsSuperuser ?? set.status?.adminIsSuperuser,
    cluster: ('problem' in answer ? answer.problem : answer).cluster ?? set.status?.cluster,
  }
}

/** The status reports those as stray users. */
const withoutAbandoned = ({ abandoned: _abandoned, ...others }: FoundOtherUsers): OtherUsers => others

const toConverged = (answer: Answer): Converged | undefined => ('problem' in answer ? undefined : answer)

async function beginTeamsIfAny(
  services: OperatorServices,
  observed: Observed,
  memory: Memory,
): Promise<TeamWork> {
  if (!hasTeams(observed.set) && observed.teamSecrets.length === 0) {
    memory.scheduler = undefined
    return NO_TEAMS
  }
  memory.scheduler ??= createScheduler(services.resyncMs)
  return beginTeams(services, observed, memory.scheduler)
}

/** Converges the database, and reports the repairs even if a later call fails. */
async function convergeAndReport(
  services: OperatorServices,
  observed: Observed,
  work: Omit<Work, 'onRepair'>,
): Promise<ConvergeOutcome> {
  const { set } = observed
  const writes: Repair[] = []
  const request = prepareConvergeRequest(services, observed, {
    ...work,
    onRepair: (write) => void writes.push(write),
  })
  let outcome: ConvergeOutcome | undefined
  try {
    outcome = await convergeAndLockStrays(services, set, request)
    return outcome
  } finally {
    const repairs = mergeWrites(writes)
    recordRepairs(set, work.repairLog, repairs, services.now())
    await reportRepairs(services, set, repairs, outcome?.causes)
  }
}

const nameOverlap = (items: readonly Served[]): string =>
  items.map(({ credential, secret }) => `${credential}@${secret.version}`).join()
