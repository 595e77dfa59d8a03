/** An index for constant-time lookup by key and namespace. */

/**
 * An item of the index. One without a namespace is found in every namespace, because its manifest could be applied to
 * any.
 */
interface Namespaced {
  readonly namespace?: string | undefined
}

/** Returns up to `limit` items with this key. Without a namespace, it searches all of them. */
export type Lookup<T> = (key: string, namespace: string | undefined, limit?: number) => readonly T[]

interface Bucket<T> {
  readonly all: T[]
  readonly byNamespace: Map<string | undefined, T[]>
}

export function indexBy<T extends Namespaced>(
  items: readonly T[],
  keysOf: (item: T) => Iterable<string>,
): Lookup<T> {
  const buckets = new Map<string, Bucket<T>>()
  for (const item of items) {
    for (const key of keysOf(item)) {
      const bucket: Bucket<T> = buckets.get(key) ?? { all: [], byNamespace: new Map() }
      const neighbors = bucket.byNamespace.get(item.namespace) ?? []
      buckets.set(key, bucket)
      bucket.byNamespace.set(item.namespace, neighbors)
      bucket.all.push(item)
      neighbors.push(item)
    }
  }
  return (key, namespace, limit) => {
    const bucket = buckets.get(key)
    if (!bucket) return []
    if (!namespace) return bucket.all.slice(0, limit)
    const take = (scope: string | undefined) => bucket.byNamespace.get(scope)?.slice(0, limit) ?? []
    return [...take(namespace), ...take(undefined)].slice(0, limit)
  }
}

/** One key from several parts, which may contain any character. */
export const keyOf = (...parts: readonly (string | undefined)[]): string => JSON.stringify(parts)
