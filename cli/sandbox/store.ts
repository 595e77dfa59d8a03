/**
 * The sandbox's substitute for etcd. It holds the objects, and the latest changes for watches to replay. It checks
 * nothing: validation and preconditions are in `write.ts`.
 */
import type { Deps } from '../../src/core/deps.ts'
import { toTimestamp } from '../../src/core/text.ts'
import { type KubeObject, type ResourceType, withMetadata } from './objects.ts'

interface Change {
  readonly type: ResourceType
  readonly version: number
  readonly before: KubeObject | undefined
  readonly after: KubeObject | undefined
}

const KEPT_CHANGES = 1000
const SUFFIX_LETTERS = 'bcdfghjklmnpqrstvwxz2456789'

/** Returns `NAMESPACE/NAME`, the key by which lists are sorted, as in etcd. */
export const keyOf = ({ metadata }: KubeObject): string => `${metadata.namespace ?? ''}/${metadata.name}`

export type Store = ReturnType<typeof createStore>

/** Creates a store of immutable objects by type, namespace and name. All share one version counter, as in etcd. */
export function createStore({ now, randomBytes }: Pick<Deps, 'now' | 'randomBytes'>) {
  const types = new Map<ResourceType, Map<string, Map<string, KubeObject>>>()
  const changes: Change[] = []
  const listeners = new Set<(change: Change) => void>()
  let version = 100

  function write(type: ResourceType, { metadata }: KubeObject, after: KubeObject | undefined): void {
    const { namespace = '', name } = metadata
    const namespaces = types.get(type) ?? new Map<string, Map<string, KubeObject>>()
    const objects = namespaces.get(namespace) ?? new Map<string, KubeObject>()
    types.set(type, namespaces.set(namespace, objects))
    version += 1
    const change = { type, version, before: objects.get(name), after }
    if (after) objects.set(name, after)
    else objects.delete(name)
    if (changes.push(change) > KEPT_CHANGES) changes.shift()
    for (const listener of listeners) listener(change)
  }

  return {
    find: (type: ResourceType, namespace: string, name: string) =>
      types
        .get(type)
        ?.get(type.isClusterScoped ? '' : namespace)
        ?.get(name),
    /** The objects of one namespace or of all, unsorted. */
    list(type: ResourceType, namespace = ''): readonly KubeObject[] {
      const namespaces = types.get(type)
      if (namespace !== '') return [...(namespaces?.get(namespace)?.values() ?? [])]
      return [...(namespaces?.values() ?? [])].flatMap((objects) => [...objects.values()])
    },
    /** Stores an object, and returns it with its new version. */
    put(type: ResourceType, object: KubeObject): KubeObject {
      const stored = withMetadata(object, { resourceVersion: String(version + 1) })
      write(type, object, stored)
      return stored
    },
    remove: (type: ResourceType, object: KubeObject) => write(type, object, undefined),
    version: () => version,
    /** Reports every change after a version, and returns a function that stops reporting. Undefined if the version is too old. */
    follow(after: number, listener: (change: Change) => void): (() => void) | undefined {
      if (after < version - changes.length) return undefined
      for (const change of changes) if (change.version > after) listener(change)
      listeners.add(listener)
      return () => listeners.delete(listener)
    },
    /** A version 4 UUID (RFC 9562). */
    newUid: () =>
      randomBytes(16)
        .reduce((hex, byte) => hex + byte.toString(16).padStart(2, '0'), '')
        .replace(/^(.{8})(.{4}).(.{3}).(.{3})/, '$1-$2-4$3-8$4-'),
    /** The suffix for `generateName`. */
    newSuffix: () =>
      Array.from(randomBytes(5), (byte) => SUFFIX_LETTERS[byte % SUFFIX_LETTERS.length]).join(''),
    timestamp: () => toTimestamp(now()),
  }
}
