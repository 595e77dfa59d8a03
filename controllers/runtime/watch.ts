/** A single Kubernetes watch, from the request until the server closes it. */
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import type { Fetch } from '../../src/core/deps.ts'
import { abortable, sleep } from '../../src/core/time-limit.ts'
import { KUBE_ORIGIN } from '../../src/k8s/send.ts'
import { CallError } from '../k8s/call-error.ts'
import { discard } from '../k8s/responses.ts'

export interface WatchEvent<T> {
  /** A bookmark's object has nothing but a version. */
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK'
  readonly object: T
  /** The next watch resumes from this version. */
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
  /** Called when the server has accepted the watch. */
  readonly onOpen?: () => void
  readonly onEvent: (event: WatchEvent<T>) => void
}

/**
 * A dead connection looks like an idle one, and bookmarks are optional. The server must therefore close each watch
 * after this time, or else send a heartbeat. A watch that stays silent beyond the grace period is considered broken.
 * Together, these limits bound how long a revocation can go unnoticed.
 */
export const WATCH_SECONDS = 25
const GRACE_SECONDS = 10
/**
 * How long a controller keeps an idle connection. A fault that silences a watch also affects idle connections, and a
 * call that reuses one hangs until it times out. Idle connections must therefore close before the grace period ends,
 * and this time plus the 30-second timeout of a call must not exceed the time that it takes to detect a silent watch.
 */
export const IDLE_CONNECTION_MS = 5000
/** Prevents a tight loop if the server closes every watch immediately. */
const SHORTEST_WATCH_MS = 1000

/** The server has neither sent an event nor closed the watch in time, so the connection is probably dead. */
export class SilentWatch extends CallError {}
/** The server has accepted the watch, and later ended it with an ERROR event. */
export class FailedWatch extends CallError {}

/** Runs one watch until the server closes it normally. Throws otherwise: a `SilentWatch` also if `signal` has fired. */
export async function watchOnce<T>(fetch: Fetch, request: WatchRequest<T>): Promise<void> {
  const { signal, abort } = abortable(request.signal)
  const silence = setTimeout(abort, (WATCH_SECONDS + GRACE_SECONDS) * 1000)
  function onEvent(event: WatchEvent<T>): void {
    silence.refresh()
    request.onEvent(event)
  }
  try {
    await Promise.all([readEvents(fetch, { ...request, signal, onEvent }), sleep(SHORTEST_WATCH_MS)])
  } catch (error) {
    if (!signal.aborted) throw error
    throw new SilentWatch('the watch has gone silent: check the network and any proxy before the API server')
  } finally {
    clearTimeout(silence)
    abort()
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
  // Without an error listener, a stream that fails after the loop has ended would crash the process.
  const lines = createInterface({ input: Readable.from(response.body ?? []) }).on('error', () => undefined)
  for await (const line of lines) {
    const { type, object } = JSON.parse(line)
    if (type === 'ERROR') throw new FailedWatch('ended', object.code)
    onEvent({ type, object, version: object.metadata.resourceVersion, bytes: line.length })
  }
}
