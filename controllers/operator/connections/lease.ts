/** Runs work on a client of the pool. The work starts again if it is preempted, or if a reused client turns out stale. */
import { settleAll } from '../../core/settle.ts'
import type { Binding, Connection } from '../../databases/connection.ts'
import { Blocked, isTimeout, isUnreachable, Outage } from '../../databases/errors.ts'
import { createScans } from '../../databases/scans.ts'
import type { PooledClient } from './clients.ts'
import { createGuard, type Guard } from './guard.ts'
import type { Priority, Ticket } from './line.ts'
import type { Need, PoolMember } from './pool-member.ts'
import { Preempted, type Turn } from './queue.ts'

/**
 * How long a reused client may take to answer its first call before a replacement is opened. Its connection may have been
 * dropped silently, as after a node failure.
 */
const SILENCE_MS = 2000

export interface Lease {
  readonly pooled: PooledClient
  /** Fires when the work is preempted or the caller's signal aborts. */
  readonly signal: AbortSignal
  readonly ticket: () => Ticket
  /** Lowers the priority from `lock` to the given one. Call it once the revoked users are locked. */
  readonly finishLocking: (priority: Priority) => void
  /** Preempts the work, which then starts again. */
  readonly restart: () => void
}

/** Work on a leased connection. It must be safe to repeat from any point. */
type Work<T> = (connection: Connection, lease: Lease) => Promise<T>

interface Options extends Partial<Omit<Need, 'ticket'>> {
  /** Stops the work after its current call. */
  readonly signal?: AbortSignal
}

export type WithConnection = <T>(ticket: Ticket, work: Work<T>, options?: Options) => Promise<T>

export function createLeases(member: PoolMember): WithConnection {
  const { clients, queue } = member.pool
  const bind = createBinder(member)

  /** Runs the work on the client of this turn, and ends the turn whether or not the work succeeds. */
  async function use<T>(turn: Turn, isReused: boolean, work: Work<T>, outer?: AbortSignal): Promise<T> {
    const { pooled, preemption } = turn
    const signal = outer ? AbortSignal.any([outer, preemption.signal]) : preemption.signal
    const guard = createGuard(signal)
    const connection = bind(turn, guard)
    pooled.client.giveWayOn(signal)
    const handedOver = guard.stopped.then(() => handOver(turn, connection, guard.mutexes))
    const lease = {
      pooled,
      signal,
      ticket: () => turn.ticket,
      finishLocking: (priority: Priority) => queue.finishLocking(turn, priority),
      restart: () => preemption.abort(new Preempted(turn.ticket)),
    }

    async function giveBack(): Promise<void> {
      if (signal.aborted) await handedOver
      // Closing the connection releases any mutexes that the work has left behind.
      else if (guard.mutexes.length > 0) queue.end(turn, 'close')
      else member.release(turn)
    }

    try {
      const working = work(guard.wrap(connection), lease)
      const result = await (isReused ? Promise.race([working, replaceIfSilent(turn, guard)]) : working)
      await giveBack()
      return result
    } catch (error) {
      // Most errors close the client, because after a failover only a new connection reaches the new primary. The exceptions
      // are a preemption and a statement blocked by another transaction. 'lose' closes the client and may reconnect.
      if (!turn.isSilent && (error instanceof Blocked || error instanceof Preempted)) await giveBack()
      else queue.end(turn, isUnreachable(error) ? 'lose' : 'close')
      throw error
    }
  }

  /** Returns the client of stopped work to the pool. The users' mutexes belong to the connection, so it releases them first. */
  async function handOver(turn: Turn, connection: Connection, mutexes: Guard['mutexes']): Promise<void> {
    try {
      await settleAll(mutexes.map((name) => connection.releaseMutex(name)))
      member.release(turn)
    } catch {
      queue.end(turn, 'close')
    }
  }

  /**
   * Opens a replacement if the client has not answered after `SILENCE_MS`, and rejects if the replacement logs in first. The
   * work keeps the silent client until then, because it may be the only one available.
   */
  function replaceIfSilent(turn: Turn, { answered }: Guard): Promise<never> {
    return new Promise((_, reject) => {
      const timer = setTimeout(async () => {
        turn.isSilent = true
        const hasReplacement = await member.renew(turn.ticket).then(
          () => true,
          () => false,
        )
        if (!hasReplacement || !turn.isSilent) return
        turn.preemption.abort(new Preempted(turn.ticket))
        reject(turn.preemption.signal.reason)
      }, SILENCE_MS)
      void answered.then(() => {
        clearTimeout(timer)
        turn.isSilent = false
      })
    })
  }

  return async (ticket, work, { signal, ...options } = {}) => {
    let need: Need = { ticket, after: clients.lastSerial, ...options }
    for (;;) {
      const turn = await member.acquire(need)
      const isReused = turn.pooled.serial <= need.after
      try {
        return await use(turn, isReused, work, signal)
      } catch (error) {
        // A client from before this call may be dead or still lead to an old primary, so its outage is retried on another.
        // A timeout is not retried: `replaceIfSilent` has already covered a client that never answered.
        const mayBeStale = isReused && error instanceof Outage && !isTimeout(error)
        if (signal?.aborted || !(error instanceof Preempted || mayBeStale)) throw error
        if (error instanceof Preempted) need = { ...need, ticket: error.ticket }
      }
    }
  }
}

/**
 * Returns a function that binds a pooled client to this AccountSet's settings. The state of the resulting `Connection` is
 * private to the AccountSet, and is dropped with the client.
 */
function createBinder({ pool, shared, endpoint }: PoolMember) {
  const connections = new WeakMap<PooledClient, Connection>()
  const scansWith = createScans()
  let inspect: Binding['inspect']
  return ({ pooled, ticket }: Turn, { untracked }: Guard): Connection => {
    // The `Connection` is cached across leases, so it calls through this variable to use the current lease's guard.
    inspect = (work) => untracked(() => pool.insideDatabase('inspection', shared, ticket.namespace, work))
    const connection =
      connections.get(pooled) ??
      pooled.client.bind({
        endpoint,
        scans: scansWith(pooled.scanResults),
        inspect: (work) => inspect(work),
        inBackground: (work) => pool.insideDatabase('background', shared, ticket.namespace, work),
      })
    connections.set(pooled, connection)
    return connection
  }
}
