/**
 * Assigns the pool's clients to waiting work, with separate limits for each server. Work waits for a client only here,
 * whether that client is in use, has yet to log in, or would exceed the limit. A *host* is an address that AccountSets
 * connect to. Several hosts can lead to one *server*, and then share its limits (`hosts.ts`).
 */
import { isTimeout } from '../../databases/errors.ts'
import type { Clients, Filter, PooledClient } from './clients.ts'
import type { SharedHost } from './hosts.ts'
import { Line, type Priority, priorityOf, RANK, rankOf, type Ticket } from './line.ts'
import type { LoginRequest, Logins } from './logins.ts'

/**
 * Work of each priority may start while fewer than this many clients of its server are in use. Each client in use takes one
 * *place*. Higher priorities have more places, so that work that hangs cannot block them.
 */
const PLACES: Readonly<Record<Priority, number>> = { routine: 4, change: 5, unlock: 5, lock: 6 }

/** Work that has waited this long may preempt less urgent work that has held its client for at least as long. */
const PREEMPT_MS = 250

/** How often the queue looks for inherited priorities, pauses that have ended, and work to preempt. */
const TICK_MS = 50

export interface Request {
  readonly ticket: Ticket
  readonly host: SharedHost
  readonly accepts: Filter
  /** Called while the request has a long wait, so that its reconciliation can release its slot in the work queue. */
  readonly onQueued: (() => void) | undefined
  /** How to open an acceptable client if none is idle. */
  readonly login?: LoginRequest
  /**
   * Without a `login`: the error to throw once no acceptable client is open, and no other request is waiting to log in with
   * one of the `identities`.
   */
  readonly orElse?: { readonly error: unknown; readonly identities: readonly string[] }
}

interface Waiter extends Request {
  readonly since: number
  readonly resolve: (turn: Turn) => void
  readonly reject: (error: unknown) => void
}

/** The exclusive use of a client. */
export interface Turn {
  readonly pooled: PooledClient
  readonly host: SharedHost
  readonly since: number
  ticket: Ticket
  /** Aborted with a `Preempted` error when the work must return the client after its current call. */
  readonly preemption: AbortController
  /** The client seems to be lost, so its place is free for a replacement. */
  isSilent?: boolean
}

/** Thrown when the pool has taken the client back. The work starts again with `ticket`. */
export class Preempted extends Error {
  readonly ticket: Ticket
  constructor(ticket: Ticket) {
    super('more urgent work needs the connection')
    this.ticket = ticket
  }
}

export class Queue {
  readonly #clients: Clients
  readonly #logins: Logins
  readonly #waiting = new Line<Waiter>()
  readonly #turns = new Set<Turn>()
  #isDispatchDue = false
  #tick: NodeJS.Timeout | undefined

  constructor(clients: Clients, logins: Logins) {
    this.#clients = clients
    this.#logins = logins
  }

  /** Waits for a client. Rejects if its login fails, even if other work has started it, or if no client can be expected. */
  request(request: Request): Promise<Turn> {
    return new Promise((resolve, reject) => {
      this.#waiting.add({ ...request, since: performance.now(), resolve, reject })
      this.dispatchSoon()
    })
  }

  /**
   * Lowers the priority of a turn from `lock` to `priority`. Preempts the turn if it holds a place that is reserved for
   * locks, or a client that more urgent work could use.
   */
  finishLocking(turn: Turn, priority: Priority): void {
    if (turn.ticket.priority !== 'lock') return
    turn.ticket = { ...turn.ticket, priority }
    const isNeeded =
      this.#countTurns(turn.host) > PLACES[priority] ||
      this.#waiting
        .list()
        .some(({ ticket, accepts }) => rankOf(ticket) < RANK[priority] && accepts(turn.pooled))
    if (isNeeded) turn.preemption.abort(new Preempted(turn.ticket))
  }

