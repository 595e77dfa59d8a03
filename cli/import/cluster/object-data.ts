/** Reads each Secret and ConfigMap once, and keeps its data in memory. */

import { forEachLimited } from '../../../src/core/concurrency.ts'
import type { ObjectRef } from '../../../src/k8s/pods/spec.ts'
import type { ClusterReader } from '../../shared/cluster/reader.ts'
import { type Data, dataOf, type Lookup } from '../../shared/k8s/pod-variables.ts'
import { distinctBy } from '../wording.ts'
import type { Permissions } from './permissions.ts'

export interface NamespacedRef extends ObjectRef {
  readonly namespace: string
}

const CONCURRENT_READS = 8

export type ObjectData = ReturnType<typeof createObjectData>

export function createObjectData(reader: ClusterReader, permissions: Permissions) {
  const loaded = new Map<string, Data>()
  const idOf = ({ kind, namespace, name }: NamespacedRef) => `${kind}/${namespace}/${name}`

  async function read({ kind, namespace, name }: NamespacedRef): Promise<Data> {
    return dataOf(kind, await reader.get(kind === 'Secret' ? 'v1/secrets' : 'v1/configmaps', name, namespace))
  }

  return {
    async load(objects: readonly NamespacedRef[], progress: (text: string) => void = () => undefined) {
      const missing = distinctBy(objects, idOf).filter((object) => !loaded.has(idOf(object)))
      const failure = new AbortController()
      let count = 0
      async function loadOne(object: NamespacedRef): Promise<void> {
        loaded.set(idOf(object), (await permissions.attempt(read(object))) ?? {})
        progress(`Reading Secrets and ConfigMaps: ${++count} of ${missing.length}`)
      }
      const loadOrAbort = (object: NamespacedRef) => loadOne(object).catch((error) => failure.abort(error))
      await forEachLimited(missing, CONCURRENT_READS, loadOrAbort, failure.signal)
      failure.signal.throwIfAborted()
    },

    /** Returns a lookup for one namespace. It knows only the objects that `load` has read. */
    lookupIn:
      (namespace: string): Lookup =>
      (object) =>
        loaded.get(idOf({ ...object, namespace })) ?? {},
  }
}
