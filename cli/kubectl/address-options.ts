/** Passes the options of an account's address, such as `?sslmode=verify-full`, and its TLS settings on to a command. */
import type { ServerAddress } from '../../src/core/server-address.ts'
import type { TlsWithFile } from '../../src/core/tls-options.ts'

export type Environment = Readonly<Record<string, string | undefined>>

/**
 * The libpq environment variable for each address option that is passed on. Options that name a key or a file to write
 * are left out, because the author of an address must not choose those for the user.
 */
export const LIBPQ_VARIABLES: ReadonlyMap<string, string> = new Map([
  ['application_name', 'PGAPPNAME'],
  ['channel_binding', 'PGCHANNELBINDING'],
  ['connect_timeout', 'PGCONNECT_TIMEOUT'],
  ['options', 'PGOPTIONS'],
  ['sslmode', 'PGSSLMODE'],
  ['sslrootcert', 'PGSSLROOTCERT'],
  ['target_session_attrs', 'PGTARGETSESSIONATTRS'],
])

/**
 * Lowers `verify-full` to `verify-ca` for a connection through a tunnel. The certificate does not name a tunnel, so a
 * client that verifies the host it connects to can verify only the CA.
 */
export const throughTunnel = (tls: TlsWithFile | undefined): TlsWithFile | undefined =>
  tls?.mode === 'verify-full' ? { ...tls, mode: 'verify-ca' } : tls

/**
 * Adds the address options and the TLS settings to `env`. Variables that are already set take precedence over the
 * address, and the address over `tls`. `dropped` names the options that have no variable.
 */
export function withAddressOptions(
  env: Environment,
  address: ServerAddress | undefined,
  tunnel: { readonly host: string } | undefined,
  tls?: TlsWithFile,
): { readonly env: Environment; readonly dropped: readonly string[] } {
  if (!address) return { env: { ...env, ...libpqTls(env, tunnel ? throughTunnel(tls) : tls) }, dropped: [] }
  const isPostgresql = address.scheme === 'postgresql' || address.scheme === 'postgres'
  const [, query = ''] = address.rest.split('?')
  const result = { ...env }
  const dropped: string[] = []
  // libpq does not read "+" as a space.
  for (const [name, value] of new URLSearchParams(query.replaceAll('+', '%2B'))) {
    const variable = isPostgresql ? LIBPQ_VARIABLES.get(name) : undefined
    if (variable) result[variable] = env[variable] || value
    else dropped.push(name)
  }
  if (isPostgresql) Object.assign(result, libpqTls(result, tls))
  // The certificate names the server, not the tunnel. libpq connects to PGHOSTADDR, and checks the name in PGHOST.
  const checksName = result.PGSSLMODE === 'verify-full' || result.PGSSLROOTCERT === 'system'
  if (isPostgresql && tunnel && checksName) {
    result.PGHOST = address.host
    result.PGHOSTADDR = tunnel.host
  }
  return { env: result, dropped }
}

function libpqTls(env: Environment, tls: TlsWithFile | undefined): Environment {
  if (!tls) return {}
  const caFile = env.PGSSLROOTCERT || tls.caFile
  return { PGSSLMODE: env.PGSSLMODE || tls.mode, ...(caFile && { PGSSLROOTCERT: caFile }) }
}
