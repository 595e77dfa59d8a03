/** Follows the `continue` tokens of a paginated Kubernetes list, for the list calls of `Kube` and `ConversionKube`. */
import { fail, ok, type Result } from '../core/result.ts'
import { nextTurn } from '../core/time-limit.ts'
import type { KubeListOptions, Page } from './kube.ts'

type PageOptions = KubeListOptions & { readonly limit: number }
type ListPage<T> = (options: PageOptions) => Promise<Result<Omit<Page<T>, 'resourceVersion'>>>

/** The default limit on the objects in a list. It stops a list whose pages never end. */
const MAX_OBJECTS = 500_000
const MAX_STARTS = 3

/**
 * Reads all pages, and collects what `keep` returns for each object. One failed page fails the list. An expired list (410)
 * starts again, at most twice, since continuing it would be inconsistent.
 */
export async function listAll<T, Kept>(
  list: ListPage<T>,
  options: Omit<KubeListOptions, 'limit' | 'continue'>,
  keep: (item: T) => Kept | undefined | Promise<Kept | undefined>,
  { pageSize = 500, maxPages = MAX_OBJECTS / pageSize }: { pageSize?: number; maxPages?: number } = {},
): Promise<Result<readonly Kept[]>> {
  for (let start = 1; ; start += 1) {
    const listed = await listOnce(list, options, keep, pageSize, maxPages)
    if (listed.ok || listed.failure.reason !== 'kube_expired' || start === MAX_STARTS) return listed
  }
}

/** Reads all pages once, without starting again. It requests the next page while it processes the current one. */
async function listOnce<T, Kept>(
  list: ListPage<T>,
  options: Omit<KubeListOptions, 'limit' | 'continue'>,
  keep: (item: T) => Kept | undefined | Promise<Kept | undefined>,
  limit: number,
  maxPages: number,
): Promise<Result<readonly Kept[]>> {
  const kept: Kept[] = []
  let pending = list({ ...options, limit })
  for (let pages = 1; pages <= maxPages; pages += 1) {
    const page = await pending
    if (!page.ok) return page
    const next = page.value.continue
    if (next !== undefined && pages < maxPages) {
      pending = list({ ...options, limit, continue: next })
      // Avoid an unhandled rejection. The next iteration awaits the promise and sees the error.
      pending.catch(() => undefined)
      // Let the request go out before `keep` occupies the event loop.
      await nextTurn()
    }
    for (const item of page.value.items) {
      const value = await keep(item)
      if (value !== undefined) kept.push(value)
    }
    if (next === undefined) return ok(kept)
  }
  return fail({ reason: 'kube_error', call: 'list page after page', code: 200 })
}
