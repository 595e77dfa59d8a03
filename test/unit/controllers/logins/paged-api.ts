/** An API server that only lists and watches. It pages as kube-apiserver does, and counts what the client reads. */
import type { Fetch } from '../../../../src/core/deps.ts'

const CHUNK_BYTES = 64 * 1024

/** Sends a chunk only when the client asks for it, as a connection does. */
export function streamed(text: string, onChunk: (bytes: number) => void): Response {
  const bytes = Buffer.from(text)
  let sent = 0
  function pull(controller: ReadableStreamDefaultController): void {
    const chunk = bytes.subarray(sent, sent + CHUNK_BYTES)
    sent += chunk.length
    onChunk(chunk.length)
    controller.enqueue(chunk)
    if (sent === bytes.length) controller.close()
  }
  const headers = { 'Content-Type': 'application/json' }
  return new Response(new ReadableStream({ pull }, { highWaterMark: 0 }), { headers })
}

type Watch = ReturnType<typeof openWatch>['watch']

function openWatch(from: string | null, signal: AbortSignal, onEnd: () => void) {
  let stream: ReadableStreamDefaultController
  let isOpen = true
  function start(controller: ReadableStreamDefaultController): void {
    stream = controller
  }
  const response = new Response(new ReadableStream({ start }))
  function end(error?: Error): void {
    if (!isOpen) return
    isOpen = false
    onEnd()
    if (error) stream.error(error)
    else stream.close()
  }
  signal.addEventListener('abort', () => end(new Error('aborted')))
  function send(type: string, object: { metadata?: object; code?: number }, resourceVersion: string): void {
    const event = { type, object: { ...object, metadata: { ...object.metadata, resourceVersion } } }
    stream.enqueue(Buffer.from(`${JSON.stringify(event)}\n`))
  }
  return { response, watch: { from, send, end } }
}

/** `lists` has the objects, or an HTTP status, by the end of the path, such as `shop/pods`. */
export function createPagedApi(lists: Record<string, readonly object[] | number>) {
  const calls: { readonly list: string; readonly limit: number; bytes: number }[] = []
  /** A response has its content at once, and arrives after this. */
  const controls = { delay: Promise.resolve(), refusesWatches: false }
  /** The open watches, by the end of their path. */
  const watches = new Map<string, Watch>()
  /** A Request that has been garbage-collected no longer forwards an abort to its signal. */
  const requests: Request[] = []
  const fetch: Fetch = async (request) => {
    requests.push(request)
    const { url, signal } = request
    const { pathname, searchParams } = new URL(url)
    const list = pathname.split('/').slice(-2).join('/')
    if (searchParams.has('watch')) {
      if (controls.refusesWatches) return Response.json({}, { status: 403 })
      const { response, watch } = openWatch(searchParams.get('resourceVersion'), signal, () =>
        watches.delete(list),
      )
      watches.set(list, watch)
      return response
    }
    const call = { list, limit: Number(searchParams.get('limit')), bytes: 0 }
    calls.push(call)
    const all = lists[list] ?? []
    if (typeof all === 'number') return Response.json({ message: 'not now' }, { status: all })
    const from = Number(searchParams.get('continue'))
    const to = from + call.limit
    const metadata = { resourceVersion: '1', ...(to < all.length && { continue: String(to) }) }
    const text = JSON.stringify({ metadata, items: all.slice(from, to) })
    await controls.delay
    return streamed(text, (bytes) => {
      call.bytes += bytes
    })
  }
  return { fetch, calls, controls, lists, watches }
}

export const times = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => make(index))
