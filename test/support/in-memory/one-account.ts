/** The API of one account, `web`, for tests of `kubectl mint -- COMMAND`. */
import type { Anything } from '../kube.ts'

const apiVersion = 'credentials.cozystack.io/v1alpha1'
const metadata = { name: 'web', namespace: 'default', uid: 'u' }

/** `refuse` sees each call before it is served, and may return a status code. */
export function account(refuse: (call: string, spec: Anything) => number | undefined = () => undefined) {
  const state = {
    origin: 'NotIssued',
    id: '',
    version: 1,
    applied: 'True',
    address: undefined as string | undefined,
    accountSet: undefined as string | undefined,
    tls: undefined as object | undefined,
    maxExpirationSeconds: undefined as number | undefined,
    writes: [] as string[],
    /** The TTL that the last mint asked for. */
    requestedTtl: undefined as number | undefined,
  }
  function write(call: string, spec: Anything): void {
    state.writes.push(call)
    if (call === 'mint') state.requestedTtl = spec.expirationSeconds
    Object.assign(state, {
      origin: call === 'mint' ? 'Minted' : 'Revoked',
      // The first mint has the id `mint`, and later ones each have their own.
      id: state.writes.length === 1 ? call : `${call}-${state.writes.length}`,
      version: state.version + 1,
    })
  }
  function respond(url: string, spec: Anything): [number, object] {
    const call = /\/((?:mint|revoke)(?:\?dryRun)?)/.exec(url)?.[1] ?? 'get'
    const refusal = refuse(call, spec)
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
          spec: { user: 'web', address: state.address, maxExpirationSeconds: state.maxExpirationSeconds },
          status,
        },
      ]
    }
    if (!call.endsWith('dryRun')) write(call, spec)
    const expiresAt = (spec.expirationSeconds ?? state.maxExpirationSeconds) && 'later'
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
