/**
 * A pass holds several copies of its Login and its Secret, and each can have a megabyte. So only a few passes hold
 * large objects at a time, and only one for each namespace. Ordinary passes never wait here.
 */

import { createGate, createTurns } from '../../controller/gate.ts'
import type { Cluster } from '../cluster.ts'
import type { Name } from '../login.ts'

const LARGE_PASSES = 2
const LARGE_OBJECT_BYTES = 64 * 1024
/** About 1,000 pods or workloads. */
const LARGE_READERS_BYTES = 384 * 1024

const TOO_LARGE = Symbol('too large')

const sizeOf = (value: unknown): number => JSON.stringify(value)?.length ?? 0

/** A function apart, so that the caller does not hold the value while it waits for its turn. */
async function ifSmall<T>(read: Promise<T>, maxBytes: number): Promise<T | typeof TOO_LARGE> {
  const value = await read
  return sizeOf(value) > maxBytes ? TOO_LARGE : value
}

export function createLargePasses(cluster: Cluster) {
  const takeTurn = createTurns()
  const gate = createGate(LARGE_PASSES)

  /** Runs `pass` with a cluster whose reads wait for a turn once they meet something large. */
  return async function whenThereIsRoom<T>(
    namespace: string,
    pass: (cluster: Cluster) => Promise<T>,
  ): Promise<T> {
    let turn: ReturnType<typeof takeTurn> | undefined
    let bytesRead = 0

    async function limited<Value>(maxBytes: number, read: () => Promise<Value>): Promise<Value> {
      const small = turn ? TOO_LARGE : await ifSmall(read(), maxBytes)
      if (small !== TOO_LARGE) return small
      turn ??= takeTurn(namespace).then((endTurn) => gate.enter().then(() => endTurn))
      await turn
      const value = await read()
      bytesRead += sizeOf(value)
      return value
    }

    function findReaders(secret: Name, maxAgeMs = 0) {
      // The age counts from this call, so the second read can use the lists of the first.
      const askedAt = performance.now()
      const read = () => cluster.findReaders(secret, maxAgeMs + performance.now() - askedAt)
      return limited(LARGE_READERS_BYTES, read)
    }

    try {
      return await pass({
        ...cluster,
        getLogin: (name) => limited(LARGE_OBJECT_BYTES, () => cluster.getLogin(name)),
        getSecret: (name) => limited(LARGE_OBJECT_BYTES, () => cluster.getSecret(name)),
        findReaders,
        findWatchedReaders: (name) => limited(LARGE_READERS_BYTES, () => cluster.findWatchedReaders(name)),
      })
    } finally {
      if (turn) {
        const endTurn = await turn
        gate.leave()
        endTurn(bytesRead)
      }
    }
  }
}
