/** Decides which AccountSets may use the same client. */
import { hash } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import type { AdminClient } from '../../databases/connection.ts'
import type { Endpoint, HostAndPort } from '../../databases/endpoint.ts'
import { listPasswords } from '../../databases/passwords.ts'

/**
 * Computes the identities of an AccountSet for one host. An identity is a digest of everything that a login depends on. It
 * leaves out the name of the admin Secret, because each namespace may have its own copy.
 */
export function createIdentities(endpoint: Endpoint, { host, port, address }: HostAndPort) {
  const { engine, username, adminDatabase, adminAuth, tls } = endpoint
  // `allowOpenSessions` counts, because an AccountSet without it closes a client whose admin user cannot terminate sessions.
  // A neighbor with that setting may depend on the same client.
  const login = [engine, username, adminDatabase, adminAuth === 'token', endpoint.allowOpenSessions === true]
  const settings = digest([host, port, address, tls.mode, tls.ca, tls.cert, tls.key, ...login])
  const withPassword = (password: string | undefined): string => digest([settings, password])
  let last = { passwords: listPasswords(endpoint), identities: listPasswords(endpoint).map(withPassword) }

  /** Lists the identity of each password that the admin Secret holds now. The queue asks often, so the digests are cached. */
  function listCurrent(): readonly string[] {
    const passwords = listPasswords(endpoint.passwordSource?.current() ?? endpoint)
    if (!isDeepStrictEqual(passwords, last.passwords))
      last = { passwords, identities: passwords.map(withPassword) }
    return last.identities
  }
  return { withPassword, listCurrent }
}

export const digestCredentials = ({ username, password, tls }: Endpoint): string =>
  digest([username, password, tls.key])

/** The value of `status.adminUserId`. It is the same under every hostname of the server, and involves no secret. */
export const identifyAdminUser = ({ instanceId }: AdminClient, { engine, username }: Endpoint): string =>
  digest([engine, instanceId, username]).slice(0, 16)

const digest = (values: readonly unknown[]): string => hash('sha256', JSON.stringify(values))
