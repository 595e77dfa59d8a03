/**
 * Reads the server's address, TLS settings and admin credentials from an AccountSet and its admin Secret. Error messages
 * never quote a value from the Secret.
 */

import { qualifyHost } from '../../../src/core/service-host.ts'
import type { AccountSet, ServerSpec } from '../../../src/k8s/crds/account-set.ts'
import type { Secret } from '../../../src/k8s/objects.ts'
import { fieldAt, type Message, message } from '../../core/message.ts'
import type { Endpoint, HostAndPort } from '../endpoint.ts'
import { SERVERS } from '../index.ts'
import { readAdminCredentials } from './credentials.ts'
import { readPem } from './decode.ts'
import { EndpointError } from './endpoint-error.ts'

/** Builds the `Endpoint` of an AccountSet. `ca` is the Secret that `tls.caSecret` names. Throws an `EndpointError`. */
export function readEndpoint(
  { metadata, spec: { server } }: AccountSet,
  admin: Secret,
  ca?: Secret,
): Endpoint {
  const tls = readTls(server, admin, ca)
  const credentials = readAdminCredentials(server, admin, Boolean(tls.cert))
  const { username, password, passwordHint, otherPasswords, host, database } = credentials

  const where = `Secret "${server.adminSecret}"`
  const named = parseHost(
    host,
    metadata.namespace,
    server.host ? fieldAt('spec.server.host') : `the host in ${where}`,
  )
  const port =
    server.port ?? named.port ?? parsePort(credentials.port, where) ?? SERVERS[server.engine].defaultPort
  const replicas = (server.replicas ?? []).map((replica) => ({
    port,
    ...parseHost(replica, metadata.namespace, message`an entry of ${fieldAt('spec.server.replicas')}`),
  }))
  const { engine, adminDatabase } = server
  return {
    engine,
    host: named.host,
    port,
    username,
    password,
    passwordHint,
    otherPasswords,
    database,
    additionalDatabases: server.additionalDatabases,
    owners: server.owners,
    createDatabase: server.createDatabase,
    adminDatabase,
    replicas,
    ...(server.replicas?.length === 0 && { hasOnlyIdleReplicas: true }),
    allowOpenSessions: server.allowOpenSessions,
    adminAuth: server.adminAuth,
    poolerAuth: server.poolerAuth,
    tls,
  }
}

function readTls(
  { tls: { mode = 'verify-full' } = {} }: ServerSpec,
  admin: Secret,
  caSecret?: Secret,
): Endpoint['tls'] {
  if (mode === 'disable') return { mode }
  const ca = readPem(caSecret ?? admin, 'ca.crt')
  if (caSecret && !ca)
    throw new EndpointError(
      message`Secret "${caSecret.metadata.name}" has no key ca.crt: add the server's CA, or correct ${fieldAt('spec.server.tls.caSecret')}`,
    )
  // verify-ca does not check the hostname. With the public CAs, which sign for anybody, it would accept any server.
  if (mode === 'verify-ca' && !ca)
    throw new EndpointError(
      message`${fieldAt('spec.server.tls.mode')} is verify-ca, which needs the server's CA: set ${fieldAt('spec.server.tls.caSecret')}, or add ca.crt to Secret "${admin.metadata.name}"`,
    )
  const [cert, key] = [readPem(admin, 'tls.crt'), readPem(admin, 'tls.key')]
  if (Boolean(cert) !== Boolean(key))
    throw new EndpointError(
      `Secret "${admin.metadata.name}" has only one of tls.crt and tls.key: a client certificate needs both`,
    )
  return { mode, ca, cert, key }
}

const BARE_IPV6 = /^[0-9a-f.]*(:[0-9a-f.]*){2,}$/i
const HOST_AND_PORT = /^(?:(?<name>[-.\w]+)|\[(?<ipv6>[0-9a-f:.]+)\])(?::(?<port>\d+))?$/i

/** Reads HOST or HOST:PORT. A bare Service name becomes NAME.NAMESPACE.svc, so that it resolves in every namespace. */
function parseHost(
  text: string,
  namespace: string,
  what: Message,
): { readonly host: string; readonly port?: number } {
  if (BARE_IPV6.test(text)) return { host: text }
  const { name, ipv6, port: portText } = HOST_AND_PORT.exec(text)?.groups ?? {}
  const host = name ? qualifyHost(name, namespace) : ipv6
  if (!host) throw new EndpointError(message`${what} is not valid: write it as HOST or HOST:PORT`)
  const port = parsePort(portText, what)
  return port ? { host, port } : { host }
}

function parsePort(text: string | undefined, where: Message): number | undefined {
  if (text === undefined) return undefined
  const port = Number(text)
  if (Number.isInteger(port) && port >= 1 && port <= 65_535) return port
  throw new EndpointError(message`the port in ${where} must be a number from 1 to 65535`)
}

/** Parses `spec.server.clientHost`, if it is set. Throws an `EndpointError` if it is invalid. */
export const readClientHost = ({ metadata, spec: { server } }: AccountSet) =>
  server.clientHost
    ? parseHost(server.clientHost, metadata.namespace, fieldAt('spec.server.clientHost'))
    : undefined

/** Where clients connect, as SCHEME://HOST:PORT[/DATABASE]: `clientHost`, or else the server. A bad `clientHost` throws. */
export function toAddress(set: AccountSet, endpoint: Endpoint): string {
  const { server } = set.spec
  const { host, port }: HostAndPort = { ...endpoint, ...readClientHost(set) }
  const path = endpoint.database ? `/${encodePath(endpoint.database)}` : ''
  return `${SERVERS[server.engine].scheme}://${host.includes(':') ? `[${host}]` : host}:${port}${path}`
}

/**
 * Percent-encodes a database name, including the characters `!'()*`, which `encodeURIComponent` keeps but an address must
 * not contain.
 */
const encodePath = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16)}`)
