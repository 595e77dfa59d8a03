/**
 * Runs *preparations* in the background. A preparation creates the application's database and sets up its access levels.
 * The database's owner can make that work fail or hang, so a reconciliation waits for it only briefly (`waitMs`), and a
 * revocation never does.
 */

import { describeCrash } from '../../../src/core/error-code.ts'
import { isFresh, timeLimit, whenAborted } from '../../../src/core/time-limit.ts'
import { backOff } from '../../core/back-off.ts'
import {
  type AccessCalls,
  DatabaseFailure,
  type DesiredAccess,
  type FoundAccess,
  Interrupted,
  type LevelReports,
} from '../../databases/access.ts'
import type { ReconcileOptions, Repair } from '../../databases/database.ts'
import { Blocked, Outage, Rejection, WrongPassword } from '../../databases/errors.ts'
import { WRONG_PASSWORD_PAUSE_MS } from '../../databases/passwords.ts'

/** How long a successful preparation stays valid if nothing changes. */
export const RECHECK_INTERVAL_MS = 10 * 60_000

/** The pause after a preparation has been `Interrupted` twice in a row. Once may be a restart of the server. */
const INTERRUPTED_PAUSE_MS = { first: 30_000, longest: RECHECK_INTERVAL_MS }

export interface Timing {
  readonly now: () => number
  /** How long after a preparation starts a reconciliation may wait for it, so that the status can include its result. */
  readonly waitMs: number
}

const TIMING: Timing = { now: () => performance.now(), waitMs: 2000 }

/** The input of a preparation: what the AccountSet needs in the database, and what the sweep has found there. */
export interface Task {
  readonly server: AccessCalls
  readonly desiredAccess: DesiredAccess
  readonly found: FoundAccess
}

/** The result of a preparation. */
export interface Report {
  readonly desiredAccess: DesiredAccess
  readonly levels: LevelReports
  /** Why the preparation stopped early. */
  readonly problem?: Pick<Rejection, 'state' | 'message'> | undefined
  /** The error behind `problem`. Never log or show this: an unknown error could quote a secret. */
  readonly cause?: unknown
}

/** Manages the preparations of one AccountSet. It runs at most one at a time, and keeps the last report. */
export function createPreparation({ now, waitMs }: Timing = TIMING) {
  const closing = new AbortController()
  let started: { readonly cause: string; readonly at: number } | undefined
  let running: Promise<void> | undefined
  let report: Report | undefined
  let interruptions = 0
  /** The earliest time at which a failed preparation is repeated, unless its input changes. */
  let retryAt = Number.NEGATIVE_INFINITY
  /** The repairs that no reconciliation has reported yet. */
  const repairs: Repair[] = []

  /**
   * Starts a preparation if one is needed, unless one is running, the last result is still valid, or a retry is not due yet.
   * `inTurn` delays the work until the server's limit allows another connection.
   */
  function startIfDue(
    { server, desiredAccess, found }: Task,
    { generation }: ReconcileOptions,
    inTurn: (work: () => Promise<Report>) => Promise<Report>,
  ): void {
    // `hasSeenDatabase` means that the database has existed, in which case the operator never creates it again. Only
    // PostgreSQL has level roles.
    const needsDatabase = desiredAccess.createsDatabase && !found.hasSeenDatabase
    const needsRoles = server.hasLevelRoles && desiredAccess.levels.length > 0
    if (running !== undefined) return
    if (!needsDatabase && !needsRoles) {
      report = undefined
      return
    }
    const cause = JSON.stringify([generation, desiredAccess, found])
    const isCurrent = started?.cause === cause && isFresh(started.at, RECHECK_INTERVAL_MS, now())
    if (isCurrent && !needsDatabase && !hasFailed(report)) return
    if (started?.cause === cause && now() < retryAt) return

    started = { cause, at: now() }
    const onRepair = (repair: Repair) => void repairs.push(repair)
    running = inTurn(() => run(server, desiredAccess, closing.signal, onRepair)).then((result) => {
      interruptions = result.cause instanceof Interrupted ? interruptions + 1 : 0
      retryAt = now() + pauseAfter(result, interruptions)
      report = result
      running = undefined
    })
  }

  /** Waits briefly for the running preparation. Resolves to true if it has finished in time. */
  async function wait({ stopWaiting }: ReconcileOptions): Promise<boolean> {
    const left = (started?.at ?? 0) + waitMs - now()
    if (running === undefined || stopWaiting?.aborted || left <= 0) return false
    const limit = timeLimit(left, stopWaiting)
    await Promise.race([running, whenAborted(limit.signal).catch(() => undefined)])
    limit.clear()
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

/**
 * Whether the preparation failed or left work unfinished. Each reconciliation then retries, because somebody may be
 * applying the suggested fix.
 */
const hasFailed = (report: Report | undefined): boolean =>
  report?.problem !== undefined ||
  Object.values(report?.levels ?? {}).some((level) => level.failure || level.isUnfinished)

/** How long to wait before a retry that could do harm, by crashing the server again or by getting the operator banned. */
function pauseAfter({ cause }: Report, interruptions: number): number {
  if (cause instanceof WrongPassword) return WRONG_PASSWORD_PAUSE_MS
  return interruptions > 1 ? backOff(INTERRUPTED_PAUSE_MS, interruptions - 1) : 0
}

/** Runs one preparation. Never rejects: an error becomes the report's `problem`. */
async function run(
  server: AccessCalls,
  desiredAccess: DesiredAccess,
  signal: AbortSignal,
  onRepair: (repair: Repair) => void,
): Promise<Report> {
  try {
    signal.throwIfAborted()
    return { desiredAccess, levels: await server.prepare(desiredAccess, signal, onRepair) }
  } catch (error) {
    const { database, cause } = error instanceof DatabaseFailure ? error : { ...desiredAccess, cause: error }
    const { state, message } = toProblem(cause)
    const what = `The operator cannot prepare the database ${JSON.stringify(database)}.`
    return { desiredAccess, levels: {}, problem: { state, message: `${what} ${message}` }, cause }
  }
}

function toProblem(error: unknown): NonNullable<Report['problem']> {
  if (error instanceof Blocked)
    return { state: 'Pending', message: 'Another transaction is in the way. The operator will try again.' }
  if (error instanceof Interrupted) {
    const pause =
      'The operator pauses for up to ten minutes between attempts, or until the AccountSet changes.'
    return { state: 'Pending', message: `${error.message} ${pause}` }
  }
  if (error instanceof Rejection) return error
  if (error instanceof Outage) return { state: 'Pending', message: error.message }
  // The message of an unknown error could quote a secret.
  return {
    state: 'Failed',
    message: `It failed with ${describeCrash(error).error}. Please report this as a bug.`,
  }
}
