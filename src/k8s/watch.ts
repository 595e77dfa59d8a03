/**
 * Kubernetes watches for the mint service. A watch here is a single connection, which is never reopened. The
 * controllers use the informer in `controllers/runtime/` instead.
 */
import { at, own, parseJson, textAt } from '../core/json.ts'
import { ok, type Result } from '../core/result.ts'
import { utf8 } from '../core/text.ts'
import { type Call, type KubeCall, type KubeResult, unexpectedResponse } from './call.ts'
import type { WatchEvent, WatchOptions } from './kube.ts'
import type { KubeAnswer, Send } from './send.ts'

const MAX_LINE = 4 * 1024 * 1024

/**
 * Opens a watch and returns its events. The time limit of `callOver` covers the wait for the response's head. The
 * caller must eventually fire `signal`, regardless of the result.
 */
export async function watch<T>(
  send: Send,
  callOver: (send: Send) => KubeCall,
  { path, what }: Pick<Call, 'path' | 'what'>,
  { signal, timeoutSeconds, ...selection }: WatchOptions,
): Promise<KubeResult<AsyncGenerator<WatchEvent<T>>>> {
  let chunks: KubeAnswer['chunks']
  // An ordinary call reads an error response. For a stream, it sees an empty object.
  const open: Send = async (request) => {
    const answer = await send({ ...request, signal, isStream: true })
    chunks = answer.chunks
    return chunks ? { ...answer, bytes: utf8('{}') } : answer
  }
  const query = {
    ...selection,
    watch: 'true',
    allowWatchBookmarks: 'true',
    timeoutSeconds: timeoutSeconds?.toString(),
  }
  const opened = await callOver(open)({ method: 'GET', path, query, what, signal })
  return opened.ok ? ok(eventsIn(chunks, what) as AsyncGenerator<WatchEvent<T>>) : opened
}

/**
 * Yields only the changes in a watch, and ends at the first error. This is for a caller that polls when a watch is
 * rejected or closed, and therefore needs neither bookmarks nor errors.
 */
export async function* changes<T>(events: Result<AsyncIterable<WatchEvent<T>>>) {
  for await (const event of events.ok ? events.value : []) {
    if (event.type === 'ERROR') return
    if (event.type !== 'BOOKMARK') yield { object: event.object, isDeleted: event.type === 'DELETED' }
  }
}

/**
 * Parses the lines of a watch into events. A broken connection simply ends the event stream: every client resumes from
 * the last version that it saw.
 */
async function* eventsIn(chunks: KubeAnswer['chunks'], what: string): AsyncGenerator<WatchEvent<unknown>> {
  const decoder = new TextDecoder()
  let rest = ''
  try {
    for await (const chunk of chunks ?? []) {
      const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n')
      rest = lines.pop() ?? ''
      for (const line of lines) yield sharedEventOf(line, what)
      if (rest.length > MAX_LINE) return yield eventOf(undefined, what)
    }
  } catch {
    return
  } finally {
    // Stored values must not outlive the last watch.
    recent.clear()
  }
}

/**
 * The events that were parsed recently, by their line. Every watch of a namespace receives the same lines, and parsing
 * each once saves most of their memory.
 */
const recent = new Map<string, WatchEvent<unknown>>()
const MAX_RECENT = 32
const MAX_SHARED_LINE = 16 * 1024

function sharedEventOf(line: string, what: string): WatchEvent<unknown> {
  const event = recent.get(line) ?? eventOf(parseJson(line), what)
  if (recent.size > MAX_RECENT) recent.clear()
  if (line.length <= MAX_SHARED_LINE) recent.set(line, event)
  return event
}

function eventOf(event: unknown, what: string): WatchEvent<unknown> {
  const isChange = ['ADDED', 'MODIFIED', 'DELETED', 'BOOKMARK'].includes(`${own(event, 'type')}`)
  if (isChange && /^\d+$/.test(textAt(event, 'object', 'metadata', 'resourceVersion') ?? ''))
    return event as WatchEvent<unknown>
  const code = Number(at(event, 'object', 'code') ?? 200)
  return {
    type: 'ERROR',
    failure: code === 410 ? { reason: 'kube_expired' } : unexpectedResponse(what, code),
  }
}
