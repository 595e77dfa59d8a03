/** Reuses the results of costly queries. They may be out of date, so they must lead only to warnings. */
import { isFresh } from '../core/time-limit.ts'

/** For one AccountSet on one server. Each name must always be used with the same type. */
export interface Scans {
  /**
   * For a query of the whole server that does not depend on the AccountSet. The AccountSets that share connections
   * share its result, and each gets it only once. It therefore runs about once per resync, and never predates an
   * AccountSet's previous check.
   */
  readonly shared: <T>(name: string, scan: () => Promise<T>) => Promise<T>
  /** For a query about this AccountSet. It runs again when its result has reached that age, or `version` changes. */
  readonly own: <T>(name: string, reuse: Reuse, scan: () => Promise<T>) => Promise<T>
}

interface Reuse {
  readonly maxAgeMs: number
  readonly version?: string
}

interface Result {
  readonly value: unknown
  readonly startedAt: number
  readonly version?: string | undefined
}

export type ScanResults = Map<string, Result>

const MAX_SHARED_AGE_MS = 30_000

/**
 * For one AccountSet. Only finished scans are shared, so that no AccountSet waits for another one's connection or gets
 * its error.
 */
export function createScans(): (sharedResults: ScanResults) => Scans {
  const ownResults: ScanResults = new Map()
  const used = new WeakSet<Result>()

  async function run(scan: () => Promise<unknown>, version?: string): Promise<Result> {
    const startedAt = performance.now()
    return { value: await scan(), startedAt, version }
  }

  return (sharedResults) => ({
    async shared<T>(name: string, scan: () => Promise<T>) {
      const last = sharedResults.get(name)
      const isUsable =
        last && !used.has(last) && isFresh(last.startedAt, MAX_SHARED_AGE_MS, performance.now())
      const result = isUsable ? last : await run(scan)
      sharedResults.set(name, result)
      used.add(result)
      return result.value as T
    },
    async own<T>(name: string, { maxAgeMs, version }: Reuse, scan: () => Promise<T>) {
      const last = ownResults.get(name)
      const isUsable =
        last && last.version === version && isFresh(last.startedAt, maxAgeMs, performance.now())
      const result = isUsable ? last : await run(scan, version)
      ownResults.set(name, result)
      return result.value as T
    },
  })
}
