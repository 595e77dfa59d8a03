import { forEachLimited } from '../../core/concurrency.ts'

/** Keeps one sweep, sync or review from flooding the API server. */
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
