/** Reads API server responses with bounded memory, regardless of the size of the objects and lists. */
import { StringDecoder } from 'node:string_decoder'
import { createSemaphore } from '../../controllers/runtime/throttle.ts'
import type { Fetch } from '../../core/deps.ts'
import { parseJson, textAt } from '../../core/json.ts'
import { timeLimit } from '../../core/time-limit.ts'
import { KUBE_ORIGIN } from '../send.ts'
import { CallError, describeError } from './call-error.ts'

export const TIMEOUT_MS = 30_000
/** As `Accept`, this asks for a list that has only the metadata of its objects. */
export const METADATA_LIST = 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1'

const KIB = 1024
const MIB = 1024 * KIB
/** etcd stores at most 1.5 MiB by default, and JSON needs up to six bytes for one of them. */
const MAX_OBJECT_BYTES = 10 * MIB
const SMALL_BODY_BYTES = 64 * KIB
/** For the whole process. The other large bodies wait in their connections. */
const largeBodies = createSemaphore(2)

/** Undefined if the body has more than `maxBytes`. */
async function readText({ body }: Response, maxBytes: number): Promise<string | undefined> {
  // Buffers that are kept until the end would be freed much later than strings, because they are outside the heap.
  const decoder = new StringDecoder()
  let text = ''
  let bytes = 0
  let isLarge = false
  try {
    for await (const chunk of body ?? []) {
      bytes += chunk.length
      if (bytes > maxBytes) return undefined
      text += decoder.write(chunk)
      if (!isLarge && bytes > SMALL_BODY_BYTES) {
        isLarge = true
        await largeBodies.acquire()
      }
    }
    return text + decoder.end()
  } finally {
    if (isLarge) largeBodies.release()
  }
}

const tooLarge = () => new CallError(`an object has more than ${MAX_OBJECT_BYTES / MIB} MiB: make it smaller`)

/** The text of a response that holds one object. */
export async function readObject(response: Response): Promise<string> {
  const text = await readText(response, MAX_OBJECT_BYTES)
  if (text === undefined) throw tooLarge()
  return text
}

/** Reads a body to its end and returns only its size. Cancelling it would close the connection. */
export async function discard({ body }: Response): Promise<number> {
  let bytes = 0
  for await (const chunk of body ?? []) bytes += chunk.length
  return bytes
}

export interface ListRequest<T> {
  /** What the objects are called in an error message. */
  readonly what: string
  readonly path: string
  readonly query?: Readonly<Record<string, string>>
  readonly accept?: string
  readonly signal?: AbortSignal
  readonly onItem: (item: T) => void
  /** Called with the size of each response, even if the list fails later. */
  readonly onBytes?: (bytes: number) => void
}

const PAGE = { firstItems: 50, maxItems: 500, growth: 4, wantedBytes: 512 * KIB, maxBytes: 2 * MIB }

/**
 * Reads a consistent list, and returns its resourceVersion. The API server limits a page only by the number of its
 * objects, so this chooses that number from the size of the last page. It abandons a page that turns out too large,
 * and goes on with a single object.
 */
export async function readPages<T>(fetch: Fetch, request: Omit<ListRequest<T>, 'what'>): Promise<string> {
  let limit = PAGE.firstItems
  let next = ''
  for (;;) {
    const page = await readPage(fetch, request, limit, next)
    if (!page) {
      limit = 1
      continue
    }
    if (!page.next) return page.resourceVersion
    if (page.next === next) throw new CallError('the pages never end')
    next = page.next
    const fitting = Math.ceil((limit * PAGE.wantedBytes) / page.bytes)
    limit = Math.min(fitting, limit * PAGE.growth, PAGE.maxItems)
  }
}

/** Like `readPages`, but every failure is a `CallError` that names the objects. */
export const readList = <T>(fetch: Fetch, request: ListRequest<T>): Promise<string> =>
  readPages(fetch, request).catch((error) => {
    const status = error instanceof CallError ? error.status : undefined
    const code = status ? ` (${status})` : ''
    throw new CallError(`could not list ${request.what}${code}: ${describeError(error)}`, status)
  })

/** The response body of one call. With `body`, the call is a POST. An error status becomes a `CallError`. */
export async function readPath(fetch: Fetch, path: string, accept: string, body?: object): Promise<string> {
  const { signal, release } = timeLimit(TIMEOUT_MS)
  const headers = { Accept: accept, ...(body && { 'Content-Type': 'application/json' }) }
  const post = body && { method: 'POST', body: JSON.stringify(body) }
  try {
    const response = await fetch(new Request(`${KUBE_ORIGIN}${path}`, { headers, signal, ...post }))
    const text = await readObject(response)
    if (!response.ok) throw rejection(response, text)
    return text
  } finally {
    release()
  }
}

const rejection = ({ status }: Response, text = '') =>
  new CallError(textAt(parseJson(text), 'message') ?? 'refused', status)

/** Emits the objects in one page of a list. Undefined if the page is too large. */
async function readPage<T>(fetch: Fetch, request: Omit<ListRequest<T>, 'what'>, limit: number, next: string) {
  const { path, query, accept = 'application/json', onItem, onBytes } = request
  const search = new URLSearchParams({ ...query, limit: String(limit), ...(next && { continue: next }) })
  const headers = { Accept: accept }
  const { signal, release } = timeLimit(TIMEOUT_MS, request.signal)
  try {
    const response = await fetch(new Request(`${KUBE_ORIGIN}${path}?${search}`, { headers, signal }))
    const maxBytes = limit === 1 ? MAX_OBJECT_BYTES : PAGE.maxBytes
    const text = await readText(response, maxBytes)
    onBytes?.(text?.length ?? maxBytes)
    if (!response.ok) throw rejection(response, text)
    if (text === undefined && limit === 1) throw tooLarge()
    if (text === undefined) return undefined

    const { items, metadata } = JSON.parse(text)
    // An empty list of metadata has `items: null`.
    for (const item of items ?? []) onItem(item)
    const resourceVersion = textAt(metadata, 'resourceVersion') ?? ''
    return { bytes: text.length, next: textAt(metadata, 'continue'), resourceVersion }
  } finally {
    release()
  }
}
