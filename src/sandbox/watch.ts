import { ok } from '../core/result.ts'
import { utf8 } from '../core/text.ts'
import { readQuery } from './list.ts'
import type { ResourceType, StoredObject } from './objects.ts'
import { badRequest, type Outcome } from './status.ts'
import type { Change, Store } from './store.ts'

/** The changes after a version. Unlike a real watch, it has no initial events, bookmarks or timeout. */
export function watch(
  store: Store,
  type: ResourceType,
  namespace: string,
  query: URLSearchParams,
): Outcome<Response> {
  const after = Number(query.get('resourceVersion'))
  if (!(after > 0)) return badRequest('the sandbox watches only from a resourceVersion')
  const asked = readQuery(type, query)
  if (!asked.ok) return asked
  const selected = (object: StoredObject | undefined) =>
    object && (namespace === '' || object.metadata.namespace === namespace) && asked.value.matches(object)
      ? object
      : undefined
  const eventOf = (change: Change) => {
    const [before, now] = [selected(change.before), selected(change.after)]
    if (now) return { type: before ? 'MODIFIED' : 'ADDED', object: now }
    return (
      before && {
        type: 'DELETED',
        object: { ...before, metadata: { ...before.metadata, resourceVersion: `${change.version}` } },
      }
    )
  }
  let stop: (() => void) | undefined
  const body = new ReadableStream({
    start(controller) {
      const send = (event: object | undefined) =>
        event && controller.enqueue(utf8(`${JSON.stringify(event)}\n`))
      stop = store.follow(after, (change) => change.type === type && send(eventOf(change)))
      if (stop) return
      send({ type: 'ERROR', object: { kind: 'Status', apiVersion: 'v1', reason: 'Expired', code: 410 } })
      controller.close()
    },
    cancel: () => stop?.(),
  })
  return ok(
    new Response(body, { headers: { 'Content-Type': 'application/json', 'Transfer-Encoding': 'chunked' } }),
  )
}
