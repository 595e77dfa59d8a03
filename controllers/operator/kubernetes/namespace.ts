/** Finds out whether a namespace was deleted. That also deletes the RoleBindings that let the operator watch it. */
import type { Fetch } from '../../../src/core/deps.ts'
import { joinPath } from '../../../src/k8s/names.ts'
import { CallError } from '../../k8s/call-error.ts'
import { requestObject } from '../../k8s/client.ts'

interface Namespace {
  readonly metadata: { readonly deletionTimestamp?: string }
}

/** True only if the API server reports the namespace as missing or terminating. Never rejects. */
export async function isNamespaceDeleted(fetch: Fetch, name: string): Promise<boolean> {
  try {
    const request = { what: `read the namespace ${name}`, path: joinPath('api', 'v1', 'namespaces', name) }
    return (await requestObject<Namespace>(fetch, request)).metadata.deletionTimestamp !== undefined
  } catch (error) {
    // A 404 that does not name the namespace may come from a proxy.
    return error instanceof CallError && error.status === 404 && error.missingName === name
  }
}
