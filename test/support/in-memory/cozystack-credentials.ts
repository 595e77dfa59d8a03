/**
 * Cozystack 1.8's own Credentials API, for one account. It follows `pkg/apis/core/v1alpha1/credential_types.go` and
 * `pkg/registry/core/credential` of v1.8.1: a request has only `spec.preconditions.resourceVersion`, a response has no
 * name, and there are no password ids, expiry times or conditions. Like any Kubernetes API server, it ignores an unknown
 * field with a warning unless the request has `fieldValidation=Strict`.
 */
import type { Anything } from '../kube.ts'

export const COZYSTACK_GROUP = 'core.cozystack.io'
const apiVersion = `${COZYSTACK_GROUP}/v1alpha1`
export const COZYSTACK_ACCOUNT = { namespace: 'tenant-acme', name: 'postgres-orders.web' }
export const COZYSTACK_PASSWORD = 'tq6qwMeDXBl45ud6NjmG5ViDic4PMB0x'

interface Reply {
  readonly code: number
  readonly body: object
  readonly warning?: string
}

const reject = (code: number, reason: string, message: string): Reply => ({
  code,
  body: { apiVersion: 'v1', kind: 'Status', metadata: {}, status: 'Failure', message, reason, code },
})

function findUnknownFields({ preconditions = {}, ...others }: Anything): readonly string[] {
  const { resourceVersion: _known, ...otherPreconditions } = preconditions
  return [...Object.keys(others), ...Object.keys(otherPreconditions).map((field) => `preconditions.${field}`)]
}

export function cozystackCredentials() {
  const history: { operation: string; at: string; by: string }[] = []
  const resourceVersion = () => String(history.length + 1)

  function read(): object {
    const [last] = history
    const origin = last?.operation === 'Mint' ? 'Minted' : 'Revoked'
    const application = { apiGroup: 'apps.cozystack.io', kind: 'Postgres', name: 'orders' }
    return {
      apiVersion,
      kind: 'Credential',
      metadata: { ...COZYSTACK_ACCOUNT, uid: 'uid-of-the-template', resourceVersion: resourceVersion() },
      spec: { application, user: 'web' },
      status: last
        ? { password: { origin, at: last.at, by: last.by }, history }
        : { password: { origin: 'NotIssued', at: null } },
    }
  }

  function issue(isMint: boolean, query: URLSearchParams, spec: Anything = {}): Reply {
    const problems = findUnknownFields(spec).map((field) => `unknown field "spec.${field}"`)
    if (problems.length > 0 && query.get('fieldValidation') === 'Strict') {
      const message = `CredentialRequest in version "v1alpha1" cannot be handled as a CredentialRequest: strict decoding error: ${problems.join(', ')}`
      return reject(400, 'BadRequest', message)
    }
    const wanted = spec.preconditions?.resourceVersion
    if (wanted && wanted !== resourceVersion()) return reject(409, 'Conflict', 'the credential has changed')

    const issuedAt = '2030-01-10T12:00:00Z'
    const isDryRun = query.has('dryRun')
    if (!isDryRun) history.unshift({ operation: isMint ? 'Mint' : 'Revoke', at: issuedAt, by: 'jane' })
    const status = { username: 'web', issuedAt, ...(isMint && !isDryRun && { password: COZYSTACK_PASSWORD }) }
    const warning = problems.map((problem) => `299 - ${JSON.stringify(problem)}`).join(', ')
    const body = { apiVersion, kind: 'CredentialRequest', metadata: {}, spec: {}, status }
    return { code: 201, body, ...(warning && { warning }) }
  }

  function respond(url: string, text: string): Reply {
    const { pathname, searchParams } = new URL(url, 'https://cozystack.invalid')
    const last = pathname.split('/').at(-1)
    if (last === 'mint' || last === 'revoke')
      return issue(last === 'mint', searchParams, JSON.parse(text).spec)
    if (last === COZYSTACK_ACCOUNT.name) return { code: 200, body: read() }
    if (last === 'credentials' && !searchParams.has('watch'))
      return { code: 200, body: { apiVersion, kind: 'CredentialList', metadata: {}, items: [read()] } }
    return reject(404, 'NotFound', 'the server could not find the requested resource')
  }

  return {
    /** The stored operations, the oldest first. */
    writes: () => history.map(({ operation }) => operation).toReversed(),
    respond,
    async fetch(request: Request): Promise<Response> {
      const { code, body, warning } = respond(request.url, await request.text())
      return Response.json(body, { status: code, headers: warning ? { warning } : {} })
    },
  }
}
