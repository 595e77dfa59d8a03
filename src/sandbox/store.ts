import type { Deps } from '../core/deps.ts'
import { toTimestamp } from '../core/text.ts'
import type { ResourceType, StoredObject } from './objects.ts'

interface Entry {
  readonly type: ResourceType
  readonly object: StoredObject
}

/** Immutable objects by type, namespace and name. All share one version counter, as in etcd. */
export interface Store {
  readonly find: (type: ResourceType, namespace: string, name: string) => StoredObject | undefined
  /** Lists one namespace or all, in key order. */
  readonly list: (type: ResourceType, namespace?: string) => readonly StoredObject[]
  readonly all: () => readonly Entry[]
  /** Stores a copy with a new version, and returns it. */
  readonly put: (type: ResourceType, object: StoredObject) => StoredObject
  /** Counts as a write. */
  readonly remove: (type: ResourceType, object: StoredObject) => void
  readonly version: () => number
  /** Reports every change after a version, and returns how to stop. Undefined if the version is too old. */
  readonly follow: (after: number, listener: (change: Change) => void) => (() => void) | undefined
  readonly newUid: () => string
  /** The five-character suffix for `generateName` (`k8s.io/apiserver/pkg/storage/names`). */
  readonly newSuffix: () => string
  readonly now: () => number
  readonly timestamp: () => string
}

export interface Change {
  readonly type: ResourceType
  readonly version: number
  readonly before: StoredObject | undefined
  readonly after: StoredObject | undefined
}

const KEPT_CHANGES = 1000
const SUFFIX_LETTERS = 'bcdfghjklmnpqrstvwxz2456789'

/** The objects of one type in one namespace, by name. */
interface Shelf {
  readonly type: ResourceType
  readonly objects: Map<string, StoredObject>
}

/** Sorts as keys do in etcd: with a slash after the namespace. */
const shelfKey = ({ group, plural }: ResourceType, namespace: string): string =>
  `${group}/${plural}/${namespace === '' ? '' : `${namespace}/`}`

export function createStore({ now, randomBytes }: Pick<Deps, 'now' | 'randomBytes'>): Store {
  const shelves = new Map<string, Shelf>()
  let version = 100
  const changes: Change[] = []
  const listeners = new Set<(change: Change) => void>()

  function write(
    type: ResourceType,
    { namespace = '', name }: StoredObject['metadata'],
    after?: StoredObject,
  ): void {
    const { objects } = shelfOf(type, namespace)
    const change = { type, version, before: objects.get(name), after }
    if (after) objects.set(name, after)
    else objects.delete(name)
    if (changes.push(change) > KEPT_CHANGES) changes.shift()
    for (const listener of listeners) listener(change)
  }

  function shelfOf(type: ResourceType, namespace: string): Shelf {
    const key = shelfKey(type, namespace)
    const shelf = shelves.get(key) ?? { type, objects: new Map() }
    shelves.set(key, shelf)
    return shelf
  }
  const byName = ({ objects }: Shelf): readonly StoredObject[] =>
    [...objects.entries()].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, object]) => object)

  return {
    find: (type, namespace, name) => shelves.get(shelfKey(type, namespace))?.objects.get(name),
    list(type, namespace) {
      const prefix = shelfKey(type, namespace ?? '')
      return [...shelves.entries()]
        .filter(([key]) => (namespace === undefined ? key.startsWith(prefix) : key === prefix))
        .sort(([a], [b]) => (a < b ? -1 : 1))
        .flatMap(([, shelf]) => byName(shelf))
    },
    all: () =>
      [...shelves.values()].flatMap((shelf) => byName(shelf).map((object) => ({ type: shelf.type, object }))),
    put(type, object) {
      version += 1
      const metadata = { ...object.metadata, resourceVersion: String(version) }
      const stored = structuredClone({ ...object, metadata })
      write(type, metadata, stored)
      return stored
    },
    remove(type, { metadata }) {
      version += 1
      write(type, metadata)
    },
    version: () => version,
    follow(after, listener) {
      if (after < version - changes.length) return undefined
      for (const change of changes) if (change.version > after) listener(change)
      listeners.add(listener)
      return () => listeners.delete(listener)
    },
    newUid: () => uuid(randomBytes(16)),
    newSuffix: () =>
      Array.from(randomBytes(5), (byte) => SUFFIX_LETTERS[byte % SUFFIX_LETTERS.length]).join(''),
    now,
    timestamp: () => toTimestamp(now()),
  }
}

/** RFC 9562, version 4. */
function uuid(bytes: Uint8Array): string {
  const hex = Array.from(bytes, (byte, index) => {
    if (index === 6) return ((byte & 0x0f) | 0x40).toString(16).padStart(2, '0')
    if (index === 8) return ((byte & 0x3f) | 0x80).toString(16).padStart(2, '0')
    return byte.toString(16).padStart(2, '0')
  }).join('')
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, '$1-$2-$3-$4-$5')
}
