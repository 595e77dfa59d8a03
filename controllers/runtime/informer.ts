/** Lists and watches one kind of object, and keeps a summary of each, up to a limit per namespace. */
import { once } from 'node:events'
import { isDeepStrictEqual } from 'node:util'
import type { Fetch, Log } from '../../src/core/deps.ts'
import { textAt } from '../../src/core/json.ts'
import { sleep, timeLimit } from '../../src/core/time-limit.ts'
import { backOff } from '../core/back-off.ts'
import { CallError, describeError } from '../k8s/call-error.ts'
import { readList } from '../k8s/lists.ts'
import { FailedWatch, SilentWatch, type WatchEvent, watchOnce } from './watch.ts'

interface Options<T, Summary> {
  readonly path: string
  readonly labelSelector?: string
  /** Requests only the metadata of each object, so that the API server never sends a password. */
  readonly isMetadataOnly?: true
  /**
   * Asks the server to keep the watch open and send heartbeats, instead of closing it after `WATCH_SECONDS`. This is for
   * Credentials, because the mint service has to list them for each new watch.
   */
  readonly wantsHeartbeat?: true
  /** Makes the watch optional. A missing permission is logged once with its `effect`, and checked again every `retryMs`. */
  readonly ifForbidden?: { readonly retryMs: number; readonly effect: string }
  /**
   * Asked after a 403: whether the watched namespace has been deleted, and the permission with it. Its objects then count
   * as deleted. Must not reject.
   */
  readonly isNamespaceDeleted?: () => Promise<boolean>
  /** Reduces an object to a summary of limited size. A change that leaves the summary alone is not reported. */
  readonly keep: (object: T) => Summary
  readonly maxPerNamespace: number
  /**
   * Called when an object is added, changed or deleted. A change causes two calls, with the old summary and then the new
   * one. `isNew` means that the object was not known before.
   */
  readonly onChange: (summary: Summary, isDeleted: boolean, isNew: boolean) => void
  /** Replaces `onChange`, even for a deletion, if an object is not kept because of `maxPerNamespace`. */
  readonly onExcess: (summary: Summary) => void
  /** Called when the server rejects the list or the watch with 429. */
  readonly onOverload?: () => void
}

const RETRY_MS = { first: 250, longest: 15_000 }
const HINTS: Readonly<Record<number, string>> = {
  403: ': check its roles, and --namespace',
  404: ': it is not installed',
  429: ': the server is overloaded, see "Sizing" in docs/reference/performance.md',
}
const FORBIDDEN = 403
const EXPIRED = 410
const OVERLOADED = 429

