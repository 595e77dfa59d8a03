/**
 * Decides when the operator may log in to a database server. A server can take seconds to reject a password. Credentials
 * that have not worked therefore get a few separate connections, and never those that working credentials need.
 */

import { backOff } from '../../core/back-off.ts'
import type { AdminClient } from '../../databases/connection.ts'
import type { Endpoint } from '../../databases/endpoint.ts'
import { isTimeout, WrongPassword } from '../../databases/errors.ts'
import { isRejectedLogin, WRONG_PASSWORD_PAUSE_MS } from '../../databases/passwords.ts'
import type { SharedHost } from './hosts.ts'

/** How many logins with untried or failing credentials may run at once on one server. */
const MAX_UNPROVEN_LOGINS = 2
const LONGEST_PAUSE_MS = 10_000
/** The pauses after a wrong password, for an AccountSet that has nothing pending. */
const QUIET_PAUSE_MS = { first: WRONG_PASSWORD_PAUSE_MS, longest: 10 * 60_000 }
/** How long an unused history is kept. Each new admin token adds one, and credentials in use log in far more often. */
const KEEP_HISTORY_MS = 60 * 60_000

/** The credentials and the host with which to open a client. */
export interface LoginRequest {
  /** Logins with the same key run one at a time, and share their outcome. */
  readonly key: string
  /** A digest of the login settings and the password. See `createIdentities`. */
  readonly identity: string
  readonly username: string
  readonly host: SharedHost
  /** Whether the AccountSet's status already reports that the server rejects these credentials, as after a restart. */
  readonly wasRejected: boolean
  readonly connect: () => Promise<AdminClient>
}

/**
 * What is known about a login. It is `proven` after a success, and `failing` after a rejection or a timeout. Any other
 * error, such as a full server or a refused TCP connection, does not change the standing.
 */
type Standing = 'untried' | 'proven' | 'failing'

interface History {
  readonly standing: Standing
  readonly failures: number
  readonly error?: unknown
  readonly failedAt?: number
  /** The earliest time for the next attempt. */
  readonly notBefore: number
}

/** The time until the next attempt. Unless the password is wrong, it is a back-off that starts at the rejection's duration. */
function pauseAfter(error: unknown, failures: number, tookMs: number): number {
  if (isTimeout(error)) return 0
  if (error instanceof WrongPassword) return WRONG_PASSWORD_PAUSE_MS
  return backOff({ first: Math.max(tookMs, 1), longest: LONGEST_PAUSE_MS }, failures)
}

export class Logins {
  readonly #histories = new Map<string, History>()
  readonly #running = new Map<string, LoginRequest>()

  historyOf({ key, wasRejected }: Pick<LoginRequest, 'key' | 'wasRejected'>): History {
    const standing = wasRejected ? 'failing' : 'untried'
    return this.#histories.get(key) ?? { standing, failures: 0, notBefore: 0 }
  }

  /** Whether a wrong password should not be retried yet. `isQuietSince` is described in `Endpoint`. */
  isBackingOff(login: LoginRequest, isQuietSince: Endpoint['isQuietSince']): boolean {
    const { error, failures, failedAt = 0 } = this.historyOf(login)
    if (!(error instanceof WrongPassword)) return false
    return (
      isQuietSince?.(failedAt) === true && performance.now() < failedAt + backOff(QUIET_PAUSE_MS, failures)
    )
  }

  isRunning({ key }: LoginRequest): boolean {
    return this.#running.has(key)
  }

  /**
   * Whether the login may start now. `freePlaces` is how many more clients the work that needs this login may use. Only
   * proven logins use those places up. An untried login needs one to be free, and a failing login is retried regardless.
   */
  mayStart(login: LoginRequest, freePlaces: number): boolean {
    const { standing, notBefore } = this.historyOf(login)
    if (this.isRunning(login) || performance.now() < notBefore) return false

    const running = [...this.#running.values()].filter(({ host }) => host.server === login.host.server)
    const unproven = running.filter((each) => this.historyOf(each).standing !== 'proven')
    if (standing === 'proven') return running.length - unproven.length < freePlaces

    const hasRival = unproven.some((each) => this.#groupOf(each) === this.#groupOf(login))
    return unproven.length < MAX_UNPROVEN_LOGINS && !hasRival && (standing === 'failing' || freePlaces > 0)
  }

  /**
   * Groups the unproven logins. Each group may run one at a time, so that neither known failures nor the outdated passwords
   * of one user take all of `MAX_UNPROVEN_LOGINS`.
   */
  #groupOf(login: LoginRequest): string {
    return this.historyOf(login).standing === 'failing' ? 'failing' : `untried ${login.username}`
  }

  /** Runs an attempt with these credentials, and records its outcome. */
  async run(login: LoginRequest, attempt: () => Promise<void>): Promise<void> {
    const startedAt = performance.now()
    this.#running.set(login.key, login)
    try {
      await attempt()
      this.#record(login, { standing: 'proven', failures: 0, notBefore: performance.now() })
    } catch (error) {
      if (isRejectedLogin(error) || isTimeout(error)) this.#recordFailure(login, error, startedAt)
      throw error
    } finally {
      this.#running.delete(login.key)
    }
  }

  #recordFailure(login: LoginRequest, error: unknown, startedAt: number): void {
    const [now, failures] = [performance.now(), this.historyOf(login).failures + 1]
    const pauseMs = pauseAfter(error, failures, now - startedAt)
    this.#record(login, { standing: 'failing', failures, error, failedAt: now, notBefore: now + pauseMs })
  }

  #record({ key }: LoginRequest, history: History): void {
    for (const [other, { notBefore }] of this.#histories)
      if (history.notBefore - notBefore > KEEP_HISTORY_MS) this.#histories.delete(other)
    this.#histories.set(key, history)
  }
}
