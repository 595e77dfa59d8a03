/**
 * The watched AccountSets, with the statuses that this process has written. The next reconciliation may begin before the
 * watch reports such a status, and its own write would then conflict.
 */
import type { AccountSet } from '../../../src/k8s/crds/account-set.ts'
import { requestOf } from './causes.ts'

/** By how many status writes the watch may be behind. Beyond that, a write conflicts and is retried. */
const MAX_REPLACED = 16

export const keyOf = ({ metadata }: AccountSet): string => `${metadata.namespace}/${metadata.name}`

const versionOf = ({ metadata }: AccountSet) => metadata.resourceVersion

interface Cached {
  readonly set: AccountSet
  /** The versions that are known to be older than `set`, and that the watch may still report. */
  readonly replaced: readonly string[]
}

export type SetCache = ReturnType<typeof createSetCache>

export function createSetCache() {
  const cache = new Map<string, Cached>()

  return {
    get: (key: string): AccountSet | undefined => cache.get(key)?.set,
    all: (): readonly AccountSet[] => [...cache.values()].map(({ set }) => set),

    /** Stores what the watch reports, unless that is a status that a reconciliation has already replaced. */
    update(set: AccountSet, isDeleted: boolean): void {
      const key = keyOf(set)
      const cached = cache.get(key)
      const isLate = cached?.replaced.includes(versionOf(set)) && requestOf(cached.set) === requestOf(set)
      if (isDeleted) cache.delete(key)
      else if (!isLate) cache.set(key, { set, replaced: [] })
    },

    /** Stores the `result` of a reconciliation that began with `given`, unless the watch has reported something newer. */
    advance(given: AccountSet, result: AccountSet): void {
      const cached = cache.get(keyOf(given))
      if (!cached || versionOf(cached.set) !== versionOf(given) || versionOf(result) === versionOf(given))
        return
      const replaced = [...cached.replaced, versionOf(given)].slice(-MAX_REPLACED)
      cache.set(keyOf(given), { set: result, replaced })
    },
  }
}
