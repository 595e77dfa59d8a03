/** The operator's calls to the Kubernetes API, except for its watches, which `../operator.ts` starts. */

import type { Fetch } from '../../../src/core/deps.ts'
import { ACCOUNT_SET_LABEL, TEAM_LABEL } from '../../../src/core/labels.ts'
import { encodeData } from '../../../src/core/text.ts'
import { SECRET_SUFFIX } from '../../../src/credentials/naming.ts'
import {
  ACCOUNT_SET_API_VERSION,
  type AccountSet,
  type AccountSetStatus,
  TAKE_OVER,
} from '../../../src/k8s/crds/account-set.ts'
import type { Name } from '../../../src/k8s/crds/login.ts'
import type { KubeEvent, Secret, StoredSecret } from '../../../src/k8s/objects.ts'
import { unless } from '../../k8s/call-error.ts'
import { requestObject, send } from '../../k8s/client.ts'
import { collectList } from '../../k8s/lists.ts'
import { accountSetsPath, secretsPath } from '../../k8s/paths.ts'
import { discard } from '../../k8s/responses.ts'
import { getSecret, toSecretWrite } from '../../k8s/secrets.ts'
import { summarizeMetadata, writeStatus } from '../../k8s/status.ts'
import { createEventWriter } from '../../runtime/report.ts'
import { type AccountSecret, summarizeSecret } from './account-secret.ts'
import { followClusterId } from './cluster-id.ts'
import { readLoginAccounts } from './login.ts'

/** Every failed call throws a `CallError`. Reading an object that does not exist returns undefined. */
export interface OperatorCluster {
  /** The id of the cluster. Undefined if the operator may not read it. */
  readonly getId: () => Promise<string | undefined>
  readonly getSet: (name: Name) => Promise<AccountSet | undefined>
  /** Fails if the AccountSet has changed since it was read. */
  readonly setStatus: (set: AccountSet, status: AccountSetStatus) => Promise<AccountSet>
  /** The accounts that the Login uses. Fails if the cluster does not serve Logins. */
  readonly getLoginAccounts: (login: Name) => Promise<readonly Name[] | undefined>
  readonly getSecret: (name: Name) => Promise<StoredSecret | undefined>
  /** The Secrets of this AccountSet's accounts. */
  readonly listSecrets: (set: Name) => Promise<readonly AccountSecret[]>
  /** The Secrets of this AccountSet's teams and their members. There can be thousands. */
  readonly listTeamSecrets: (set: Name) => Promise<readonly AccountSecret[]>
  /**
   * Creates the Secret if it has no `resourceVersion`, and otherwise replaces exactly that version. `secret` must keep
   * the stored data, because the error of a rejected write may quote that data, and is redacted with the values in `secret`.
   */
  readonly writeSecret: (secret: Secret) => Promise<StoredSecret>
  /** Deletes the Secret, and fails if it has changed since it was read. A missing Secret is not an error. */
  readonly deleteSecret: (secret: AccountSecret) => Promise<void>
  readonly createEvent: (event: KubeEvent, now: number, instance: string) => Promise<void>
}

const fieldManager = 'mintonce-operator'

/** Longer than any value that takes users over. */
const MAX_TAKE_OVER_LENGTH = 64

/** The part of an AccountSet that is cached between reconciliations. */
export function summarizeSet({ metadata, spec, status }: AccountSet): AccountSet {
  const summary = summarizeMetadata(metadata)
  const takeOver = metadata.annotations?.[TAKE_OVER]?.slice(0, MAX_TAKE_OVER_LENGTH)
  const kept = summary.isAbridged && takeOver && { annotations: { [TAKE_OVER]: takeOver } }
  return { metadata: { ...summary, ...kept }, spec, ...(status && { status }) }
}

export function createCluster(fetch: Fetch): OperatorCluster {
  async function list({ namespace, name }: Name, selector: string): Promise<readonly AccountSecret[]> {
    const query = { labelSelector: `${ACCOUNT_SET_LABEL}=${name},${selector}` }
    const request = { what: 'account Secrets', path: secretsPath(namespace), query }
    const secrets = await collectList(fetch, request, summarizeSecret)
    return secrets.filter(({ set }) => set === name)
  }

  return {
    getId: followClusterId(fetch),

    async getSet({ namespace, name }) {
      const request = { what: 'read the AccountSet', path: accountSetsPath(namespace, name) }
      return requestObject<AccountSet>(fetch, request).then(summarizeSet, unless(404))
    },

    async setStatus(set, status) {
      const path = accountSetsPath(set.metadata.namespace, set.metadata.name)
      const changed = { apiVersion: ACCOUNT_SET_API_VERSION, kind: 'AccountSet', ...set, status }
      return summarizeSet(await writeStatus(fetch, path, changed, { query: { fieldManager } }))
    },

    getLoginAccounts: (login) => readLoginAccounts(fetch, login),
    getSecret: (name) => getSecret(fetch, name),
    listSecrets: (set) => list(set, `!${TEAM_LABEL}`),
    listTeamSecrets: (set) => list(set, TEAM_LABEL),

    async writeSecret(secret) {
      const stored = secret.metadata.resourceVersion ? secret : undefined
      return requestObject(fetch, toSecretWrite(secret, stored, { fieldManager }))
    },

    async deleteSecret({ namespace, credential, uid, version, password }) {
      const name = `${credential}${SECRET_SUFFIX}`
      const body = { preconditions: { uid, resourceVersion: version } }
      // `stored` is not sent. It only serves to redact the verifier from the error of a rejected deletion.
      const stored = password.is === 'live' ? { data: { password: encodeData(password.verifier) } } : {}
      const request = { what: `delete Secret ${name}`, path: secretsPath(namespace, name), body, stored }
      await send(fetch, { ...request, method: 'DELETE' }, discard).catch(unless(404))
    },

    createEvent: createEventWriter(fetch),
  }
}
