/** Reconciles one AccountSet: read, write the Secrets, converge the database, delete what was removed, and report. */

import type { Repair } from '../../../databases/database.ts'
import { describeError, isConflict } from '../../../k8s/client/call-error.ts'
import type { AccountSet, UserStatus } from '../../../k8s/crds/account-set.ts'
import { prepareConvergeRequest, type ServerMemory, type Work } from './converge-options.ts'
import type { DatabaseCache } from './database-cache.ts'
import { findOverlapping, isServed, type Served, type StatusByCredential } from './desired-state.ts'
import type { Item } from './match.ts'
import { describeKeptAddress, findMovingAccounts, moveAccounts, rejectWrongServer } from './moves.ts'
import { type Observed, observe, type Watched } from './observe.ts'
import { finishRemoval, rememberLocked } from './removal.ts'
import { nextRemovals } from './removed-users.ts'
import { listRepairs, openRepairLog, type RepairLog, recordRepairs } from './repair-log.ts'
import { mergeWrites, reportRepairs } from './repairs.ts'
import { report } from './report.ts'
import { writeSecrets } from './secrets.ts'
import type { OperatorServices } from './services.ts'
import {
  type Answer,
  nextStatus,
  type Problem,
  type Row,
  rowsOf,
  statusOfRejected,
  statusOfServed,
} from './status.ts'
import { type ConvergeOutcome, convergeAndLockStrays } from './strays.ts'
import { createScheduler, type Scheduler } from './teams/scheduler.ts'
import { beginTeams, hasTeams, NO_TEAMS, type TeamWork } from './teams/teams.ts'

/** What a process remembers about an AccountSet between reconciliations. Losing it costs only time. */
export interface Memory extends ServerMemory {
  readonly databaseCache: DatabaseCache
  /** How many reconciliations in a row have left something to retry. */
  retries: number
  /** Only while the AccountSet has teams. */
  scheduler?: Scheduler | undefined
  repairLog?: RepairLog | undefined
}

export interface Outcome {
  /** The AccountSet after the reconciliation. Undefined if it is gone. */
  readonly set: AccountSet | undefined
  /** Names the passwords whose sessions a Login waits for. Empty if there are none. */
  readonly overlap: string
  /** The delay until the next batch of team members is due. */
  readonly peopleDelay?: number | undefined
}

/** After this many retries, the status shows even a conflict, or a failed call in an AccountSet that was ready. */
const QUIET_RETRIES = 5

/** Never rejects. */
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
    return { set: await reportFailure(services, watched.set, memory, error), overlap: '' }
  }
}

