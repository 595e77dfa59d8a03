/** Reads a Login. The operator has no watch for Logins, because it may only get them. */
import type { Fetch } from '../../../src/core/deps.ts'
import { accountNames, type Login, type Name } from '../../../src/k8s/crds/login.ts'
import { CallError } from '../../k8s/call-error.ts'
import { requestObject } from '../../k8s/client.ts'
import { loginsPath } from '../../k8s/paths.ts'

/**
 * Returns the accounts that the Login uses, or undefined if the API server reports that this very Login does not exist.
 * Any other 404 throws, because without the CRD a Login may only be waiting to be restored.
 */
export async function readLoginAccounts(
  fetch: Fetch,
  { namespace, name }: Name,
): Promise<readonly Name[] | undefined> {
  try {
    const request = { what: `read Login ${namespace}/${name}`, path: loginsPath(namespace, name) }
    return accountNames(await requestObject<Login>(fetch, request))
  } catch (error) {
    if (error instanceof CallError && error.missingName === name) return undefined
    throw error
  }
}
