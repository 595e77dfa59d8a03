/**
 * A reconciliation holds several copies of its Login and its Secret, and each can be a megabyte. To limit memory, only a
 * few reconciliations hold large objects or long lists of consumers at a time, and only one per namespace. Reconciliations
 * that read only small values never wait here.
 */

import type { Name } from '../../../src/k8s/crds/login.ts'
import { createSemaphore } from '../../core/semaphore.ts'
import { createThrottle } from '../../runtime/throttle.ts'
import type { LoginCluster } from '../cluster.ts'

const MAX_LARGE_RECONCILIATIONS = 2
const LARGE_OBJECT_BYTES = 64 * 1024
/** About 1,000 pods or workloads. */
const LARGE_CONSUMERS_BYTES = 384 * 1024

const TOO_LARGE = Symbol('too large')

const sizeOf = (value: unknown): number => JSON.stringify(value)?.length ?? 0

/**
 * Returns the value, or `TOO_LARGE` if it exceeds `maxBytes`. This is a separate function so that the caller does not
 * keep a large value in memory while it waits for its turn.
 */
async function ifSmall<T>(read: Promise<T>, maxBytes: number): Promise<T | typeof TOO_LARGE> {
  const value = await read
  return sizeOf(value) > maxBytes ? TOO_LARGE : value
}

/** Ends a turn. The namespace's next turn starts after a pause in proportion to `bytesRead`. */
type EndTurn = (bytesRead: number) => void

export function createLargeObjectLimiter(cluster: LoginCluster) {
  const takeNamespaceTurn = createThrottle()
  const semaphore = createSemaphore(MAX_LARGE_RECONCILIATIONS)

  /** Waits for the other large reconciliations in the namespace, and then for a slot among all namespaces. */
  async function takeTurn(namespace: string): Promise<EndTurn> {
    const endNamespaceTurn = await takeNamespaceTurn(namespace)
    await semaphore.acquire()
    return (bytesRead) => {
      semaphore.release()
      endNamespaceTurn(bytesRead)
    }
  }

  /** Runs `reconcile` with a cluster whose reads wait for a turn once one of them returns a large value. */
  return async function whenThereIsRoom<T>(
    namespace: string,
    reconcile: (cluster: LoginCluster) => Promise<T>,
  ): Promise<T> {
    const reads = createReads(() => takeTurn(namespace))
    try {
      return await reconcile(withLimits(cluster, reads))
    } finally {
      await reads.end()
    }
  }
}

type Reads = ReturnType<typeof createReads>

/** The reads of one reconciliation. The first large value is dropped, and read again when its turn has come. */
function createReads(takeTurn: () => Promise<EndTurn>) {
  /** The turn is held until the reconciliation ends. */
  let turn: Promise<EndTurn> | undefined
  let bytesRead = 0

  async function limited<T>(maxBytes: number, read: () => Promise<T>): Promise<T> {
    if (turn) return inTurn(read)
    const value = await ifSmall(read(), maxBytes)
    return value === TOO_LARGE ? inTurn(read) : value
  }

  async function inTurn<T>(read: () => Promise<T>): Promise<T> {
    turn ??= takeTurn()
    await turn
    const value = await read()
    bytesRead += sizeOf(value)
    return value
  }

  async function end(): Promise<void> {
    const endTurn = await turn
    endTurn?.(bytesRead)
  }

  return { limited, end }
}

function withLimits(cluster: LoginCluster, { limited }: Reads): LoginCluster {
  function findConsumers(secret: Name, maxAgeMs = 0) {
    // Add the time spent waiting to the allowed age, so that the repeated read can use the lists that the first one
    // cached.
    const askedAt = performance.now()
    const read = () => cluster.findConsumers(secret, maxAgeMs + performance.now() - askedAt)
    return limited(LARGE_CONSUMERS_BYTES, read)
  }

  return {
    ...cluster,
    getLogin: (name) => limited(LARGE_OBJECT_BYTES, () => cluster.getLogin(name)),
    getSecret: (name) => limited(LARGE_OBJECT_BYTES, () => cluster.getSecret(name)),
    findConsumers,
    findWatchedConsumers: (name) => limited(LARGE_CONSUMERS_BYTES, () => cluster.findWatchedConsumers(name)),
  }
}