/** The phases run in this order: the Secrets, the database, new addresses, the removals, and the status. */
async function apply(
  services: OperatorServices,
  observed: Observed,
  memory: Memory,
  { outdated, findNeighbor }: Watched,
): Promise<Outcome> {
  const teamWork = await beginTeamsIfAny(services, observed, memory)
  const { items, failures } = await writeSecrets(services.cluster, observed.set, observed.items)
  const served = items.filter(isServed)

  const repairLog = openRepairLog(memory.repairLog, observed.set)
  memory.repairLog = repairLog
  const work = { items, teamWork, memory, repairLog, outdated, findNeighbor }
  const outcome = await convergeAndReport(services, observed, work)
  const answer = rejectWrongServer(outcome.answer, [...findMovingAccounts(served), ...teamWork.findMoving()])
  const converged = 'problem' in answer ? undefined : answer
  if (!converged) memory.lastServer ??= { serverId: undefined, seenAt: services.now() }
  const results = converged?.results ?? []
  const openUsers = converged?.openUsers ?? []
  const reported = statusOfServed(observed.set, served, answer)
  const { statuses, waiting } = await moveAccounts(services.cluster, served, reported, answer)

  const searched = converged?.otherUsers && [
    ...items.map(({ username }) => username),
    ...teamWork.getUsernames(),
  ]
  const teams = await teamWork.finish(answer)
  const set = await rememberLocked(services, observed.set, served, statuses, results)
  const users = await finishAccounts(services, set, items, statuses)
  const removed = nextRemovals(set, { items, teams, openUsers }, services.now())
  const repairs = listRepairs(set, repairLog, services.now())
  const found = {
    users,
    teams,
    strayUsers: outcome.strayUsers,
    keptAddress: describeKeptAddress([...waiting, ...teamWork.findMoving()], answer),
    removed,
    repairs,
    otherUsers: converged?.otherUsers ?? set.status?.otherUsers,
    poolerAuth: set.spec.server.poolerAuth && (converged ?? set.status)?.poolerAuth,
  }

  const rows = rowsOf(found)
  const failure = failures.find((error) => !isConflict(error) || memory.retries >= QUIET_RETRIES)
  const problem = findProblem(observed, answer, failure, rows)
  const written = await report(services, set, nextStatus(set, found, problem, services.now()))
  if (searched) memory.lastSearch = { at: services.now(), usernames: searched }

  const mustRetry =
    problem || found.keptAddress || failures.length > 0 || rows.some(({ state }) => state === 'Pending')
  memory.retries = mustRetry ? memory.retries + 1 : 0
  // While the server cannot be used, the people wait for the next retry.
  const peopleDelay = converged ? memory.scheduler?.nextDelay(services.now()) : undefined
  return { set: written, overlap: nameOverlap(findOverlapping(served, statuses)), peopleDelay }
}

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

/** Returns the rows of `status.users`. A removed account has none once its Secret is gone. */
async function finishAccounts(
  services: OperatorServices,
  set: AccountSet,
  items: readonly Item[],
  statuses: StatusByCredential,
): Promise<readonly UserStatus[]> {
  const users: UserStatus[] = []
  for (const item of items) {
    const status = item.is === 'rejected' ? statusOfRejected(item) : statuses.get(item.credential)
    const user = status && item.is === 'removed' ? await finishRemoval(services, set, item, status) : status
    if (user) users.push(user)
  }
  return users
}

/** The most urgent problem of the AccountSet as a whole. `failure` is that of a write to a Secret. */
function findProblem(
  { server }: Observed,
  answer: Answer,
  failure: Error | undefined,
  rows: readonly Row[],
): Problem | undefined {
  if ('problem' in answer) return answer.problem
  if (failure) return toProblem(failure)
  // A user that is not applied now is more urgent than a revocation that would fail, or a CA that clients lack.
  if (rows.some(({ state }) => state !== 'Applied')) return undefined
  const unprepared = answer.cannotRevoke ?? answer.lacksDatabase ?? answer.poolerAuth?.message
  if (unprepared) return { reason: 'NotPrepared', message: unprepared }
  const caProblem = server.clientCa?.problem ?? server.tunnelEnd?.ca.problem
  return caProblem ? { reason: 'AdminSecretUnusable', message: caProblem } : undefined
}

const nameOverlap = (items: readonly Served[]): string =>
  items.map(({ credential, secret }) => `${credential}@${secret.version}`).join()

const toProblem = (error: unknown): Problem => ({ reason: 'CallFailed', message: describeError(error) })

/** A single failure of the API server is not worth a change of the status. */
async function reportFailure(
  services: OperatorServices,
  set: AccountSet,
  { retries }: Memory,
  error: unknown,
): Promise<AccountSet> {
  const problem = toProblem(error)
  const accountSet = `${set.metadata.namespace}/${set.metadata.name}`
  services.log(isConflict(error) ? 'debug' : 'warn', 'pass_failed', { accountSet, error: problem.message })
  if (retries < QUIET_RETRIES || isConflict(error)) return set
  const users = (set.status?.users ?? []).map(({ sessions: _sessions, ...user }) => user)
  const status = nextStatus(set, { ...set.status, users }, problem, services.now())
  return report(services, set, status).catch(() => set)
}
