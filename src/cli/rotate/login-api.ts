/** The Kubernetes calls that `mintonce rotate` makes for a Login. Every failure becomes a `CallError`. */

import type { Fetch } from '../../core/deps.ts'
import { own, parseJson, textAt } from '../../core/json.ts'
import { timeLimit } from '../../core/time-limit.ts'
import { CallError, describeError, unless } from '../../k8s/client/call-error.ts'
import { TIMEOUT_MS } from '../../k8s/client/responses.ts'
import { fullName, LOGINS, type Login, type Name } from '../../k8s/crds/login.ts'
import { joinPath } from '../../k8s/names.ts'
import { KUBE_ORIGIN } from '../../k8s/send.ts'

export const FIELD_MANAGER = 'mintonce-rotate'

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
}

interface Call {
  readonly path: string
  /** The kind of a successful response. */
  readonly kind: string
  /** The start of an error message. */
  readonly failure: string
  readonly init?: RequestInit
}

const pathIn = (namespace: string, ...rest: readonly string[]): string =>
  joinPath('apis', LOGINS.group, LOGINS.version, 'namespaces', namespace, ...rest)

export function createLoginApi(fetch: Fetch): LoginApi {
  async function send<T>({ path, kind, failure, init }: Call): Promise<T> {
    const { signal, release } = timeLimit(TIMEOUT_MS)
    try {
      const response = await fetch(new Request(`${KUBE_ORIGIN}${path}`, { ...init, signal }))
      const body = parseJson(await response.text())
      if (response.ok && textAt(body, 'kind') === kind) return body as T
      const why = textAt(body, 'message') || `the server responded with ${response.status}`
      throw new CallError(`${failure}: ${why}`, response.status)
    } catch (error) {
      throw error instanceof CallError ? error : new CallError(`${failure}: ${describeError(error)}`)
    } finally {
      release()
    }
  }

  return {
    get: (login) =>
      send({
        path: pathIn(login.namespace, LOGINS.plural, login.name),
        kind: 'Login',
        failure: `could not read Login ${fullName(login)}`,
      }),
    setRequest: (login, request) =>
      send({
        path: `${pathIn(login.namespace, LOGINS.plural, login.name)}?fieldManager=${FIELD_MANAGER}`,
        kind: 'Login',
        failure: `could not change Login ${fullName(login)}`,
        init: {
          method: 'PATCH',
          headers: { 'Content-Type': 'application/merge-patch+json' },
          body: JSON.stringify({ spec: { rotation: { request } } }),
        },
      }),
    async findAccountSetsUsing({ namespace, name }) {
      // A 404 means that the AccountSet CRD is not installed.
      const list = await send({
        path: pathIn(namespace, 'accountsets'),
        kind: 'AccountSetList',
        failure: `could not list the AccountSets in ${namespace}`,
      }).catch(unless(404))
      return [own(list, 'items')]
        .flat()
        .filter((set) => textAt(set, 'spec', 'server', 'adminSecret') === name)
        .flatMap((set) => textAt(set, 'metadata', 'name') ?? [])
    },
  }
}