/** Starts an informer that runs until `signal` fires, and reconnects after any failure. */
export function startInformer<T, Summary>(
  { fetch, log, signal }: { readonly fetch: Fetch; readonly log: Log; readonly signal: AbortSignal },
  options: Options<T, Summary>,
) {
  const { path, labelSelector, isMetadataOnly, wantsHeartbeat } = options
  const query = labelSelector ? { labelSelector } : {}
  const accept = (kind: string) => `application/json${isMetadataOnly ? `;as=${kind};g=meta.k8s.io;v=v1` : ''}`
  const store = createStore(options)
  let version = ''
  let failures = 0
  let isConnected = false
  /** After a watch has gone silent, response headers alone do not prove that the connection works. */
  let wasSilent = false
  let wasForbidden = false
  let isDeleted = false
  const startup = Promise.withResolvers<void>()

  function onSignOfLife(): void {
    failures = 0
    isConnected = true
    wasSilent = false
  }

  async function list(): Promise<void> {
    store.beginList()
    const request = { what: path, path, query, accept: accept('PartialObjectMetadataList'), signal }
    version = await readList<T>(fetch, { ...request, onItem: store.put })
    store.endList()
    isDeleted = false
  }

  async function checkNamespace(): Promise<void> {
    isDeleted = (await options.isNamespaceDeleted?.()) === true
    if (!isDeleted || signal.aborted) return
    store.beginList()
    store.endList()
  }

  function onOpen(): void {
    isConnected = !wasSilent
    startup.resolve()
  }

  function onEvent(event: WatchEvent<T>): void {
    onSignOfLife()
    version = event.version
    if (event.type === 'DELETED') store.remove(event.object)
    else if (event.type !== 'BOOKMARK') store.put(event.object)
  }

  async function watch(): Promise<void> {
    const watchQuery = { ...query, ...(wantsHeartbeat && { heartbeat: 'true' }) }
    const request = { path, query: watchQuery, accept: accept('PartialObjectMetadata'), version, signal }
    await watchOnce(fetch, { ...request, onOpen, onEvent })
    onSignOfLife()
  }

  async function awaitPermission({ retryMs, effect }: { retryMs: number; effect: string }): Promise<void> {
    if (!wasForbidden)
      log('info', 'watch_failed', { path, error: `no permission to watch ${path}: ${effect}` })
    wasForbidden = true
    isConnected = false
    startup.resolve()
    const pause = timeLimit(retryMs, signal)
    if (!signal.aborted) await once(pause.signal, 'abort')
    pause.clear()
  }

  async function recover(error: unknown): Promise<void> {
    if (error instanceof SilentWatch) wasSilent = true
    const status = error instanceof CallError ? error.status : undefined
    // A resourceVersion expires in normal operation, so that error counts as a fault only if it follows another failure.
    if (status !== EXPIRED || failures > 0) {
      isConnected = false
      const message = status
        ? `could not watch ${path} (${status})${HINTS[status] ?? ''}`
        : describeError(error)
      log('warn', 'watch_failed', { path, error: message })
    }
    failures += 1
    if (status === FORBIDDEN) {
      startup.resolve()
      await checkNamespace()
    }
    if (status === OVERLOADED) options.onOverload?.()
    // The mint service ends an open watch with 429 if it outgrows its quota. The events before that have reset the back-off,
    // so the longest pause is used instead.
    const isTooLarge = status === OVERLOADED && error instanceof FailedWatch
    await sleep(isTooLarge ? RETRY_MS.longest : backOff(RETRY_MS, failures))
  }

  async function run(): Promise<void> {
    while (!signal.aborted) {
      try {
        // Every failure leads to a new list, because the version may be meaningless after an outage, as when etcd was restored.
        await list()
        do await watch()
        while (!signal.aborted && !store.hasRoomForExcess())
      } catch (error) {
        const isForbidden = error instanceof CallError && error.status === FORBIDDEN
        if (isForbidden && options.ifForbidden) await awaitPermission(options.ifForbidden)
        else if (!signal.aborted) await recover(error)
      }
    }
  }

  void run()
  return {
    isConnected: () => isConnected,
    /** Whether an object that has not been reported is known not to exist. */
    isComplete: () => isConnected || isDeleted,
    /** Resolves when the first watch has opened, or when a permission is missing and waiting for it is futile. */
    startup: startup.promise,
  }
}

/** Stores the summaries by namespace and name, and reports their changes. `list` numbers the lists, to detect deletions. */
function createStore<T, Summary>({ keep, maxPerNamespace, onChange, onExcess }: Options<T, Summary>) {
  const namespaces = new Map<string, Map<string, { readonly summary: Summary; readonly list: number }>>()
  /** The namespaces that have had objects in excess since the last list began. */
  const crowded = new Set<string>()
  let list = 0

  const nameOf = (object: T) => ({
    namespace: textAt(object, 'metadata', 'namespace') ?? '',
    name: textAt(object, 'metadata', 'name') ?? '',
  })

  function put(object: T): void {
    const { namespace, name } = nameOf(object)
    const summary = keep(object)
    const objects = namespaces.get(namespace) ?? new Map()
    const before = objects.get(name)
    if (!before && objects.size >= maxPerNamespace) {
      crowded.add(namespace)
      onExcess(summary)
      return
    }
    const isSame = before !== undefined && isDeepStrictEqual(before.summary, summary)
    namespaces.set(namespace, objects.set(name, { summary: isSame ? before.summary : summary, list }))
    if (isSame) return
    if (before) onChange(before.summary, false, false)
    onChange(summary, false, !before)
  }

  function forget(namespace: string, name: string): void {
    const objects = namespaces.get(namespace)
    const before = objects?.get(name)
    objects?.delete(name)
    if (objects?.size === 0) namespaces.delete(namespace)
    if (before) onChange(before.summary, true, false)
  }

  return {
    put,
    remove(object: T): void {
      const { namespace, name } = nameOf(object)
      if (namespaces.get(namespace)?.has(name)) forget(namespace, name)
      else onExcess(keep(object))
    },
    beginList(): void {
      list += 1
      crowded.clear()
    },
    /** Removes the objects that were missing from the list. */
    endList(): void {
      for (const [namespace, objects] of namespaces)
        for (const [name, object] of objects) if (object.list !== list) forget(namespace, name)
    },
    /** Whether a namespace that was full has room again. Only a new list brings back the objects that were left out. */
    hasRoomForExcess: (): boolean =>
      [...crowded].some((namespace) => (namespaces.get(namespace)?.size ?? 0) < maxPerNamespace),
  }
}
