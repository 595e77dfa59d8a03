/** One pass over one AccountSet: read, write the Secrets, converge the database, delete what has left, and report. */
import { describeError, isConflict } from '../../controller/call-error.ts'
import type { AccountSet, UserStatus } from '../account-set.ts'
import type { Converged, Repair } from '../database.ts'
import { prepareQuestion, type ServerMemory, type Work } from './converge-options.ts'
import type { Keeper } from './database-cache.ts'
import { findOverlapping, isServed, type Known, type Served } from './desired-state.ts'
import type { Item } from './match.ts'
import { observe, type Seen, type Watched } from './observe.ts'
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
  statusOfRefused,
  statusOfServed,
} from './status.ts'
import { type Accounted, askAndAccount } from './strays.ts'
import { createRoster, type Roster } from './teams/scheduler.ts'
import { beginTeams, hasTeams, NO_TEAMS, type TeamWork } from './teams/teams.ts'

/** What a process remembers about an AccountSet between passes. Losing it costs only time. */
export interface Memory extends ServerMemory {
  readonly keeper: Keeper
  /** Passes in a row that have left something to try again. */
  retries: number
  /** Only while the AccountSet has teams. */
  roster?: Roster | undefined
  repairLog?: RepairLog | undefined
}

export interface Outcome {
  /** The AccountSet after the pass. Undefined if it is gone. */
  readonly set: AccountSet | undefined
  /** Names the passwords whose sessions a Login waits for. Empty if there are none. */
  readonly overlap: string
  /** How soon more of its people have their turn. */
  readonly peopleDelay?: number | undefined
}

/** After this many retries, the status shows even a conflict, or a failed call in an AccountSet that was ready. */
const QUIET_RETRIES = 5

/** Never rejects. */
export async function runPass(
  services: OperatorServices,
  watched: Watched,
  memory: Memory,
): Promise<Outcome> {
  try {
    const seen = await observe(services, watched, memory.keeper, memory.retries > 0)
    return seen ? await apply(services, seen, memory, watched) : { set: undefined, overlap: '' }
  } catch (error) {
    memory.retries += 1
    return { set: await reportFailure(services, watched.set, memory, error), overlap: '' }
  }
}

/** The phases run in this order: the Secrets, the database, what has left the list, and the status. */
async function apply(
  services: OperatorServices,
  seen: Seen,
  memory: Memory,
  { outdated, findNeighbor }: Watched,
): Promise<Outcome> {
  const teamWork = await beginTeamsIfAny(services, seen, memory)
  const { items, failures } = await writeSecrets(services.cluster, seen.set, seen.items)
  const served = items.filter(isServed)

  const repairLog = openRepairLog(memory.repairLog, seen.set)
  memory.repairLog = repairLog
  const work = { items, teamWork, memory, repairLog, outdated, findNeighbor }
  const { answer, strayUsers } = await convergeAndReport(services, seen, work)
  if ('problem' in answer) memory.sighting ??= { serverId: undefined, seenAt: services.now() }
  const { results = [], openUsers = [], otherUsers }: Partial<Converged> = 'problem' in answer ? {} : answer
  const statuses = statusOfServed(seen.set, served, answer)

  const teams = await teamWork.finish(answer)
  const set = await rememberLocked(services, seen.set, served, statuses, results)
  const users = await finishAccounts(services, set, items, statuses)
  if (otherUsers) memory.countedAt = services.now()
  const removed = nextRemovals(set, { items, teams, openUsers }, services.now())
  const repairs = listRepairs(set, repairLog, services.now())
  const found = {
    users,
    teams,
    strayUsers,
    removed,
    repairs,
    otherUsers: otherUsers ?? set.status?.otherUsers,
  }

  const rows = rowsOf(found)
  const failure = failures.find((error) => !isConflict(error) || memory.retries >= QUIET_RETRIES)
  const problem = findProblem(seen, answer, failure, rows)
  const written = await report(services, set, nextStatus(set, found, problem, services.now()))

  const mustRetry = problem || failures.length > 0 || rows.some(({ state }) => state === 'Pending')
  memory.retries = mustRetry ? memory.retries + 1 : 0
  // While the server cannot be used, the people wait for the next retry.
  const peopleDelay = 'problem' in answer ? undefined : memory.roster?.nextDelay(services.now())
  return { set: written, overlap: nameOverlap(findOverlapping(served, statuses)), peopleDelay }
}

async function beginTeamsIfAny(services: OperatorServices, seen: Seen, memory: Memory): Promise<TeamWork> {
  const needsRoster = hasTeams(seen.set) || seen.teamSecrets.length > 0
  memory.roster = needsRoster ? (memory.roster ?? createRoster(services.resyncMs)) : undefined
  return memory.roster ? beginTeams(services, seen, memory.roster) : NO_TEAMS
}

/** Converges the database, and reports the repairs even if a later call fails. */
async function convergeAndReport(
  services: OperatorServices,
  seen: Seen,
  work: Omit<Work, 'onRepair'>,
): Promise<Accounted> {
  const { set } = seen
  const writes: Repair[] = []
  const question = prepareQuestion(services, seen, { ...work, onRepair: (write) => void writes.push(write) })
  let accounted: Accounted | undefined
  try {
    accounted = await askAndAccount(services, set, question)
    return accounted
  } finally {
    const repairs = mergeWrites(writes)
    recordRepairs(set, work.repairLog, repairs, services.now())
    await reportRepairs(services, set, repairs, accounted?.causes)
  }
}

/** Returns the rows of `status.users`. A removed account has none once its Secret is gone. */
async function finishAccounts(
  services: OperatorServices,
  set: AccountSet,
  items: readonly Item[],
  statuses: Known,
): Promise<readonly UserStatus[]> {
  const users: UserStatus[] = []
  for (const item of items) {
    const status = item.is === 'refused' ? statusOfRefused(item) : statuses.get(item.credential)
    const user = status && item.is === 'removed' ? await finishRemoval(services, set, item, status) : status
    if (user) users.push(user)
  }
  return users
}

/** The most urgent problem of the AccountSet as a whole. `failure` is that of a write to a Secret. */
function findProblem(
  { server }: Seen,
  answer: Answer,
  failure: Error | undefined,
  rows: readonly Row[],
): Problem | undefined {
  if ('problem' in answer) return answer.problem
  if (failure) return toProblem(failure)
  // A user that is not applied now is more urgent than a revoke that would fail, or a CA that clients lack.
  if (rows.some(({ state }) => state !== 'Applied')) return undefined
  const unprepared = answer.cannotRevoke ?? answer.lacksDatabase
  if (unprepared) return { reason: 'NotPrepared', message: unprepared }
  const caProblem = server.clientCa?.problem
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
