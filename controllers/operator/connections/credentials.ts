/** Turns the admin credentials of one AccountSet into logins to one host, and decides which pooled clients it may use. */
import type { Endpoint, HostAndPort } from '../../databases/endpoint.ts'
import { isRejectedLogin, listPasswords } from '../../databases/passwords.ts'
import type { PooledClient } from './clients.ts'
import type { SharedHost } from './hosts.ts'
import { createIdentities, digestCredentials } from './identity.ts'
import type { LoginRequest } from './logins.ts'
import type { Pool } from './pool.ts'

export function createCredentials(pool: Pool, endpoint: Endpoint, host: HostAndPort, shared: SharedHost) {
  const { withPassword, listCurrent } = createIdentities(endpoint, host)
  /**
   * The identity whose password this AccountSet has last seen to work, on a client that logged in after it asked for one.
   * Once that password has left the admin Secret, the AccountSet may use only the clients opened so far, up to `lastSerial`.
   */
  let proven: { readonly identity: string; lastSerial?: number } | undefined

  /** Whether the AccountSet may reuse this client, because it has proved the client's identity. */
  function isOwn({ identity, serial }: PooledClient): boolean {
    if (proven?.identity !== identity) return false
    if (listCurrent().includes(identity)) return true
    proven.lastSerial ??= pool.clients.lastSerial
    return serial <= proven.lastSerial
  }

  const errorOf = (candidate: Endpoint): unknown => pool.logins.historyOf(toLogin(candidate)).error
  const listLatest = () => listPasswords(endpoint.passwordSource?.current() ?? endpoint)

  /** Throws the last error of a rejected password if the admin Secret has lost it during the pause before this retry. */
  async function skipIfCorrected(candidate: Endpoint): Promise<void> {
    const error = errorOf(candidate)
    if (!isRejectedLogin(error)) return
    await endpoint.passwordSource?.refresh()
    if (!listLatest().includes(candidate.password)) throw error
  }

  async function connect(candidate: Endpoint) {
    await skipIfCorrected(candidate)
    // The driver gets only this password, because each password has its own identity. `member.ts` tries the others.
    const fixed = { ...candidate, passwordSource: undefined, otherPasswords: undefined }
    const client = await pool.connect(fixed, host)
    // Only a replica has an `address`. A primary that is also listed as a replica counts as a second server with its own
    // limits, or a sweep could wait for the place that it holds itself.
    const role = host.address === undefined ? 'primary' : 'replica'
    pool.hosts.recordLogin(shared, {
      instanceId: `${role} ${client.instanceId}`,
      address: `${client.remoteAddress}:${host.port}`,
      credentials: digestCredentials(candidate),
    })
    return client
  }

  function toLogin(candidate: Endpoint): LoginRequest {
    const { username, password, passwordHint } = candidate
    const identity = withPassword(password)
    return {
      // The key includes the hint, because the hint appears in the error and describes one particular admin Secret.
      key: JSON.stringify([identity, passwordHint]),
      identity,
      username,
      host: shared,
      // The status reported a rejection of the passwords that `endpoint` was created with, not of any later one.
      wasRejected: endpoint.wasRejected === true && listPasswords(endpoint).includes(password),
      connect: () => connect(candidate),
    }
  }

  /**
   * Throws the last error of a rejected password without trying it again, if the admin Secret has another password that has
   * not failed. The more promising password then does not wait for a slow rejection. It also throws during a back-off, in
   * which the reconciliations go on, so that they notice a new Secret or a revocation.
   */
  function skipIfKnownToFail(candidate: Endpoint): void {
    const error = errorOf(candidate)
    if (!isRejectedLogin(error)) return
    const hasOtherPassword = !listLatest().every((password) => errorOf({ ...candidate, password }))
    if (hasOtherPassword || pool.logins.isBackingOff(toLogin(candidate), endpoint.isQuietSince)) throw error
  }

  function recordProof({ identity }: PooledClient): void {
    proven = { identity }
  }

  return { listCurrent, isOwn, toLogin, skipIfKnownToFail, recordProof }
}
