/**
 * Writes the status of a cached object. Before version 1.36, kube-apiserver takes a label, an annotation or a finalizer
 * that a status write omits for a removed one. It keeps the value but drops its owner, and a server-side apply can then
 * no longer remove it. A patch would avoid this, but the shipped roles allow only `update`.
 */
import type { Fetch } from '../../src/core/deps.ts'
import type { CustomResource } from '../../src/k8s/crds/resource.ts'
import type { ObjectMeta } from '../../src/k8s/objects.ts'
import { type ApiRequest, requestObject } from './client.ts'
import { METADATA_ONLY } from './media-types.ts'

type Metadata = CustomResource<unknown, unknown>['metadata'] &
  Pick<ObjectMeta, 'managedFields'> & {
    /** Set if the cached metadata has only the fields that identify the object. */
    readonly isAbridged?: true
  }

/**
 * The longest metadata, as JSON, that is cached in full. It leaves room for the copy of an ordinary manifest, which
 * `kubectl apply` stores in an annotation.
 */
const MAX_METADATA_LENGTH = 4096

/** The metadata to cache, which has at most 4 KiB. The API server keeps the managed fields itself. */
export function summarizeMetadata({ managedFields: _managedFields, ...metadata }: Metadata): Metadata {
  if (JSON.stringify(metadata).length <= MAX_METADATA_LENGTH) return metadata
  const { namespace, name, uid, generation, resourceVersion } = metadata
  return { namespace, name, uid, generation, resourceVersion, isAbridged: true }
}

/**
 * Writes the status of the object at `path`, which excludes `/status`. Fails if the object has changed since it was
 * read.
 */
export async function writeStatus<T extends { readonly metadata: Metadata }>(
  fetch: Fetch,
  path: string,
  object: T,
  options: Pick<ApiRequest, 'query'> = {},
): Promise<T> {
  const what = 'write the status'
  const { isAbridged, resourceVersion } = object.metadata
  const { metadata } = isAbridged
    ? await requestObject<T>(fetch, { what, path, accept: METADATA_ONLY })
    : object
  const body = { ...object, metadata: { ...metadata, resourceVersion } }
  return requestObject(fetch, { what, method: 'PUT', path: `${path}/status`, body, ...options })
}
