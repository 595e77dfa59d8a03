/** The command's calls to the Kubernetes API. Every failure is a `CallError`. */

import { requestObject } from '../../controllers/k8s/client.ts'
import { readClusterId } from '../../controllers/k8s/cluster-id.ts'
import { collectList } from '../../controllers/k8s/lists.ts'
import { accountSetsPath } from '../../controllers/k8s/paths.ts'
import { getSecret, toSecretWrite } from '../../controllers/k8s/secrets.ts'
import type { Fetch } from '../../src/core/deps.ts'
import type { AccountSet } from '../../src/k8s/crds/account-set.ts'
import type { StoredSecret } from '../../src/k8s/objects.ts'

export interface AdminCluster {
  /** The id of the cluster. Undefined if the caller may not read it, as the CronJob may not. */
  readonly getId: () => Promise<string | undefined>
  readonly listAccountSets: (namespace: string) => Promise<readonly AccountSet[]>
  readonly getSecret: (namespace: string, name: string) => Promise<StoredSecret | undefined>
  /** Writes the Secret. Fails if it has changed since it was read. */
  readonly updateSecret: (secret: StoredSecret, stored: StoredSecret) => Promise<StoredSecret>
}

export const FIELD_MANAGER = 'mintonce-rotate-admin'

export const createCluster = (fetch: Fetch): AdminCluster => ({
  getId: () => readClusterId(fetch),
  listAccountSets(namespace) {
    const list = { what: `the AccountSets in namespace ${namespace}`, path: accountSetsPath(namespace) }
    return collectList(fetch, list, (set: AccountSet) => set)
  },
  getSecret: (namespace, name) => getSecret(fetch, { namespace, name }),
  updateSecret: (secret, stored) =>
    requestObject(fetch, toSecretWrite(secret, stored, { fieldManager: FIELD_MANAGER })),
})
