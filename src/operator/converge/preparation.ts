/**
 * Runs the work within the application's database beside the passes. The database's owner can make that work fail or
 * hang, so no pass depends on it, and a revoke never waits for it.
 */
import { describeCrash } from '../../core/error-code.ts'
import { isFresh, timeLimit, whenAborted } from '../../core/time-limit.ts'
import type { Occasion, Repair } from '../database.ts'
import {
  type AccessCalls,
  DatabaseFailure,
  type FoundAccess,
  type LevelReports,
  type Wish,
} from '../servers/access.ts'
import { Blocked, Outage, Refusal } from '../servers/errors.ts'

export const LOOK_AGAIN_MS = 10 * 60_000

export interface Timing {
  readonly now: () => number
  /** How long after its start a pass may wait for a preparation, so that the status can have its result. */
  readonly waitMs: number
}

const TIMING: Timing = { now: () => performance.now(), waitMs: 2000 }

/** What a sweep has asked of the database, and what it has found. */
export interface Task {
  readonly server: AccessCalls
  readonly wish: Wish
  readonly found: FoundAccess
}

/** How a preparation has ended. */
export interface Report {
  readonly wish: Wish
  readonly levels: LevelReports
  /** Why it has stopped early. */
  readonly problem?: Pick<Refusal, 'state' | 'message'> | undefined
}

export function createPreparation({ now, waitMs }: Timing = TIMING) {
  const closing = new AbortController()
  let started: { readonly cause: string; readonly at: number } | undefined
  let running: Promise<void> | undefined
  let report: Report | undefined
  /** Those that no pass has reported yet. */
  const repairs: Repair[] = []

  function startIfDue({ server, wish, found }: Task, { generation }: Occasion): void {
    const needsDatabase = wish.createsDatabase && !found.hasSeenDatabase
    const needsRoles = server.hasLevelRoles && wish.levels.length > 0
    if (running !== undefined) return
    if (!needsDatabase && !needsRoles) {
      report = undefined
      return
    }
    const cause = JSON.stringify([generation, wish, found])
    const isCurrent = started?.cause === cause && isFresh(started.at, LOOK_AGAIN_MS, now())
    if (isCurrent && !needsDatabase && !hasFailed(report)) return

    started = { cause, at: now() }
    running = run(server, wish, closing.signal, (repair) => void repairs.push(repair)).then((ended) => {
      report = ended
      running = undefined
    })
  }

  /** Resolves to true if a preparation has ended in time. */
  async function wait({ hurry }: Occasion): Promise<boolean> {
    const left = (started?.at ?? 0) + waitMs - now()
    if (running === undefined || hurry?.aborted || left <= 0) return false
    const limit = timeLimit(left, hurry)
    await Promise.race([running, whenAborted(limit.signal).catch(() => undefined)])
    limit.end()
    return running === undefined
  }

  return {
    startIfDue,
    wait,
    report: () => report,
    takeRepairs: () => repairs.splice(0),
    close: () => closing.abort(),
  }
}

/** Somebody may be following the advice, so each pass tries again. */
const hasFailed = (report: Report | undefined): boolean =>
  report?.problem !== undefined ||
  Object.values(report?.levels ?? {}).some((level) => level.failure || level.isUnfinished)

/** Never rejects. */
async function run(
  server: AccessCalls,
  wish: Wish,
  signal: AbortSignal,
  onRepair: (repair: Repair) => void,
): Promise<Report> {
  try {
    return { wish, levels: await server.prepare(wish, signal, onRepair) }
  } catch (error) {
    const { database, cause } = error instanceof DatabaseFailure ? error : { ...wish, cause: error }
    const { state, message } = toProblem(cause)
    const what = `The operator cannot prepare the database ${JSON.stringify(database)}.`
    return { wish, levels: {}, problem: { state, message: `${what} ${message}` } }
  }
}

function toProblem(error: unknown): NonNullable<Report['problem']> {
  if (error instanceof Blocked)
    return { state: 'Pending', message: 'Another transaction is in the way. The operator will try again.' }
  if (error instanceof Refusal) return error
  if (error instanceof Outage) return { state: 'Pending', message: error.message }
  // The message of an unknown error could quote a secret.
  return {
    state: 'Failed',
    message: `It failed with ${describeCrash(error).error}. Please report this as a bug.`,
  }
}
