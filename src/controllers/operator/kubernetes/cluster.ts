/** The operator's calls to the Kubernetes API. */

import type { Fetch } from '../../../core/deps.ts'
import { ACCOUNT_SET_LABEL, TEAM_LABEL } from '../../../core/labels.ts'
import { encodeData } from '../../../core/text.ts'
import { SECRET_SUFFIX } from '../../../credentials/naming.ts'
import { unless } from '../../../k8s/client/call-error.ts'
import { call, createApis } from '../../../k8s/client/client.ts'
import { readList } from '../../../k8s/client/responses.ts'
import {
  ACCOUNT_SET_API_VERSION,
  ACCOUNT_SETS,
  type AccountSet,
  type AccountSetStatus,
} from '../../../k8s/crds/account-set.ts'
import { joinPath, toScopeSegments } from '../../../k8s/names.ts'
import type { KubeEvent, Secret, StoredSecret } from '../../../k8s/objects.ts'
import { type AccountSecret, summarizeSecret } from './account-secret.ts'

interface Name {
  readonly namespace: string
  readonly name: string
}

/** Every failure is a `CallError`. What does not exist is undefined. */
export interface Cluster {
  readonly getSet: (name: Name) => Promise<AccountSet | undefined>
  /** Fails if the AccountSet has changed since it was read. */
  readonly setStatus: (set: AccountSet, status: AccountSetStatus) => Promise<AccountSet>
  readonly getSecret: (name: Name) => Promise<StoredSecret | undefined>
  /** The Secrets of this AccountSet's accounts. */
  readonly listSecrets: (set: Name) => Promise<readonly AccountSecret[]>
  /** The Secrets of its teams and their people, which can be thousands. */
  readonly listTeamSecrets: (set: Name) => Promise<readonly AccountSecret[]>
  /** Creates a Secret that has no version, and otherwise replaces exactly that version. */
  readonly writeSecret: (secret: Secret) => Promise<StoredSecret>
  /** Deletes exactly this version. */
  readonly deleteSecret: (secret: AccountSecret) => Promise<void>
  readonly createEvent: (event: KubeEvent, now: number, instance: string) => Promise<void>
}

const fieldManager = 'mintonce-operator'

/** Undefined stands for all namespaces. */
export const setsPath = (namespace: string | undefined): string =>
  joinPath(
    'apis',
    ACCOUNT_SETS.group,
    ACCOUNT_SETS.version,
    ...toScopeSegments(namespace),
    ACCOUNT_SETS.plural,
  )

export const secretsPath = (namespace: string | undefined): string =>
  joinPath('api', 'v1', ...toScopeSegments(namespace), 'secrets')

/** Leaves out the annotations and managed fields, which are larger than the rest. */
export function summarizeSet({ metadata, spec, status }: AccountSet): AccountSet {
  const { namespace, name, uid, generation, resourceVersion } = metadata
  return { metadata: { namespace, name, uid, generation, resourceVersion }, spec, ...(status && { status }) }
}

/** The library differs only in that it parses times, which the operator does not read. */
const asStored = (secret: object) => secret as StoredSecret

export function createCluster(fetch: Fetch): Cluster {
  const { core, objects, createEvent } = createApis(fetch, { returnsWrites: true })

  async function list({ namespace, name }: Name, selector: string): Promise<readonly AccountSecret[]> {
    const secrets: AccountSecret[] = []
    await readList<StoredSecret>(fetch, {
      what: 'account Secrets',
      path: secretsPath(namespace),
      query: { labelSelector: `${ACCOUNT_SET_LABEL}=${name},${selector}` },
      onItem: (secret) => void secrets.push(summarizeSecret(secret)),
    })
    return secrets.filter(({ set }) => set === name)
  }

  return {
    getSet: ({ namespace, name }) =>
      call<AccountSet>(
        'read the AccountSet',
        objects.getNamespacedCustomObject({ ...ACCOUNT_SETS, namespace, name }),
      ).then(summarizeSet, unless(404)),

    async setStatus(set, status) {
      const { namespace, name } = set.metadata
      const body = { apiVersion: ACCOUNT_SET_API_VERSION, kind: 'AccountSet', ...set, status }
      const write = objects.replaceNamespacedCustomObjectStatus({
        ...ACCOUNT_SETS,
        namespace,
        name,
        body,
        fieldManager,
      })
      return summarizeSet(await call<AccountSet>('write the status', write))
    },

    async getSecret({ namespace, name }) {
      const read = call(`read Secret ${name}`, core.readNamespacedSecret({ namespace, name }))
      return read.then(asStored, unless(404))
    },

    listSecrets: (set) => list(set, `!${TEAM_LABEL}`),
    listTeamSecrets: (set) => list(set, TEAM_LABEL),

    async writeSecret(secret) {
      const { managedFields: _managedFields, ...metadata } = secret.metadata
      const { namespace = '', name, resourceVersion } = metadata
      const body: object = { ...secret, metadata }
      const write = resourceVersion
        ? core.replaceNamespacedSecret({ namespace, name, body, fieldManager })
        : core.createNamespacedSecret({ namespace, body, fieldManager })
      return asStored(await call(`write Secret ${name}`, write, [secret]))
    },

    async deleteSecret({ namespace, credential, uid, version, password }) {
      const name = `${credential}${SECRET_SUFFIX}`
      const body = { preconditions: { uid, resourceVersion: version } }
      const quotable = password.is === 'live' ? [{ data: { password: encodeData(password.verifier) } }] : []
      await call(
        `delete Secret ${name}`,
        core.deleteNamespacedSecret({ namespace, name, body }),
        quotable,
      ).catch(unless(404))
    },

    createEvent,
  }
}
