/** Lists and watches one kind of object, and keeps a summary of each. */
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import { isDeepStrictEqual } from 'node:util'
import type { Fetch, Log } from '../core/deps.ts'
import { textAt } from '../core/json.ts'
import { sleep, timeLimit } from '../core/time-limit.ts'
import { KUBE_ORIGIN } from '../k8s/send.ts'
import { CallError, describeError } from './call-error.ts'
import { discard, readList } from './responses.ts'

interface Options<T, Kept> {
  readonly path: string
  readonly labelSelector?: string
  /** The API server then sends no data, and so no password. */
  readonly isMetadataOnly?: true
  /** Reduces an object to a summary of limited size. A change that leaves the summary alone is not reported. */
  readonly keep: (object: T) => Kept
  readonly maxPerNamespace: number
  /** After a change, it gets the old summary and then the new one. */
  readonly onChange: (kept: Kept, isDeleted: boolean) => void
  /** Gets the objects that are not kept because their namespace is full. */
  readonly onExcess: (kept: Kept) => void
}

/**
 * A dead connection looks like a quiet one, and bookmarks are optional. So the server must end each watch after this
 * time, and a watch that outlives its grace counts as broken. Together they bound how long a revoke can go unseen.
 */
const WATCH_SECONDS = 25
const GRACE_SECONDS = 10
/** A server that ends every watch at once must not be asked in a tight loop. */
const SHORTEST_WATCH_MS = 1000
const RETRY_MS = { first: 250, longest: 15_000 }
const HINTS: Readonly<Record<number, string>> = {
  403: ': check its roles, and --namespace',
  404: ': it is not installed',
}
const EXPIRED = 410

/** Runs until `signal` fires, and reconnects after any failure. */
export function startInformer<T, Kept>(
  { fetch, log, signal }: { readonly fetch: Fetch; readonly log: Log; readonly signal: AbortSignal },
  options: Options<T, Kept>,
) {
  const { path, labelSelector, isMetadataOnly } = options
  const query = labelSelector ? { labelSelector } : {}
  const accept = (kind: string) => `application/json${isMetadataOnly ? `;as=${kind};g=meta.k8s.io;v=v1` : ''}`
  const store = createStore(options)
  let version = ''
  let failures = 0
  let isConnected = false
  /** After a silent watch, the head of a response proves nothing. */
  let wasSilent = false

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
  }

  async function follow(limit: AbortSignal): Promise<void> {
    const search = new URLSearchParams({
      ...query,
      watch: 'true',
      resourceVersion: version,
      allowWatchBookmarks: 'true',
      timeoutSeconds: String(WATCH_SECONDS),
    })
    const headers = { Accept: accept('PartialObjectMetadata') }
    const response = await fetch(new Request(`${KUBE_ORIGIN}${path}?${search}`, { headers, signal: limit }))
    if (!response.ok) {
      await discard(response)
      throw new CallError('refused', response.status)
    }
    isConnected = !wasSilent
    // The stream may fail after this loop has ended, which would otherwise crash the process.
    const lines = createInterface({ input: Readable.from(response.body ?? []) }).on('error', () => undefined)
    for await (const line of lines) {
      const { type, object } = JSON.parse(line)
      if (type === 'ERROR') throw new CallError('ended', object.code)
      onSignOfLife()
      version = object.metadata.resourceVersion
      if (type === 'DELETED') store.remove(object)
      else if (type !== 'BOOKMARK') store.put(object)
    }
    onSignOfLife()
  }

  async function watch(): Promise<void> {
    const limit = timeLimit((WATCH_SECONDS + GRACE_SECONDS) * 1000, signal)
    try {
      await Promise.all([follow(limit.signal), sleep(SHORTEST_WATCH_MS)])
    } catch (error) {
      if (!limit.signal.aborted) throw error
      wasSilent = true
      throw new CallError('the watch has gone silent: check the network and any proxy before the API server')
    } finally {
      limit.release()
    }
  }

  async function recover(error: unknown): Promise<void> {
    const status = error instanceof CallError ? error.status : undefined
    // Versions expire in normal operation. Only a repeat is a fault.
    if (status !== EXPIRED || failures > 0) {
      isConnected = false
      const message = status
        ? `could not watch ${path} (${status})${HINTS[status] ?? ''}`
        : describeError(error)
      log('warn', 'watch_failed', { path, error: message })
    }
    await sleep(Math.min(RETRY_MS.first * 2 ** failures++, RETRY_MS.longest))
  }

  async function run(): Promise<void> {
    while (!signal.aborted) {
      try {
        // After an outage the version may mean nothing, as when etcd was restored. So every failure leads to a new list.
        await list()
        do await watch()
        while (!signal.aborted && !store.hasRoomForExcess())
      } catch (error) {
        if (!signal.aborted) await recover(error)
      }
    }
  }

  void run()
  return { isConnected: () => isConnected }
}

/** The summaries, by namespace and name. */
function createStore<T, Kept>({ keep, maxPerNamespace, onChange, onExcess }: Options<T, Kept>) {
  const namespaces = new Map<string, Map<string, { readonly kept: Kept; readonly list: number }>>()
  /** The namespaces that have had objects in excess since the last list began. */
  const crowded = new Set<string>()
  let list = 0

  const nameOf = (object: T) => ({
    namespace: textAt(object, 'metadata', 'namespace') ?? '',
    name: textAt(object, 'metadata', 'name') ?? '',
  })

  function put(object: T): void {
    const { namespace, name } = nameOf(object)
    const kept = keep(object)
    const objects = namespaces.get(namespace) ?? new Map()
    const before = objects.get(name)
    if (!before && objects.size >= maxPerNamespace) {
      crowded.add(namespace)
      onExcess(kept)
      return
    }
    const isSame = before !== undefined && isDeepStrictEqual(before.kept, kept)
    namespaces.set(namespace, objects.set(name, { kept: isSame ? before.kept : kept, list }))
    if (isSame) return
    if (before) onChange(before.kept, false)
    onChange(kept, false)
  }

  function forget(namespace: string, name: string): void {
    const objects = namespaces.get(namespace)
    const before = objects?.get(name)
    objects?.delete(name)
    if (objects?.size === 0) namespaces.delete(namespace)
    if (before) onChange(before.kept, true)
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
    /** Forgets what the list did not have. */
    endList(): void {
      for (const [namespace, objects] of namespaces)
        for (const [name, object] of objects) if (object.list !== list) forget(namespace, name)
    },
    /** Only a new list brings back the objects that were left out. */
    hasRoomForExcess: (): boolean =>
      [...crowded].some((namespace) => (namespaces.get(namespace)?.size ?? 0) < maxPerNamespace),
  }
}
