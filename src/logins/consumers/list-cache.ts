/**
 * Keeps each namespace's last lists for a while. Listing a large namespace takes seconds, so watches keep its lists up to
 * date for as long as passes use them.
 */
import type { Fetch } from '../../core/deps.ts'
import type { Json } from '../../core/json.ts'
import { releasable } from '../../core/time-limit.ts'
import type { Name } from '../login.ts'
import type { Reader } from './consumers.ts'
import type { Survey } from './survey.ts'
import { watchReaders } from './watches.ts'

/** Longer than any caller's `maxAgeMs`, and than the pause between two passes of a rotation. */
const KEPT_MS = 40_000
/** About 250 pods and workloads. */
const LARGE_LISTS_BYTES = 1_000_000
/** Each one takes five connections. */
const MAX_WATCHED_NAMESPACES = 8

/** One round of the five lists in one namespace. */
export interface Round {
  readonly survey: Survey
  /** By kind: the resourceVersion that the survey has reached. */
  readonly versions: Map<string, string>
  readonly done: Promise<void>
  begunAt?: number
}

interface Kept {
  readonly round: Round
  expiry?: NodeJS.Timeout
  /** Set while watches keep the survey up to date. */
  stopWatching?: () => void
}

export interface WatchedReaders {
  readonly readers: readonly Reader[]
  /** The pods are as they were at this resourceVersion, or later. */
  readonly podsVersion: string
}

/** `signal` ends the watches. Without it, there are none. `onGrowth` runs when a watch has added a reader. */
export function createKeptLists(fetch: Fetch, signal: AbortSignal | undefined, onGrowth: () => void) {
  /** By namespace, the oldest first. */
  const all = new Map<string, Kept>()

  function forget(namespace: string): void {
    const kept = all.get(namespace)
    all.delete(namespace)
    clearTimeout(kept?.expiry)
    kept?.stopWatching?.()
  }

  function keepLonger(namespace: string, kept: Kept): void {
    clearTimeout(kept.expiry)
    kept.expiry = setTimeout(forget, KEPT_MS, namespace).unref()
  }

  async function watch(namespace: string, kept: Kept): Promise<void> {
    const watched = [...all.values()].filter(({ stopWatching }) => stopWatching)
    if (!signal || watched.length >= MAX_WATCHED_NAMESPACES) return
    const { survey, versions } = kept.round
    function onChange(kind: string, object: Json, isDeleted: boolean): void {
      if (isDeleted) survey.remove(kind, object)
      else survey.put(kind, object, onGrowth)
    }
    const watching = releasable(signal)
    kept.stopWatching = watching.release
    await watchReaders(fetch, { namespace, versions, signal: watching.signal, onChange })
    watching.release()
    delete kept.stopWatching
  }

  return {
    add(namespace: string, round: Round, bytesRead: number): void {
      const kept = { round }
      all.set(namespace, kept)
      keepLonger(namespace, kept)
      if (bytesRead > LARGE_LISTS_BYTES) void watch(namespace, kept)
    },
    forget,
    get: (namespace: string): Round | undefined => all.get(namespace)?.round,
    namespaces: () => all.keys(),
    rounds: (): readonly Round[] => [...all.values()].map(({ round }) => round),

    async findWatched({ namespace, name }: Name): Promise<WatchedReaders | undefined> {
      const kept = all.get(namespace)
      if (!kept?.stopWatching) return undefined
      keepLonger(namespace, kept)
      const podsVersion = kept.round.versions.get('Pod') ?? ''
      const readers = await kept.round.survey.readersOf(name)
      return readers && { readers, podsVersion }
    },
  }
}
