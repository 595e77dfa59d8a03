/**
 * The connection to one host. It stays open between reconciliations, so that applying a password does not wait for a
 * new one.
 */
import type { Connection } from '../../../databases/connection.ts'
import { ConnectionLimit, Outage } from '../../../databases/errors.ts'

/** A hostname may resolve to another server by now. With a resync every 30 seconds, every second one reconnects. */
export const MAX_AGE_MS = 55_000

export function createHostConnection(connect: () => Promise<Connection>) {
  let connection: Connection | undefined
  let openedAt = 0

  function close(): void {
    connection?.close()
    connection = undefined
  }

  /** Keeps the old connection if there is no new one. A server that is full may never give that place back. */
  async function renew(): Promise<Connection> {
    let next: Connection
    try {
      next = await connect()
    } catch (error) {
      if (!(error instanceof ConnectionLimit && connection !== undefined)) throw error
      close()
      return renew()
    }
    close()
    connection = next
    openedAt = performance.now()
    return next
  }

  /** Connects if necessary. */
  async function use<T>(work: (connection: Connection) => Promise<T>): Promise<T> {
    const isReused = connection !== undefined
    const used = connection ?? (await renew())
    try {
      return await work(used)
    } catch (error) {
      // After a failover, only a new connection reaches the new primary.
      close()
      const mayBeStale = error instanceof Outage && error.reason !== 'TimedOut'
      if (isReused && mayBeStale) return use(work)
      throw error
    }
  }

  return {
    use,
    renew,
    close,
    current: () => connection,
    isOld: () => connection !== undefined && performance.now() - openedAt > MAX_AGE_MS,
  }
}
