/** Reuses the results of costly queries. They may be out of date, so they must lead only to warnings. */
import { fingerprint } from '../../src/core/text.ts'
import { createProbe, type Probe } from './probe.ts'

/** The scan cache of one AccountSet on one server. Each name must always be used with the same result type. */
export interface Scans {
  /**
   * Runs or reuses a server-wide query that does not depend on the AccountSet. AccountSets that share connections share
   * the result for up to 30 seconds, but none gets the same result twice. The query therefore runs about once per resync,
   * or on every call for an AccountSet without neighbors.
   */
  readonly shared: <T>(name: string, scan: () => Promise<T>, mayReuse?: MayReuse<T>) => Promise<T>
  /** Runs or reuses a query about this AccountSet. The cached result outlasts the connection. */
  readonly own: <T>(name: string, scan: (last?: T) => Promise<T>, mayReuse: MayReuse<T>) => Promise<T>
  /** Discards a result of `own`. */
  readonly forget: (name: string) => void
  /** Calls a `Probe` that AccountSets share if they share connections. */
  readonly probe: <T>(name: string, query: () => Promise<T>) => Promise<T | undefined>
}

/** Decides whether the last result can be reused. Its age is measured from the start of the scan. */
type MayReuse<T> = (last: T, ageMs: number) => boolean

interface Result {
  readonly value: unknown
  readonly startedAt: number
}

export type ScanResults = Map<string, Result>

const MAX_SHARED_AGE_MS = 30_000

const PERIOD_MS = 10 * 60_000
/**
 * How soon a search is repeated after a warning or a failure. With a resync every 30 seconds, that is every second
 * resync.
 */
export const RECHECK_MS = 55_000

/**
 * Returns the number of the current ten-minute period, for searches that run once per period. Periods follow the clock so
 * that the operator's replicas search at about the same time, instead of overwriting each other's warnings for minutes.
 * An offset for each database spreads out the searches on a server.
 */
export function currentPeriod(database: string): number {
  const offsetMs = Number.parseInt(fingerprint(database).slice(-7), 16)
  return Math.floor((Date.now() + offsetMs) / PERIOD_MS)
}

const ageOf = ({ startedAt }: Result): number => performance.now() - startedAt

async function run(scan: () => Promise<unknown>): Promise<Result> {
  const startedAt = performance.now()
  return { value: await scan(), startedAt }
}

/**
 * Creates the scan cache of one AccountSet. The returned function combines it with the results that neighbors share. Only
 * finished scans are shared, so that no AccountSet waits for another one's connection or gets its error.
 */
export function createScans(): (sharedResults: ScanResults) => Scans {
  const ownResults: ScanResults = new Map()
  const used = new WeakSet<Result>()

  return (sharedResults) => ({
    async shared<T>(name: string, scan: () => Promise<T>, mayReuse: MayReuse<T> = () => true) {
      const last = sharedResults.get(name)
      const isUsable =
        last && !used.has(last) && ageOf(last) < MAX_SHARED_AGE_MS && mayReuse(last.value as T, ageOf(last))
      const result = isUsable ? last : await run(scan)
      // A slow scan must not replace one that started later.
      if (result.startedAt >= (sharedResults.get(name)?.startedAt ?? 0)) sharedResults.set(name, result)
      used.add(result)
      return result.value as T
    },
    async own<T>(name: string, scan: (last?: T) => Promise<T>, mayReuse: MayReuse<T>) {
      const last = ownResults.get(name)
      const result =
        last && mayReuse(last.value as T, ageOf(last))
          ? last
          : await run(() => scan(last?.value as T | undefined))
      ownResults.set(name, result)
      return result.value as T
    },
    forget: (name) => void ownResults.delete(name),
    probe<T>(name: string, query: () => Promise<T>) {
      const entry = sharedResults.getOrInsertComputed(name, () => ({
        value: createProbe<T>(),
        startedAt: performance.now(),
      }))
      return (entry.value as Probe<T>)(query)
    },
  })
}
