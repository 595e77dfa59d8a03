import { forEachLimited } from '../../core/concurrency.ts'

/** How many items one sync, full sync or review processes at a time, so that it does not flood the API server. */
export const CONCURRENCY = 8

/** Maps a few items at a time, and keeps their order. After `signal` fires, the remaining items are left out. */
export async function mapConcurrently<T, R>(
  items: readonly T[],
  work: (item: T) => Promise<R>,
  signal?: AbortSignal,
): Promise<readonly R[]> {
  const results: R[] = []
  const run = async ([index, item]: [number, T]) => {
    results[index] = await work(item)
  }
  await forEachLimited([...items.entries()], CONCURRENCY, run, signal)
  return results
}
