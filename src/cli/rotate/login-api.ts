/** The two calls that `mintonce rotate` makes for a Login. Every failure becomes a `CallError`. */
import { CallError, describeError } from '../../controller/call-error.ts'
import { TIMEOUT_MS } from '../../controller/responses.ts'
import type { Fetch } from '../../core/deps.ts'
import { parseJson, textAt } from '../../core/json.ts'
import { timeLimit } from '../../core/time-limit.ts'
import { joinPath } from '../../k8s/names.ts'
import { KUBE_ORIGIN } from '../../k8s/send.ts'
import { fullName, LOGINS, type Login, type Name } from '../../logins/login.ts'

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
}

export function createLoginApi(fetch: Fetch): LoginApi {
  async function send(verb: string, login: Name, query = '', init: RequestInit = {}): Promise<StoredLogin> {
    const { group, version, plural } = LOGINS
    const path = joinPath('apis', group, version, 'namespaces', login.namespace, plural, login.name)
    const failure = `could not ${verb} Login ${fullName(login)}`
    const { signal, release } = timeLimit(TIMEOUT_MS)
    try {
      const response = await fetch(new Request(`${KUBE_ORIGIN}${path}${query}`, { ...init, signal }))
      const body = parseJson(await response.text())
      if (response.ok && textAt(body, 'kind') === 'Login') return body as StoredLogin
      const why = textAt(body, 'message') || `the server responded with ${response.status}`
      throw new CallError(`${failure}: ${why}`, response.status)
    } catch (error) {
      throw error instanceof CallError ? error : new CallError(`${failure}: ${describeError(error)}`)
    } finally {
      release()
    }
  }

  return {
    get: (login) => send('read', login),
    setRequest: (login, request) =>
      send('change', login, `?fieldManager=${FIELD_MANAGER}`, {
        method: 'PATCH',
        headers: { 'Content-Type': 'application/merge-patch+json' },
        body: JSON.stringify({ spec: { rotation: { request } } }),
      }),
  }
}
