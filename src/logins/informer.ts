/** The library's informer, on the helper's own connection. It only says when to look: every pass reads afresh. */
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import {
  type KubernetesListObject,
  type KubernetesObject,
  ListWatch,
  type Watch,
} from '@kubernetes/client-node'
import type { Fetch, Log } from '../core/deps.ts'
import { textAt } from '../core/json.ts'
import { sleep, timeLimit } from '../core/time-limit.ts'
import { KUBE_ORIGIN } from '../k8s/send.ts'
import { CallError, describeError, USER_AGENT } from './cluster.ts'

interface Options<T> {
  readonly path: string
  readonly labelSelector?: string
  /** The API server then sends no data, and so no password. */
  readonly isMetadataOnly?: true
  readonly pageSize?: number
  /** Reduces an object to what is worth its memory. */
  readonly keep: (object: T) => T
  /** After a change, it gets the old version and then the new one. */
  readonly onChange: (object: T, isDeleted: boolean) => void
}

/** Small, because any user with the role edit can create objects of a megabyte. */
const PAGE_SIZE = 25
const WATCH_SECONDS = 600
const PAGE_MS = 60_000
const RETRY_MS = { first: 250, longest: 15_000 }
const HINTS: Readonly<Record<number, string>> = {
  403: ': check its roles, and --namespace',
  404: ': it is not installed',
}
/** After an error with this `code`, the informer lists again. */
const EXPIRED = 410

/** Runs until `signal` fires, and reconnects after any failure. */
export function startInformer<T extends KubernetesObject>(
  { fetch, log, signal }: { readonly fetch: Fetch; readonly log: Log; readonly signal: AbortSignal },
  { path, labelSelector, isMetadataOnly, pageSize = PAGE_SIZE, keep, onChange }: Options<T>,
) {
  let [failures, isConnected, mustList] = [0, false, false]
  const failure = (code: number) =>
    Object.assign(new CallError(`could not watch ${path} (${code})${HINTS[code] ?? ''}`), { code })

  async function get(query: object, kind: string, limit: AbortSignal): Promise<Response> {
    const url = `${KUBE_ORIGIN}${path}?${new URLSearchParams({ ...query, ...(labelSelector && { labelSelector }) })}`
    const Accept = `application/json${isMetadataOnly ? `;as=${kind};g=meta.k8s.io;v=v1` : ''}`
    const response = await fetch(
      new Request(url, { headers: { Accept, 'User-Agent': USER_AGENT }, signal: limit }),
    )
    if (response.ok) return response
    await response.body?.cancel()
    throw failure(response.status)
  }

  async function list(kept: T[] = [], next = ''): Promise<KubernetesListObject<T>> {
    const limit = timeLimit(PAGE_MS, signal)
    const page = await get(
      { limit: pageSize, ...(next && { continue: next }) },
      'PartialObjectMetadataList',
      limit.signal,
    )
      .then((response) => response.json() as Promise<KubernetesListObject<T>>)
      .finally(limit.release)
    // An empty list of metadata has `items: null`.
    kept.push(...(page.items ?? []).map(keep))
    mustList = false
    const more = textAt(page.metadata, 'continue')
    return more ? list(kept, more) : { ...page, items: kept }
  }

  async function follow(
    resourceVersion: unknown,
    onEvent: (type: string, object: T) => void,
    limit: AbortSignal,
  ) {
    // After an outage the version may mean nothing, as when etcd was restored.
    if (mustList) throw failure(EXPIRED)
    const query = { watch: true, resourceVersion, allowWatchBookmarks: true, timeoutSeconds: WATCH_SECONDS }
    const { body } = await get(query, 'PartialObjectMetadata', limit)
    isConnected = true
    // The stream may fail after this loop has ended, which would otherwise crash the process.
    const lines = createInterface({ input: Readable.from(body ?? []) }).on('error', () => undefined)
    for await (const line of lines) {
      const { type, object } = JSON.parse(line)
      if (type === 'ERROR') throw failure(object.code)
      failures = 0
      // The informer ignores a change under the same resourceVersion, such as a Credential's condition, so report it here.
      const before = type === 'MODIFIED' && informer.get(object.metadata.name, object.metadata.namespace)
      if (before) onChange(before, false)
      onEvent(type, type === 'BOOKMARK' ? object : keep(object))
    }
  }

  // The library's Watch needs a KubeConfig that can log in, and ends after 30 quiet seconds.
  const watch: Watch['watch'] = async (_path, { resourceVersion }, onEvent, done) => {
    const stop = new AbortController()
    const limit = timeLimit((WATCH_SECONDS + 30) * 1000, AbortSignal.any([signal, stop.signal]))
    void follow(resourceVersion, onEvent, limit.signal)
      .then(() => done(null), done)
      .finally(limit.release)
    return stop
  }

  const informer: ListWatch<T> = new ListWatch<T>(path, { watch } as Watch, list, false)
  informer.on('add', (object) => onChange(object, false))
  informer.on('update', (object) => onChange(object, false))
  informer.on('delete', (object) => onChange(object, true))
  informer.on('error', async (error) => {
    isConnected = false
    mustList = true
    if (signal.aborted) return
    log('warn', 'watch_failed', { path, error: describeError(error) })
    await sleep(Math.min(RETRY_MS.first * 2 ** failures++, RETRY_MS.longest))
    if (!signal.aborted) await informer.start()
  })
  signal.addEventListener('abort', () => void informer.stop())
  void informer.start()
  return { isConnected: () => isConnected }
}
