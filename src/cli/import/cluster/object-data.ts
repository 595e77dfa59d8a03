/** Reads each Secret and ConfigMap once, and keeps its data in memory. */

import { forEachLimited } from '../../../core/concurrency.ts'
import { decodeData } from '../../../core/text.ts'
import type { ClusterReader } from '../../shared/cluster/reader.ts'
import type { Lookup, ObjectRef } from './inputs.ts'
import type { Permissions } from './permissions.ts'

export interface NamespacedRef extends ObjectRef {
  readonly namespace: string
}

export type Data = Readonly<Record<string, string>>

const CONCURRENT_READS = 8

export const decodeSecretData = (data: Data = {}): Data =>
  Object.fromEntries(Object.entries(data).map(([key, value]) => [key, decodeData(value) ?? '']))

export type ObjectData = ReturnType<typeof createObjectData>

export function createObjectData(reader: ClusterReader, permissions: Permissions) {
  const loaded = new Map<string, Data>()
  const idOf = ({ kind, namespace, name }: NamespacedRef) => `${kind}/${namespace}/${name}`

  async function read({ kind, namespace, name }: NamespacedRef): Promise<Data> {
    if (kind === 'ConfigMap') return (await reader.get('v1/configmaps', name, namespace))?.data ?? {}
    return decodeSecretData((await reader.get('v1/secrets', name, namespace))?.data)
  }

  return {
    async load(objects: readonly NamespacedRef[], progress: (text: string) => void = () => undefined) {
      const missing = [...new Map(objects.map((object) => [idOf(object), object]))].filter(
        ([id]) => !loaded.has(id),
      )
      const failure = new AbortController()
      let count = 0
      async function loadOne([id, object]: (typeof missing)[number]): Promise<void> {
        loaded.set(id, (await permissions.attempt(read(object))) ?? {})
        progress(`Reading Secrets and ConfigMaps: ${++count} of ${missing.length}`)
      }
      const loadOrAbort = (entry: (typeof missing)[number]) =>
        loadOne(entry).catch((error) => failure.abort(error))
      await forEachLimited(missing, CONCURRENT_READS, loadOrAbort, failure.signal)
      failure.signal.throwIfAborted()
    },

    /** Knows only what `load` has read. */
    lookupIn:
      (namespace: string): Lookup =>
      (object) =>
        loaded.get(idOf({ ...object, namespace })) ?? {},
  }
}