  /** Ends the turn, and passes its client to the named method of `Clients`. Returns false if the turn had already ended. */
  end(turn: Turn, what: 'release' | 'close' | 'lose'): boolean {
    if (!this.#turns.delete(turn)) return false
    this.#clients[what](turn.pooled)
    this.dispatchSoon()
    return true
  }

  /**
   * Serves the waiting work in a microtask. Work that has closed its client to log in again can then queue up first.
   */
  dispatchSoon(): void {
    if (!this.#isDispatchDue) queueMicrotask(() => this.#dispatch())
    this.#isDispatchDue = true
  }

  #dispatch(): void {
    this.#isDispatchDue = false
    while (this.#waiting.list().some((waiter) => this.#serve(waiter)));
    this.#retryFailingLogins()
    for (const waiter of this.#waiting.list()) this.#rejectIfHopeless(waiter)

    const waiting = this.#waiting.list()
    this.#preemptFor(waiting)
    reportQueued(waiting, (login) => this.#isFailing(login))
    this.#clients.trim((pooled) => waiting.some(({ accepts }) => accepts(pooled)))
    clearTimeout(this.#tick)
    if (waiting.length > 0) this.#tick = setTimeout(() => this.#dispatch(), TICK_MS)
  }

  /** Gives the waiter an idle client, and returns whether it did. If none is acceptable, it may start the waiter's login. */
  #serve(waiter: Waiter): boolean {
    const { ticket, host, accepts, login } = waiter
    const freePlaces = this.#countFreePlaces(waiter)
    if (freePlaces <= 0) return false
    const pooled = this.#clients.take(accepts)
    if (pooled === undefined) {
      if (login && !this.#isFailing(login) && this.#logins.mayStart(login, freePlaces)) this.#logIn(login)
      return false
    }
    const turn = { pooled, host, ticket, since: performance.now(), preemption: new AbortController() }
    this.#turns.add(turn)
    this.#waiting.serve(waiter)
    waiter.resolve(turn)
    return true
  }

  /**
   * Retries the failing logins that are due, the longest overdue first. It ignores priorities, because revocations that can
   * never log in would keep every other retry waiting.
   */
  #retryFailingLogins(): void {
    const dueAt = (login: LoginRequest) => this.#logins.historyOf(login).notBefore
    const failing = this.#waiting
      .list()
      .flatMap(({ login, ...waiter }) => {
        const onlyLacksPlace = () => this.#countFreePlaces(waiter) <= 0 && this.#hasClient(waiter)
        return login && this.#isFailing(login) && !onlyLacksPlace() ? login : []
      })
      .sort((a, b) => dueAt(a) - dueAt(b))
    for (const login of failing) if (this.#logins.mayStart(login, 0)) this.#logIn(login)
  }

  #logIn(login: LoginRequest): void {
    this.#logins
      .run(login, () => this.#clients.open(login))
      .catch((error: unknown) => this.#shareFailure(login, error))
      .finally(() => this.dispatchSoon())
  }

  /**
   * Rejects all work that waits for the failed login. After a timeout on a server without any open client, the other work
   * that waits to log in to that host fails too, instead of timing out one by one.
   */
  #shareFailure({ key, host }: LoginRequest, error: unknown): void {
    const isServerSilent =
      isTimeout(error) && this.#clients.list(({ server }) => server === host.server).length === 0
    for (const waiter of this.#waiting.list()) {
      const { login } = waiter
      const wouldTimeOut = isServerSilent && login?.host === host && !this.#logins.isRunning(login)
      if (login?.key === key || wouldTimeOut) this.#reject(waiter, error)
    }
  }

  /** Rejects a waiter that is not going to log in, once no acceptable client is open or about to be opened. */
  #rejectIfHopeless(waiter: Waiter): void {
    const { ticket, login, orElse } = waiter
    // If a revocation of the same AccountSet is waiting for this work, fail with the login's last error instead of retrying.
    // The revocation may be able to use an open client.
    const lastError = login && ticket.revocationWaiting?.aborted && this.#logins.historyOf(login).error
    const error = orElse?.error ?? lastError
    if (!error || this.#hasClient(waiter)) return
    const isOnItsWay = this.#waiting
      .list()
      .some((other) => other.login && orElse?.identities.includes(other.login.identity))
    if (!isOnItsWay) this.#reject(waiter, error)
  }

  #reject(waiter: Waiter, error: unknown): void {
    this.#waiting.remove(waiter)
    waiter.reject(error)
  }

  /** Preempts at most one slow turn, the least urgent, for each long wait. A turn already being preempted counts. */
  #preemptFor(waiting: readonly Waiter[]): void {
    const chosen = new Set<Turn>()
    for (const waiter of waiting.filter(isLong)) {
      const turn = [...this.#turns]
        .sort((a, b) => rankOf(b.ticket) - rankOf(a.ticket))
        .filter((each) => isLong(each) && !chosen.has(each) && mayPreempt(waiter.ticket, each.ticket))
        .find((each) => this.#isInTheWay(each, waiter))
      if (turn === undefined) continue
      chosen.add(turn)
      turn.preemption.abort(new Preempted({ ...turn.ticket, wasPreempted: true }))
    }
  }

  /** Whether ending this turn would give the waiter the client or the place that it lacks. */
  #isInTheWay({ host, pooled, isSilent }: Turn, waiter: Waiter): boolean {
    if (isSilent || host.server !== waiter.host.server) return false
    if (this.#countFreePlaces(waiter) > 0) return waiter.accepts(pooled)
    return this.#hasClient(waiter) || (waiter.login !== undefined && !this.#isFailing(waiter.login))
  }

  #isFailing(login: LoginRequest): boolean {
    return this.#logins.historyOf(login).standing === 'failing'
  }

  #hasClient({ accepts }: Request): boolean {
    return this.#clients.list(accepts).length > 0
  }

  #countTurns({ server }: SharedHost): number {
    return [...this.#turns].filter(({ host, isSilent }) => host.server === server && !isSilent).length
  }

  #countFreePlaces({ ticket, host }: Request): number {
    return PLACES[priorityOf(ticket)] - this.#countTurns(host)
  }
}

const isLong = ({ since }: Waiter | Turn): boolean => performance.now() - since >= PREEMPT_MS

/**
 * Calls `onQueued` for work that has waited long, which lets more reconciliations start. It skips the first waiter of each
 * server, unless its login is failing: it may be slow only for lack of CPU time, which more reconciliations would make worse.
 */
function reportQueued(waiting: readonly Waiter[], isFailing: (login: LoginRequest) => boolean): void {
  const mayReport = ({ login }: Waiter, index: number) => index > 0 || (login && isFailing(login))
  for (const ofServer of Map.groupBy(waiting, ({ host }) => host.server).values())
    for (const { onQueued } of ofServer.filter(mayReport).filter(isLong)) onQueued?.()
}

/**
 * Whether the waiter may take the holder's client. It must be more urgent, because equals would keep restarting each other.
 * The exception is a holder that has only inherited the priority `lock`, and may be as slow as any other work. It yields to
 * a lock, and also to an inherited one, unless both have been preempted before.
 */
function mayPreempt(waiter: Ticket, holder: Ticket): boolean {
  if (rankOf(waiter) < rankOf(holder)) return true
  if (priorityOf(waiter) !== 'lock' || holder.priority === 'lock') return false
  return waiter.priority === 'lock' || !(waiter.wasPreempted && holder.wasPreempted)
}
