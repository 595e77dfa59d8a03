/**
 * Shares recent reads of database operator objects, so that any number of waits and watches put the same load on the
 * API server as one. While a namespace has subscribers, a watch keeps its cached lists current. Without permission to
 * watch, the lists expire.
 */
import { createShare } from '../core/concurrency.ts'
import type { Deps } from '../core/deps.ts'
import { type Json, textAt } from '../core/json.ts'
import { fail, ok, type Result } from '../core/result.ts'
import { isFresh } from '../core/time-limit.ts'
import { lacksPermission } from '../k8s/forbidden-reads.ts'
import type { EngineKind, Kube, KubeListOptions } from '../k8s/kube.ts'
import { listAll } from '../k8s/list-all.ts'
import { watchRenewing } from '../k8s/renewing-watch.ts'
import { changes } from '../k8s/watch.ts'

/** A namespace, or undefined for all. */
type Scope = string | undefined
/** The objects of one kind, by namespace. */
type Listed = Map<Scope, readonly Json[]>

export interface Selection {
  readonly kind: EngineKind
  readonly namespace?: Scope
  readonly name?: string | undefined
}

export const keyOfList = ({ kind, namespace = '', name = '' }: Selection): string =>
  `${kind.apiVersion}/${kind.plural}/${namespace}/${name}`

const toSelector = ({ name }: Selection) => (name ? { fieldSelector: `metadata.name=${name}` } : {})

export interface SharedReadOptions extends Pick<Deps, 'now' | 'keepAlive'> {
  readonly kube: Pick<Kube, 'listEngineObjects' | 'watchEngineObjects' | 'getConfigMap' | 'serverNow'>
  readonly timeoutMs: number
  /** False in a worker, where a connection ends with the request that opened it. */
  readonly canShareWatches?: boolean
}

interface Entry<T> {
  usedAt: number
  readAt: number
  result?: Result<T>
  /** Whether a watch keeps the result current. */
  isLive?: boolean
  readonly share: ReturnType<typeof createShare<Result<T>>>
}

/** How long a read is kept when nobody uses it. Watches resync more often than this. */
const IDLE_MS = 20_000
/** The minimum time for which a list that was empty or forbidden is reused. Such a result rarely changes. */
const QUIET_MS = 1000
/** How often a watch is reviewed. One that was rejected or has ended is not started again before that. */
const REVIEW_MS = 30_000
/** The most watches at a time. Each uses a connection. */
const MAX_WATCHES = 64

