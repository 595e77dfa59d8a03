/** Reads lists page by page, with bounded memory. */
import type { Fetch } from '../../src/core/deps.ts'
import { textAt } from '../../src/core/json.ts'
import { CallError } from './call-error.ts'
import { type ApiRequest, send } from './client.ts'
import { KIB, MAX_OBJECT_BYTES, MIB, readText, tooLarge } from './responses.ts'

interface List extends Pick<ApiRequest, 'path' | 'query' | 'accept' | 'signal'> {
  /** What the objects are called in an error message. */
  readonly what: string
}

interface ListRequest<T> extends List {
  readonly onItem: (item: T) => void
  /** Called with the size of each page, even if the list fails later. */
  readonly onBytes?: (bytes: number) => void
}

const PAGE = { firstItems: 50, maxItems: 500, growth: 4, wantedBytes: 512 * KIB, maxBytes: 2 * MIB }

/**
 * Reads a consistent list, and returns its resourceVersion. The API server limits a page only by the number of its
 * objects, so this chooses that number from the size of the last page. It abandons a page that turns out too large,
 * and goes on with a single object.
 */
export async function readList<T>(fetch: Fetch, request: ListRequest<T>): Promise<string> {
  let limit = PAGE.firstItems
  let next = ''
  for (;;) {
    const page = await readPage(fetch, request, limit, next)
    if (!page) {
      limit = 1
      continue
    }
    if (!page.next) return page.resourceVersion
    next = page.next
    const fitting = Math.ceil((limit * PAGE.wantedBytes) / page.bytes)
    limit = Math.min(fitting, limit * PAGE.growth, PAGE.maxItems)
  }
}

/** Reads a list, and holds on only to what `keep` returns for each object. */
export async function collectList<T, Kept>(fetch: Fetch, list: List, keep: (item: T) => Kept | undefined) {
  const kept: Kept[] = []
  const onItem = (item: T) => {
    const value = keep(item)
    if (value !== undefined) kept.push(value)
  }
  await readList(fetch, { ...list, onItem })
  return kept
}

/**
 * Emits the objects in one page of a list. Returns the page's size and list metadata, or undefined if the page is too
 * large.
 */
function readPage<T>(
  fetch: Fetch,
  { onItem, onBytes, ...list }: ListRequest<T>,
  limit: number,
  from: string,
) {
  const query = { ...list.query, limit: String(limit), ...(from && { continue: from }) }
  return send(fetch, { ...list, what: `list ${list.what}`, query }, async (response) => {
    const maxBytes = limit === 1 ? MAX_OBJECT_BYTES : PAGE.maxBytes
    const text = await readText(response, maxBytes)
    onBytes?.(text?.length ?? maxBytes)
    if (text === undefined && limit === 1) throw tooLarge()
    if (text === undefined) return undefined

    const { items, metadata } = JSON.parse(text)
    // An empty list of metadata has `items: null`.
    for (const item of items ?? []) onItem(item)
    const next = textAt(metadata, 'continue')
    if (next && next === from) throw new CallError('the pages never end')
    return { bytes: text.length, next, resourceVersion: textAt(metadata, 'resourceVersion') ?? '' }
  })
}
