/** The API of one account, `web`, for tests of `kubectl mint -- COMMAND`. */
import type { Anything } from '../kube.ts'

const apiVersion = 'credentials.cozystack.io/v1alpha1'
const metadata = { name: 'web', namespace: 'default', uid: 'u' }

/** `refuse` sees each call before it is served, and may return a status code. */
export function account(refuse: (call: string) => number | undefined = () => undefined) {
  const state = {
    origin: 'NotIssued',
    id: '',
    version: 1,
    applied: 'True',
    address: undefined as string | undefined,
    accountSet: undefined as string | undefined,
    tls: undefined as object | undefined,
    writes: [] as string[],
  }
  function respond(url: string, spec: Anything): [number, object] {
    const call = /\/((?:mint|revoke)(?:\?dryRun)?)/.exec(url)?.[1] ?? 'get'
    const refusal = refuse(call)
    const isStale = spec?.preconditions?.uid && spec.preconditions.resourceVersion !== `${state.version}`
    const code = refusal ?? (isStale ? 409 : 200)
    if (code !== 200) return [code, { kind: 'Status', code, reason: 'No', message: `no ${call}` }]
    if (call === 'get') {
      const { origin, id, applied, version } = state
      const conditions = [{ type: 'Applied', status: applied, message: 'pending' }]
      const status = { password: { origin, id, at: 'now', by: 'jane' }, history: [{ at: 'now' }], conditions }
      return [
        200,
        {
          apiVersion,
          kind: 'Credential',
          metadata: { ...metadata, resourceVersion: `${version}` },
          spec: { user: 'web', address: state.address },
          status,
        },
      ]
    }
    if (!call.endsWith('dryRun')) {
      state.writes.push(call)
      Object.assign(state, {
        origin: call === 'mint' ? 'Minted' : 'Revoked',
        // The first mint has the id `mint`, and later ones each have their own.
        id: state.writes.length === 1 ? call : `${call}-${state.writes.length}`,
        version: state.version + 1,
      })
    }
    const expiresAt = spec.expirationSeconds && 'later'
    const status = {
      username: 'web',
      password: 'hunter2',
      issuedAt: 'now',
      id: state.id,
      expiresAt,
      address: state.address,
      accountSet: state.accountSet,
      tls: state.tls,
    }
    return [201, { apiVersion, kind: 'CredentialRequest', metadata, status }]
  }
  return Object.assign(state, { respond })
}
