/** A single Kubernetes watch, from the request until the server closes it. */
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import type { Fetch } from '../core/deps.ts'
import { sleep, timeLimit } from '../core/time-limit.ts'
import { KUBE_ORIGIN } from '../k8s/send.ts'
import { CallError } from './call-error.ts'
import { discard } from './responses.ts'

export interface WatchEvent<T> {
  /** A bookmark's object has nothing but a version. */
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK'
  readonly object: T
  /** The next watch goes on from here. */
  readonly version: string
  readonly bytes: number
}

interface WatchRequest<T> {
  readonly path: string
  readonly query: Readonly<Record<string, string>>
  readonly accept?: string
  /** The watch reports the changes after this resourceVersion. */
  readonly version: string
  readonly signal: AbortSignal
  /** The server has accepted the watch. */
  readonly onOpen?: () => void
  readonly onEvent: (event: WatchEvent<T>) => void
}

/**
 * A dead connection looks like a quiet one, and bookmarks are optional. So the server must end each watch after this
 * time, and a watch that outlives its grace counts as broken. Together they bound how long a revoke can go unseen.
 */
export const WATCH_SECONDS = 25
const GRACE_SECONDS = 10
/**
 * How long a controller keeps an unused connection. Whatever silences a watch also silences those, and a call that takes
 * one hangs for its whole time limit. So they must be gone before the grace ends, and that call must end with the watch.
 */
export const IDLE_CONNECTION_MS = 5000
/** A server that ends every watch at once must not be asked in a tight loop. */
const SHORTEST_WATCH_MS = 1000

export class SilentWatch extends CallError {}

/** Resolves when the server ends the watch in order. */
export async function watchOnce<T>(fetch: Fetch, request: WatchRequest<T>): Promise<void> {
  const limit = timeLimit((WATCH_SECONDS + GRACE_SECONDS) * 1000, request.signal)
  try {
    await Promise.all([readEvents(fetch, { ...request, signal: limit.signal }), sleep(SHORTEST_WATCH_MS)])
  } catch (error) {
    if (!limit.signal.aborted) throw error
    throw new SilentWatch('the watch has gone silent: check the network and any proxy before the API server')
  } finally {
    limit.release()
  }
}

async function readEvents<T>(fetch: Fetch, request: WatchRequest<T>): Promise<void> {
  const { path, query, accept = 'application/json', version, signal, onOpen, onEvent } = request
  const search = new URLSearchParams({
    ...query,
    watch: 'true',
    resourceVersion: version,
    allowWatchBookmarks: 'true',
    timeoutSeconds: String(WATCH_SECONDS),
  })
  const headers = { Accept: accept }
  const response = await fetch(new Request(`${KUBE_ORIGIN}${path}?${search}`, { headers, signal }))
  if (!response.ok) {
    await discard(response)
    throw new CallError('refused', response.status)
  }
  onOpen?.()
  // The stream may fail after this loop has ended, which would otherwise crash the process.
  const lines = createInterface({ input: Readable.from(response.body ?? []) }).on('error', () => undefined)
  for await (const line of lines) {
    const { type, object } = JSON.parse(line)
    if (type === 'ERROR') throw new CallError('ended', object.code)
    onEvent({ type, object, version: object.metadata.resourceVersion, bytes: line.length })
  }
}
