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
import { sleep, timeLimit } from '../core/time-limit.ts'
import { CallError, describeError, ORIGIN, USER_AGENT } from './cluster.ts'

interface Options<T> {
  readonly path: string
  readonly labelSelector?: string
  /** Reduces an object to what is worth its memory. */
  readonly keep: (object: T) => T
  /** After a change, it gets the old version and then the new one. */
  readonly onChange: (object: T, isDeleted: boolean) => void
}

const WATCH_SECONDS = 600
const LIST_MS = 60_000
const RETRY_MS = { first: 250, longest: 15_000 }

/** Runs until `signal` fires, and reconnects after any failure. */
export function startInformer<T extends KubernetesObject>(
  { fetch, log, signal }: { readonly fetch: Fetch; readonly log: Log; readonly signal: AbortSignal },
  { path, labelSelector, keep, onChange }: Options<T>,
) {
  let failures = 0
  let isConnected = false

  async function get(query: object, limit: AbortSignal): Promise<Response> {
    const url = `${ORIGIN}${path}?${new URLSearchParams({ ...query, ...(labelSelector && { labelSelector }) })}`
    const response = await fetch(new Request(url, { headers: { 'User-Agent': USER_AGENT }, signal: limit }))
    if (response.ok) return response
    await response.body?.cancel()
    const hint =
      { 403: ': check its roles, and --namespace', 404: ': it is not installed' }[response.status] ?? ''
    // The informer lists again if `code` is 410.
    throw Object.assign(new CallError(`could not watch ${path} (${response.status})${hint}`), {
      code: response.status,
    })
  }

  async function list(): Promise<KubernetesListObject<T>> {
    const limit = timeLimit(LIST_MS, signal)
    try {
      const listed = (await (await get({}, limit.signal)).json()) as KubernetesListObject<T>
      return { ...listed, items: listed.items.map(keep) }
    } finally {
      limit.release()
    }
  }

  // The library's Watch needs a KubeConfig that can log in, and ends after 30 quiet seconds.
  const watch: Watch['watch'] = async (_path, { resourceVersion }, onEvent, done) => {
    const stop = new AbortController()
    const limit = timeLimit((WATCH_SECONDS + 30) * 1000, AbortSignal.any([signal, stop.signal]))
    async function follow(): Promise<void> {
      const query = { watch: true, resourceVersion, allowWatchBookmarks: true, timeoutSeconds: WATCH_SECONDS }
      const { body } = await get(query, limit.signal)
      isConnected = true
      for await (const line of createInterface({ input: Readable.from(body ?? []) })) {
        const { type, object } = JSON.parse(line)
        if (type === 'ERROR')
          throw Object.assign(new CallError(`the watch of ${path} ended (${object.code})`), {
            code: object.code,
          })
        failures = 0
        // This also reports a Credential whose condition has changed under the same version, which the informer ignores.
        const before = type === 'MODIFIED' && informer.get(object.metadata.name, object.metadata.namespace)
        if (before) onChange(before, false)
        onEvent(type, type === 'BOOKMARK' ? object : keep(object))
      }
    }
    void follow()
      .then(() => done(null), done)
      .finally(limit.release)
    return stop
  }

  const informer = new ListWatch<T>(path, { watch } as Watch, list, false)
  informer.on('add', (object) => onChange(object, false))
  informer.on('update', (object) => onChange(object, false))
  informer.on('delete', (object) => onChange(object, true))
  informer.on('error', async (error) => {
    isConnected = false
    if (signal.aborted) return
    log('warn', 'watch_failed', { path, error: describeError(error) })
    await sleep(Math.min(RETRY_MS.first * 2 ** failures++, RETRY_MS.longest))
    if (!signal.aborted) await informer.start()
  })
  signal.addEventListener('abort', () => void informer.stop())
  void informer.start()
  return { isConnected: () => isConnected }
}
