/**
 * Caches the latest lists of each namespace. Listing a large namespace takes seconds, so watches keep its lists up to
 * date for as long as reconciliations use them, in at most `MAX_WATCHED_NAMESPACES` namespaces.
 */
import type { Fetch } from '../../../src/core/deps.ts'
import type { Json } from '../../../src/core/json.ts'
import { abortable } from '../../../src/core/time-limit.ts'
import type { Name } from '../../../src/k8s/crds/login.ts'
import { isRolloutPod } from './argo-rollouts.ts'
import type { Consumer } from './consumers.ts'
import type { ConsumerStore } from './store.ts'
import { watchConsumers } from './watches.ts'

/** How long a round stays cached. It exceeds any caller's `maxAgeMs`, and the time between reconciliations in a rotation. */
const CACHE_TTL_MS = 40_000
/** A namespace is watched only if its lists are larger than this, which is about 250 pods and workloads. */
const LARGE_LISTS_BYTES = 1_000_000
/** Each watched namespace takes up to six connections. */
const MAX_WATCHED_NAMESPACES = 8

/** A round lists each kind of consumer once in one namespace, and collects the results in a store. */
export interface Round {
  readonly store: ConsumerStore
  /** By kind: the resourceVersion that the store has reached. */
  readonly versions: Map<string, string>
  readonly done: Promise<void>
  begunAt?: number
}

interface CacheEntry {
  readonly round: Round
  expiry?: NodeJS.Timeout
  /** Set while watches keep the store up to date. */
  stopWatching?: () => void
}

export interface WatchedConsumers {
  readonly consumers: readonly Consumer[]
  /** The pods are as they were at this resourceVersion, or later. */
  readonly podsVersion: string
}

/**
 * Creates the cache. `signal` stops the watches, and without it nothing is watched. `onGrowth` runs when a watch has stored
 * an object, so that the caller can enforce the memory budget.
 */
export function createListCache(fetch: Fetch, signal: AbortSignal | undefined, onGrowth: () => void) {
  /** The cached rounds by namespace, the oldest first. */
  const all = new Map<string, CacheEntry>()

  function forget(namespace: string): void {
    const entry = all.get(namespace)
    all.delete(namespace)
    clearTimeout(entry?.expiry)
    entry?.stopWatching?.()
  }

  function keepLonger(namespace: string, entry: CacheEntry): void {
    clearTimeout(entry.expiry)
    entry.expiry = setTimeout(forget, CACHE_TTL_MS, namespace).unref()
  }

  async function watch(namespace: string, entry: CacheEntry): Promise<void> {
    const watched = [...all.values()].filter(({ stopWatching }) => stopWatching)
    if (!signal || watched.length >= MAX_WATCHED_NAMESPACES) return
    const { store, versions } = entry.round
    function onChange(kind: string, object: Json, isDeleted: boolean): void {
      if (isDeleted) store.remove(kind, object)
      else store.put(kind, object, onGrowth)
    }
    const watching = abortable(signal)
    entry.stopWatching = watching.abort
    await watchConsumers(fetch, { namespace, versions, signal: watching.signal, onChange })
    watching.abort()
    delete entry.stopWatching
  }

  return {
    add(namespace: string, round: Round, bytesRead: number): void {
      const entry = { round }
      all.set(namespace, entry)
      keepLonger(namespace, entry)
      if (bytesRead > LARGE_LISTS_BYTES) void watch(namespace, entry)
    },
    forget,
    get: (namespace: string): Round | undefined => all.get(namespace)?.round,
    namespaces: () => all.keys(),
    rounds: (): readonly Round[] => [...all.values()].map(({ round }) => round),

    /** Returns the consumers from a store that watches keep up to date. Undefined if the caller must list them instead. */
    async findWatched({ namespace, name }: Name): Promise<WatchedConsumers | undefined> {
      const entry = all.get(namespace)
      if (!entry?.stopWatching) return undefined
      keepLonger(namespace, entry)
      const podsVersion = entry.round.versions.get('Pod') ?? ''
      const consumers = await entry.round.store.consumersOf(name)
      // A Rollout's pod exists, but Rollouts could not be listed. Only a new list shows whether their CRD or the permission
      // has been added since.
      if (!entry.round.versions.has('Rollout') && consumers?.some(isRolloutPod)) return undefined
      return consumers && { consumers, podsVersion }
    },
  }
}
