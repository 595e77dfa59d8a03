/** The Kubernetes calls that `mintonce rotate` makes for a Login. Every failure becomes a `CallError`. */

import { CallError } from '../../controllers/k8s/call-error.ts'
import { type ApiRequest, requestObject } from '../../controllers/k8s/client.ts'
import { collectList } from '../../controllers/k8s/lists.ts'
import { accountSetsPath, loginsPath } from '../../controllers/k8s/paths.ts'
import { findAdminSecretUses } from '../../controllers/logins/admin-secret.ts'
import type { Fetch } from '../../src/core/deps.ts'
import { textAt } from '../../src/core/json.ts'
import type { AccountSet } from '../../src/k8s/crds/account-set.ts'
import { fullName, type Login, type Name } from '../../src/k8s/crds/login.ts'

export const FIELD_MANAGER = 'mintonce-rotate'

/**
 * The time limit of `findAccountSetsOf`. The output of `--leaked` waits for that call, because its warning should come
 * first.
 */
const LOOKUP_MS = 3000

export interface StoredLogin extends Login {
  readonly metadata: Login['metadata'] & {
    readonly managedFields?: readonly { readonly manager: string; readonly fieldsV1?: object }[]
  }
}

export interface LoginApi {
  readonly get: (login: Name) => Promise<StoredLogin>
  /** Sets `spec.rotation.request`, and returns the changed Login. */
  readonly setRequest: (login: Name, request: string) => Promise<Login>
  /** The names of the AccountSets that have this Secret as their `adminSecret`. */
  readonly findAccountSetsUsing: (secret: Name) => Promise<readonly string[]>
  /** The AccountSets that report on any of these Credentials. */
  readonly findAccountSetsOf: (
    namespace: string,
    credentials: readonly string[],
  ) => Promise<readonly AccountSet[]>
}

export function createLoginApi(fetch: Fetch): LoginApi {
  async function requestLogin(verb: string, login: Name, write?: Partial<ApiRequest>): Promise<StoredLogin> {
    const what = `${verb} Login ${fullName(login)}`
    const path = loginsPath(login.namespace, login.name)
    const object = await requestObject<StoredLogin>(fetch, { what, path, ...write })
    if (textAt(object, 'kind') === 'Login') return object
    throw new CallError(`could not ${what}: the response is not a Login`)
  }

  return {
    get: (login) => requestLogin('read', login),
    setRequest: (login, request) =>
      requestLogin('change', login, {
        method: 'PATCH',
        query: { fieldManager: FIELD_MANAGER },
        body: { spec: { rotation: { request } } },
      }),
    findAccountSetsUsing: async (secret) =>
      (await findAdminSecretUses(fetch, secret)).map(({ accountSet }) => accountSet),
    findAccountSetsOf(namespace, credentials) {
      const signal = AbortSignal.timeout(LOOKUP_MS)
      const list = { what: `the AccountSets in ${namespace}`, path: accountSetsPath(namespace), signal }
      return collectList(fetch, list, (set: AccountSet) =>
        set.status?.users?.some(({ credential }) => credentials.includes(credential)) ? set : undefined,
      )
    },
  }
}
