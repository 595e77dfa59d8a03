/**
 * Watches a namespace's pods and workloads after they were listed, and tracks the resourceVersion that each watch has
 * reached.
 */

import type { Fetch } from '../../../src/core/deps.ts'
import { type Json, textAt } from '../../../src/core/json.ts'
import { CallError } from '../../k8s/call-error.ts'
import { requestObject } from '../../k8s/client.ts'
import { METADATA_LIST } from '../../k8s/media-types.ts'
import { pathsOf } from '../../k8s/paths.ts'
import { BYTES_PER_SECOND } from '../../runtime/throttle.ts'
import { WATCH_SECONDS, type WatchEvent, watchOnce } from '../../runtime/watch.ts'
import { CONSUMER_KINDS, consumerKindsIn } from './kinds.ts'

/**
 * The most that one watch request may read. A watch cannot be throttled as lists are, so the watches together may read only
 * as much as lists could in the same time.
 */
const MAX_BYTES_OF_WATCH = (BYTES_PER_SECOND * WATCH_SECONDS) / CONSUMER_KINDS.length

interface Options {
  readonly namespace: string
  /** By kind: the resourceVersion of its list, and then of its last event. A kind that was not listed is not watched. */
  readonly versions: Map<string, string>
  readonly signal: AbortSignal
  readonly onChange: (kind: string, object: Json, isDeleted: boolean) => void
}

/**
 * Watches the listed kinds until `signal` fires or one watch fails. The caller must then fire `signal` to stop the others.
 * Never rejects or retries a failed watch: the controller falls back to lists, which report their own failures. That also
 * happens if the controller's role lacks permission to watch.
 */
export async function watchConsumers(fetch: Fetch, options: Options): Promise<void> {
  const { namespace, versions, signal, onChange } = options
  const listedKinds = consumerKindsIn(namespace).filter(({ kind }) => versions.has(kind))

  const watches = listedKinds.map(async ({ kind, path, query }) => {
    while (!signal.aborted) {
      let bytesRead = 0
      const onEvent = ({ type, object, version, bytes }: WatchEvent<Json>) => {
        bytesRead += bytes
        if (bytesRead > MAX_BYTES_OF_WATCH) throw new CallError('too many changes')
        if (signal.aborted) return
        if (type !== 'BOOKMARK') onChange(kind, object, type === 'DELETED')
        versions.set(kind, version)
      }
      await watchOnce(fetch, { path, query, version: versions.get(kind) ?? '', signal, onEvent })
    }
  })
  await Promise.race(watches).catch(() => undefined)
}

/** Returns the current resourceVersion of the namespace's pod list, by reading the metadata of at most one pod. */
export async function readPodsVersion(fetch: Fetch, namespace: string): Promise<string> {
  const request = { what: 'list pods', path: pathsOf('v1/pods')(namespace), query: { limit: '1' } }
  const list = await requestObject(fetch, { ...request, accept: METADATA_LIST })
  return textAt(list, 'metadata', 'resourceVersion') ?? ''
}

/**
 * Whether `version` is at least `wanted`. The resourceVersions of one kind are growing numbers. Any other text gives false.
 */
export function hasReached(version: string, wanted: string): boolean {
  const areNumbers = /^\d+$/.test(version) && /^\d+$/.test(wanted)
  return areNumbers && BigInt(version) >= BigInt(wanted)
}
