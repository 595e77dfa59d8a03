/** The command's calls to the Kubernetes API. Every failure is a `CallError`. */

import type { Fetch } from '../../core/deps.ts'
import { unless } from '../../k8s/client/call-error.ts'
import { call, createApis } from '../../k8s/client/client.ts'
import { ACCOUNT_SETS, type AccountSet } from '../../k8s/crds/account-set.ts'
import type { StoredSecret } from '../../k8s/objects.ts'

export interface Cluster {
  readonly listAccountSets: (namespace: string) => Promise<readonly AccountSet[]>
  readonly getSecret: (namespace: string, name: string) => Promise<StoredSecret | undefined>
  /** Fails if the Secret has changed since it was read. */
  readonly updateSecret: (secret: StoredSecret) => Promise<StoredSecret>
}

export const FIELD_MANAGER = 'mintonce-rotate-admin'

/** The library differs only in that it parses times. */
const asStored = (secret: object) => secret as StoredSecret

export function createCluster(fetch: Fetch): Cluster {
  const { core, objects } = createApis(fetch, { returnsWrites: true })
  return {
    async listAccountSets(namespace) {
      const list = objects.listNamespacedCustomObject({ ...ACCOUNT_SETS, namespace })
      return (await call<{ items: AccountSet[] }>(`list the AccountSets in namespace ${namespace}`, list))
        .items
    },

    getSecret: (namespace, name) =>
      call(`read Secret ${name}`, core.readNamespacedSecret({ namespace, name })).then(asStored, unless(404)),

    async updateSecret(secret) {
      const { managedFields: _managedFields, ...metadata } = secret.metadata
      const { namespace = '', name } = metadata
      const body: object = { ...secret, metadata }
      const update = core.replaceNamespacedSecret({ namespace, name, body, fieldManager: FIELD_MANAGER })
      return asStored(await call(`update Secret ${name}`, update, [secret]))
    },
  }
}
