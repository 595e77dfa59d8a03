/** The lock in the database that keeps two operators from changing one user at the same time. */
import type { Connection, MutexAnswer } from '../../../databases/connection.ts'
import { Rejection } from '../../../databases/errors.ts'
import type { Sweep } from './context.ts'
import { waitUntil } from './waits.ts'

/**
 * How long the holder of a mutex may be idle before it is presumed to have lost its connection. An operator that is
 * working on a user always pauses for less than this.
 */
export const ABANDONED_SECONDS = 15

/** A user's mutex, as the work on that user sees it. */
export interface Mutex {
  /**
   * False if the mutex could not be taken, because someone else holds it or the server has no named locks. Another operator
   * may then change the user at the same time.
   */
  readonly isHeld: boolean
  /** Releases the mutex, runs `work`, and takes the mutex again. Another operator may have changed the user by then. */
  readonly without: <T>(work: () => Promise<T>) => Promise<T>
}

type Work<T> = (mutex: Mutex) => Promise<T>

/**
 * Runs `work` under the user's mutex. Waits for another operator, terminates an abandoned holder, and throws a `Rejection`
 * on timeout. If the holder is not the admin user, `work` runs without the mutex. No operator has it then, and any session
 * could otherwise take the named lock to delay its own revocation.
 */
export async function withMutex<T>(sweep: Sweep, username: string, work: Work<T>): Promise<T> {
  // A name in `server.replicas` may lead to the primary's pooler, which only a connection to it can reveal.
  if (sweep.primary.locksReserveConnection) await sweep.replicas()
  return runAndRelease(sweep.primary, username, () => waitForMutex(sweep, username), work)
}

/** Runs `work` immediately: under the user's mutex if that is free, and otherwise without it. */
export const withMutexIfFree = <T>(connection: Connection, username: string, work: Work<T>): Promise<T> =>
  runAndRelease(connection, username, () => connection.tryMutex(username), work)

async function waitForMutex(sweep: Sweep, username: string): Promise<MutexAnswer> {
  const connection = sweep.primary
  let answer: MutexAnswer = { is: 'held' }
  const isFree = await waitUntil(async () => {
    answer = await connection.tryMutex(username)
    if (answer.is !== 'held') return true
    // `held` means that another connection of the admin user has the mutex. `by` is that connection, if it is known.
    if (answer.by && answer.by.silentSeconds >= ABANDONED_SECONDS) {
      // `terminateSessions` needs this check, which finds out how to terminate a session.
      await sweep.checkAdminUser()
      // This is safe even if the holder is still running, because it writes only on the connection that has the lock.
      await connection.terminateSessions([answer.by.id])
    }
    return false
  })
  if (!isFree)
    throw new Rejection('Pending', 'Another operator is changing this user. This one will try again.')
  return answer
}

async function runAndRelease<T>(
  connection: Connection,
  username: string,
  tryToTake: () => Promise<MutexAnswer>,
  work: Work<T>,
): Promise<T> {
  const mutex = { isHeld: false, without }
  async function take(): Promise<void> {
    mutex.isHeld = (await tryToTake()).is === 'taken'
  }
  async function release(): Promise<void> {
    if (!mutex.isHeld) return
    mutex.isHeld = false
    await connection.releaseMutex(username)
  }
  async function without<Result>(aside: () => Promise<Result>): Promise<Result> {
    await release()
    const result = await aside()
    await take()
    return result
  }

  await take()
  // After any other error the connection is closed, which releases the lock.
  const result = await work(mutex).catch(async (error: unknown) => {
    if (error instanceof Rejection) await release()
    throw error
  })
  await release()
  return result
}
