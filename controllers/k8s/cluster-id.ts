/** Identifies a cluster by the UID of its namespace kube-system, which a restore into another cluster does not carry over. */
import type { Fetch } from '../../src/core/deps.ts'
import { unless } from './call-error.ts'
import { requestObject } from './client.ts'

/** Undefined if the caller may not get that namespace, or the API server has none, as in the sandbox. */
export async function readClusterId(fetch: Fetch): Promise<string | undefined> {
  const request = { what: 'read the namespace kube-system', path: '/api/v1/namespaces/kube-system' }
  const namespace = await requestObject<{ readonly metadata: { readonly uid: string } }>(fetch, request)
    .catch(unless(403))
    .catch(unless(404))
  return namespace?.metadata.uid
}