export function createSharedReads({ kube, canShareWatches, ...sharing }: SharedReadOptions) {
  const { now } = sharing
  const lists = new Map<string, Entry<Listed>>()
  const configMaps = new Map<string, Entry<Json | undefined>>()
  const followers = new Set<{ readonly scope: Scope; readonly onChange: () => void }>()
  const watches = new Map<Entry<Listed>, { readonly scope: Scope; readonly release: () => void }>()
  const following = (scope: Scope) => [...followers].filter((each) => (each.scope ?? scope) === scope)

  function use<T>(entries: Map<string, Entry<T>>, key: string): Entry<T> {
    if (!entries.has(key)) dropIdle(entries, now() - IDLE_MS)
    const entry = entries.get(key) ?? { usedAt: 0, readAt: 0, share: createShare(sharing) }
    entry.usedAt = now()
    entries.set(key, entry)
    return entry
  }

  async function recent<T>(
    entry: Entry<T>,
    maxAgeMs: number,
    read: () => Promise<Result<T>>,
  ): Promise<Result<T>> {
    if (entry.result && (entry.isLive || isFresh(entry.readAt, maxAgeMs, now()))) return entry.result
    const result = (await entry.share(read)) ?? fail({ reason: 'kube_timeout', call: 'list' })
    if (!entry.isLive) entry.result = result
    entry.readAt = now()
    return result
  }

  /** Lists the selected objects. With an entry, a watch continues from the list if that is possible and useful. */
  async function list(selection: Selection, entry?: Entry<Listed>): Promise<Result<Listed>> {
    const { kind, namespace: scope } = selection
    // A shared read may be stale anyway, and a single object needs no pages.
    const isCached = entry !== undefined && selection.name !== undefined
    let version = ''
    const readPage = async (options: KubeListOptions) => {
      const page = await kube.listEngineObjects(kind, scope, { ...options, isCached })
      if (page.ok) version = page.value.resourceVersion
      return page
    }
    const all = await listAll(readPage, toSelector(selection), trim)
    if (!all.ok) return all
    const listed: Listed = Map.groupBy(all.value, (object) => textAt(object, 'metadata', 'namespace'))
    const isWanted = listed.size > 0 && following(scope).length > 0 && watches.size < MAX_WATCHES
    if (entry && isWanted && !watches.has(entry)) void keepCurrent(entry, listed, selection, version)
    return ok(listed)
  }

  async function keepCurrent(
    entry: Entry<Listed>,
    listed: Listed,
    selection: Selection,
    resourceVersion: string,
  ) {
    const { kind, namespace: scope } = selection
    const stop = new AbortController()
    const review = setInterval(() => {
      if (!entry.isLive || !isFresh(entry.usedAt, IDLE_MS, now())) release()
    }, REVIEW_MS)
    function release(): void {
      clearInterval(review)
      Object.assign(entry, { isLive: false, result: undefined })
      watches.delete(entry)
      stop.abort()
    }
    // The entry is live from the start, so that no second list replaces this one while the watch opens.
    entry.isLive = true
    entry.result = ok(listed)
    watches.set(entry, { scope, release })
    const { signal } = stop
    const events = await watchRenewing(
      (options) => kube.watchEngineObjects(kind, scope, options),
      { ...toSelector(selection), resourceVersion, signal },
      now,
    )
    for await (const { object, isDeleted } of changes(events)) {
      const namespace = applyChange(listed, object, isDeleted)
      for (const { onChange } of following(namespace)) onChange()
    }
    if (!signal.aborted) entry.isLive = false
  }

  // With a `maxAgeMs` of 0, a read is the caller's alone, and is consistent.
  return {
    /** Lists the selection, or reuses a recent or watched list. The result may have more objects than were selected. */
    list(selection: Selection, maxAgeMs: number): Promise<Result<Listed>> {
      if (maxAgeMs === 0) return list(selection)
      const entry = use(lists, chooseKey(lists, selection))
      const { result } = entry
      const isQuiet = result?.ok ? result.value.size === 0 : result && lacksPermission(result)
      return recent(entry, Math.max(maxAgeMs, isQuiet ? QUIET_MS : 0), () => list(selection, entry))
    },
    configMap(namespace: string, name: string, maxAgeMs: number): Promise<Result<Json | undefined>> {
      const read = () => kube.getConfigMap(namespace, name)
      return maxAgeMs === 0 ? read() : recent(use(configMaps, `${namespace}/${name}`), maxAgeMs, read)
    },
    follow(scope: Scope, onChange: () => void, signal: AbortSignal): void {
      if (!canShareWatches || signal.aborted) return
      const follower = { scope, onChange }
      followers.add(follower)
      signal.addEventListener('abort', () => {
        followers.delete(follower)
        for (const watch of watches.values()) if (following(watch.scope).length === 0) watch.release()
      })
    },
  }
}

/** Applies a watch event to the list, and returns the namespace of the object. */
function applyChange(listed: Listed, object: Json, isDeleted: boolean): Scope {
  const [namespace, name] = ['namespace', 'name'].map((field) => textAt(object, 'metadata', field))
  const objects = listed.get(namespace) ?? []
  const index = objects.findIndex((each) => textAt(each, 'metadata', 'name') === name)
  const current = isDeleted ? [] : [trim(object)]
  listed.set(namespace, index < 0 ? [...objects, ...current] : objects.toSpliced(index, 1, ...current))
  return namespace
}

/** The key of a watched list that includes the selection, or else its own key. */
function chooseKey(lists: ReadonlyMap<string, Entry<Listed>>, selection: Selection): string {
  const { kind, namespace } = selection
  const wider = [{ kind }, { kind, namespace }].map(keyOfList)
  return wider.find((key) => lists.get(key)?.isLive) ?? keyOfList(selection)
}

/** Drops the managed fields, which are often the larger half of an object. */
const trim = (object: Json): Json => ({
  ...object,
  metadata: { ...(object.metadata as Json), managedFields: undefined },
})

export function dropIdle(entries: Map<string, { readonly usedAt: number }>, usedBefore: number): void {
  for (const [key, { usedAt }] of entries) if (usedAt < usedBefore) entries.delete(key)
}
