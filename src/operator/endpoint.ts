/** Where the server is and how to log in, from the AccountSet and its admin Secret. No message quotes a value. */
import { textAt } from '../core/json.ts'
import { decodeData } from '../core/text.ts'
import type { Secret } from '../k8s/objects.ts'
import type { AccountSet, ServerSpec } from './account-set.ts'
import type { Endpoint, HostAndPort } from './database.ts'
import { SERVERS } from './servers/index.ts'

/** The AccountSet and its Secrets do not describe a login. The message is safe to show. */
export class EndpointError extends Error {}

type Field = keyof NonNullable<ServerSpec['adminSecretKeys']>
type Fields = { readonly [field in Field]?: string | undefined }

/** As CloudNativePG, Crossplane and AWS Secrets Manager name them. */
const USUAL_KEYS: Readonly<Record<Field, readonly string[]>> = {
  username: ['username'],
  password: ['password'],
  host: ['host', 'endpoint'],
  port: ['port'],
  database: ['dbname', 'database'],
}

/** CloudNativePG writes this as the database of its superuser. */
const ANY_DATABASE = '*'

const readKey = (secret: Secret, key: string): string | undefined =>
  decodeData(textAt(secret.data, key)) || undefined

/** `ca` is the Secret that `tls.caSecret` names. Throws an `EndpointError`. */
export function readEndpoint(
  { metadata, spec: { server } }: AccountSet,
  admin: Secret,
  ca?: Secret,
): Endpoint {
  const fields = readFields(server, admin)
  const lacks = (what: string, remedy: string) =>
    new EndpointError(`Secret "${server.adminSecret}" has no ${what}: ${remedy}`)

  const username = server.adminUser ?? fields.username
  if (!username) throw lacks('user name', 'add the key username, or set spec.server.adminUser')
  const tls = readTls(server, admin, ca)
  if (!fields.password && !tls.cert)
    throw lacks(
      'password',
      'add the key password, set spec.server.adminSecretKeys.password, or add a client certificate in tls.crt and tls.key',
    )
  const host = server.host ?? fields.host?.trim()
  if (!host) throw lacks('host', 'set spec.server.host')

  const where = `Secret "${server.adminSecret}"`
  const named = parseHost(host, metadata.namespace, server.host ? 'spec.server.host' : `the host in ${where}`)
  const port =
    server.port ?? named.port ?? parsePort(fields.port, where) ?? SERVERS[server.engine].defaultPort
  const replicas = (server.replicas ?? []).map((replica) => ({
    port,
    ...parseHost(replica, metadata.namespace, 'an entry of spec.server.replicas'),
  }))
  const database = server.database ?? (fields.database === ANY_DATABASE ? undefined : fields.database)
  const { engine, adminDatabase } = server
  return {
    engine,
    host: named.host,
    port,
    username,
    password: fields.password,
    database,
    adminDatabase,
    replicas,
    allowOpenSessions: server.allowOpenSessions,
    tls,
  }
}

/** A key that the AccountSet names comes first, then the usual keys, then the parts of `uri`. */
function readFields({ adminSecretKeys = {} }: ServerSpec, admin: Secret): Fields {
  const inUri = readUri(admin)
  function read(field: Field): string | undefined {
    const given = adminSecretKeys[field]
    if (given === undefined)
      return USUAL_KEYS[field].map((key) => readKey(admin, key)).find(Boolean) ?? inUri[field]
    const value = readKey(admin, given)
    if (value) return value
    throw new EndpointError(
      `Secret "${admin.metadata.name}" has no key ${given}: correct spec.server.adminSecretKeys.${field}`,
    )
  }
  return {
    username: read('username'),
    password: read('password'),
    host: read('host'),
    port: read('port'),
    database: read('database'),
  }
}

/** An invalid URI counts as none, because the other keys may be enough. */
function readUri(admin: Secret): Fields {
  const decode = (part: string) => decodeURIComponent(part) || undefined
  try {
    const { username, password, hostname, port, pathname } = new URL(readKey(admin, 'uri') ?? '')
    return {
      username: decode(username),
      password: decode(password),
      host: decode(hostname),
      port: decode(port),
      database: decode(pathname.slice(1)),
    }
  } catch {
    return {}
  }
}

function readTls(
  { tls: { mode = 'verify-full' } = {} }: ServerSpec,
  admin: Secret,
  caSecret?: Secret,
): Endpoint['tls'] {
  if (mode === 'disable') return { mode }
  const ca = readKey(caSecret ?? admin, 'ca.crt')
  if (caSecret && !ca)
    throw new EndpointError(
      `Secret "${caSecret.metadata.name}" has no key ca.crt: add the server's CA, or correct spec.server.tls.caSecret`,
    )
  const [cert, key] = [readKey(admin, 'tls.crt'), readKey(admin, 'tls.key')]
  if (Boolean(cert) !== Boolean(key))
    throw new EndpointError(
      `Secret "${admin.metadata.name}" has only one of tls.crt and tls.key: a client certificate needs both`,
    )
  return { mode, ca, cert, key }
}

const BARE_IPV6 = /^[0-9a-f.]*(:[0-9a-f.]*){2,}$/i
const HOST_AND_PORT = /^(?:(?<name>[-.\w]+)|\[(?<ipv6>[0-9a-f:.]+)\])(?::(?<port>\d+))?$/i

/** Reads HOST or HOST:PORT. */
function parseHost(
  text: string,
  namespace: string,
  what: string,
): { readonly host: string; readonly port?: number } {
  if (BARE_IPV6.test(text)) return { host: text }
  const { name, ipv6, port: portText } = HOST_AND_PORT.exec(text)?.groups ?? {}
  const host = name ? qualify(name, namespace) : ipv6
  if (!host) throw new EndpointError(`${what} is not valid: write it as HOST or HOST:PORT`)
  const port = parsePort(portText, what)
  return port ? { host, port } : { host }
}

/** A name without a dot is a Service beside the AccountSet. The operator and the clients run in other namespaces. */
const qualify = (name: string, namespace: string): string =>
  name.includes('.') || name === 'localhost' ? name : `${name}.${namespace}.svc`

function parsePort(text: string | undefined, where: string): number | undefined {
  if (text === undefined) return undefined
  const port = Number(text)
  if (Number.isInteger(port) && port >= 1 && port <= 65_535) return port
  throw new EndpointError(`the port in ${where} must be a number from 1 to 65535`)
}

/** Where clients connect, as SCHEME://HOST:PORT/DATABASE. Throws an `EndpointError`. */
export function toAddress({ metadata, spec: { server } }: AccountSet, endpoint: Endpoint): string {
  const client = server.clientHost
    ? parseHost(server.clientHost, metadata.namespace, 'spec.server.clientHost')
    : {}
  const { host, port }: HostAndPort = { ...endpoint, ...client }
  const path = endpoint.database ? `/${encodePath(endpoint.database)}` : ''
  return `${SERVERS[server.engine].scheme}://${host.includes(':') ? `[${host}]` : host}:${port}${path}`
}

/** An address must not contain the characters that `encodeURIComponent` leaves alone either. */
const encodePath = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16)}`)
