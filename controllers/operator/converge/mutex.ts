/** The lock in the database that keeps two operators from changing one user at the same time. */
import type { Connection, MutexAnswer } from '../../databases/connection.ts'
import { Rejection } from '../../databases/errors.ts'
import type { FoundUser } from '../../databases/found-user.ts'
import type { Sweep } from './context.ts'
import { findUser, sendAhead } from './together.ts'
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
  /** The user, as read right after the last attempt to take the mutex. Undefined if it does not exist. */
  readonly found: Promise<FoundUser | undefined>
  /** Releases the mutex, runs `work`, and takes the mutex again. Another operator may have changed the user by then. */
  readonly without: <T>(work: () => Promise<T>) => Promise<T>
}

type Work<T> = (mutex: Mutex) => Promise<T>

interface Attempt extends Pick<Mutex, 'found'> {
  readonly answer: MutexAnswer
}

/** Tries to take the mutex, and then reads the user in the same round trip. */
async function attempt(connection: Connection, username: string): Promise<Attempt> {
  const answering = connection.tryMutex(username)
  const found = findUser(connection, username)
  sendAhead(found)
  return { answer: await answering, found }
}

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
  runAndRelease(connection, username, () => attempt(connection, username), work)

async function waitForMutex(sweep: Sweep, username: string): Promise<Attempt> {
  const connection = sweep.primary
  let last: Attempt | undefined
  const isFree = await waitUntil(async () => {
    last = await attempt(connection, username)
    const { answer } = last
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
  if (!isFree || last === undefined)
    throw new Rejection('Pending', 'Another operator is changing this user. This one will try again.')
  return last
}

async function runAndRelease<T>(
  connection: Connection,
  username: string,
  tryToTake: () => Promise<Attempt>,
  work: Work<T>,
): Promise<T> {
  async function take(): Promise<Omit<Mutex, 'without'>> {
    const { answer, found } = await tryToTake()
    return { isHeld: answer.is === 'taken', found }
  }
  function release(): void {
    // If the release fails, the lease closes the connection when it ends.
    if (mutex.isHeld) sendAhead(connection.releaseMutex(username))
    mutex.isHeld = false
  }
  async function without<Result>(aside: () => Promise<Result>): Promise<Result> {
    release()
    const result = await aside()
    Object.assign(mutex, await take())
    return result
  }

  const mutex = { ...(await take()), without }
  // After any other error the connection is closed, which releases the lock.
  const result = await work(mutex).catch((error: unknown) => {
    if (error instanceof Rejection) release()
    throw error
  })
  release()
  return result
}
