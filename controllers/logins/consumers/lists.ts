/**
 * Finds the consumers of a Login's Secret. The Logins of a namespace share its lists, and all namespaces share one
 * memory budget.
 */

import type { Fetch } from '../../../src/core/deps.ts'
import type { Json } from '../../../src/core/json.ts'
import { isFresh } from '../../../src/core/time-limit.ts'
import type { Name } from '../../../src/k8s/crds/login.ts'
import { CallError, unless } from '../../k8s/call-error.ts'
import { readList } from '../../k8s/lists.ts'
import { createThrottle } from '../../runtime/throttle.ts'
import type { Consumer } from './consumers.ts'
import { consumerKindsIn } from './kinds.ts'
import { createListCache, type Round, type WatchedConsumers } from './list-cache.ts'
import { createConsumerStore, fitsAll, largest, MAX_MIB } from './store.ts'

export interface ConsumerListOptions {
  /** The Secrets of all Logins in a namespace, so that one Login can reuse the lists that another has requested. */
  readonly secretsIn?: (namespace: string) => readonly string[]
  /** Stops the watches. Without a signal, no watches are started. */
  readonly signal?: AbortSignal
  readonly now?: () => number
}

export function createConsumerLists(
  fetch: Fetch,
  { secretsIn = () => [], signal, now = () => performance.now() }: ConsumerListOptions,
) {
  const takeTurn = createThrottle()
  /**
   * The rounds by namespace. A round lists every kind once, for all Logins there. It moves from `waiting` to `running` to
   * `finished`, unless it fails.
   */
  const waiting = new Map<string, Round>()
  const running = new Map<string, Round>()
  const finished = createListCache(fetch, signal, makeRoom)

  const storesOf = (rounds: Iterable<Round>) => [...rounds].map(({ store }) => store)
  const hasRoom = () => fitsAll(storesOf([...running.values(), ...finished.rounds()]))

  /**
   * Frees memory until the stores fit into the budget. Evicts finished rounds first, because they can be read again, and
   * then parts of the largest running round.
   */
  function makeRoom(): void {
    for (const namespace of finished.namespaces()) {
      if (hasRoom()) return
      finished.forget(namespace)
    }
    while (!hasRoom()) largest(storesOf(running.values()), (store) => store.bytes()).dropLargestPart()
  }

  async function listKinds(namespace: string, { store, versions }: Round, onBytes: (bytes: number) => void) {
    for (const { kind, plural, path, query, isOptional } of consumerKindsIn(namespace)) {
      const onItem = (object: Json) => store.put(kind, object, makeRoom)
      const list = readList(fetch, { what: plural, path, query, onItem, onBytes })
      // Argo Rollouts are optional: without the permission or the CRD, the kind is skipped.
      const version = await (isOptional ? list.catch(unless(403)).catch(unless(404)) : list)
      if (version !== undefined) versions.set(kind, version)
    }
  }

  async function run(namespace: string, round: Round): Promise<void> {
    const endTurn = await takeTurn(namespace)
    waiting.delete(namespace)
    finished.forget(namespace)
    running.set(namespace, round)
    round.begunAt = now()
    for (const secret of secretsIn(namespace)) round.store.want(secret)
    let bytesRead = 0
    try {
      await listKinds(namespace, round, (bytes) => {
        bytesRead += bytes
      })
      finished.add(namespace, round, bytesRead)
    } finally {
      running.delete(namespace)
      endTurn(bytesRead)
    }
  }

  /** Returns the namespace's latest round, if it covers the Secret and began at most `maxAgeMs` ago. */
  function findRecent({ namespace, name }: Name, maxAgeMs: number): Round | undefined {
    const latest = running.get(namespace) ?? finished.get(namespace)
    return latest?.store.wants(name) && isFresh(latest.begunAt, maxAgeMs, now()) ? latest : undefined
  }

  /** Adds the Secret to the namespace's next round, which has not begun yet. Schedules that round if there is none. */
  function joinNext({ namespace, name }: Name): Round {
    let round = waiting.get(namespace)
    if (!round) {
      const { promise: done, resolve, reject } = Promise.withResolvers<void>()
      round = { store: createConsumerStore(), versions: new Map(), done }
      waiting.set(namespace, round)
      run(namespace, round).then(resolve, reject)
    }
    round.store.want(name)
    return round
  }

  return {
    /**
     * Returns the unfinished pods and the workloads that use the Secret, or throws if they exceed the memory budget. The
     * lists start at most `maxAgeMs` before this call. Safe revocation depends on that: an older list could miss a pod.
     */
    async findConsumers(secret: Name, maxAgeMs = 0): Promise<readonly Consumer[]> {
      const round = findRecent(secret, maxAgeMs) ?? joinNext(secret)
      await round.done
      const consumers = await round.store.consumersOf(secret.name)
      if (consumers) return consumers
      throw new CallError(
        `too many or too large pods and workloads name Secret ${secret.name}: the Login controller keeps at most ${MAX_MIB.ofSecret} MiB of data about them, and less while other Logins need the memory. Delete those that you do not need, or divide them among several Logins`,
      )
    },

    /** Like `findConsumers`, but answers from the watches, which may lag. Undefined if the caller must list instead. */
    async findWatchedConsumers(secret: Name): Promise<WatchedConsumers | undefined> {
      await running.get(secret.namespace)?.done
      return finished.findWatched(secret)
    },
  }
}
