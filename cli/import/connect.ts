/** Finds the admin credentials and a route to the server: directly, or through a tunnel to a Service. */

import type { V1Service } from '@kubernetes/client-node'
import { isOwnDatabase } from '../../controllers/databases/access.ts'
import { readEndpoint } from '../../controllers/databases/admin-secret/endpoint.ts'
import type { Endpoint, HostAndPort } from '../../controllers/databases/endpoint.ts'
import { nameOf } from '../../controllers/databases/errors.ts'
import { SERVERS } from '../../controllers/databases/index.ts'
import { tryEachPassword } from '../../controllers/databases/passwords.ts'
import { decodeData } from '../../src/core/text.ts'
import type { AccountSet, ServerSpec } from '../../src/k8s/crds/account-set.ts'
import type { Secret } from '../../src/k8s/objects.ts'
import type { ClusterReader } from '../shared/cluster/reader.ts'
import type { PodPort } from '../shared/k8s/endpoint-slices.ts'
import { type Route, routeToService } from '../shared/k8s/node-route.ts'
import { findEndpointPods, findServiceOf, requireTunnelService } from './cluster/service.ts'
import { ImportError } from './findings.ts'
import { runAll, stopFor } from './stops.ts'

export type OpenTunnel = (route: Route) => Promise<{ host: string; port: number; close: () => void }>

/** How this machine reaches a server. */
export interface ServerPath {
  /** The Service that the host names. */
  readonly service: V1Service | undefined
  /** The route for a tunnel. Undefined for a direct connection. */
  readonly route: Route | undefined
}

export interface Target extends ServerPath {
  /** The namespace of the AccountSet. */
  readonly namespace: string
  readonly endpoint: Endpoint
  /** The application's databases. The main one (`--database`) comes first. */
  readonly databases: readonly [string, ...string[]]
  /** The pods of `service`, if it has no selector. */
  readonly endpointPods: readonly PodPort[]
  readonly adminSecret: Secret
  /** The host of `spec.server.clientHost`, such as a pooler's. */
  readonly clientHost: string | undefined
}

export async function findTarget(
  reader: ClusterReader,
  namespace: string,
  server: ServerSpec,
): Promise<Target> {
  async function readSecret(name: string, flag: string): Promise<Secret> {
    const secret = await reader.get('v1/secrets', name, namespace)
    if (secret) return secret
    throw new ImportError(
      `the namespace ${namespace} has no Secret "${name}": correct ${flag} or --namespace`,
    )
  }
  const caName = server.tls?.caSecret
  const [adminSecret, ca] = await runAll([
    () => readSecret(server.adminSecret, '--admin-secret'),
    async () => (caName === undefined ? undefined : readSecret(caName, '--tls-ca-secret')),
  ])
  const endpoint = readEndpoint({ metadata: { namespace }, spec: { server } } as AccountSet, adminSecret, ca)

  const [databases, { service, route }] = await runAll([
    async () => listDatabases(server, endpoint),
    () => findServerPath(reader, namespace, server, endpoint),
  ])
  const endpointPods = service ? await findEndpointPods(reader, service, endpoint.port) : []
  const clientHost = server.clientHost?.replace(/:\d+$/, '')
  return { namespace, endpoint, databases, adminSecret, service, route, endpointPods, clientHost }
}

function listDatabases(server: ServerSpec, { database }: Endpoint): Target['databases'] {
  if (!database)
    throw new ImportError(
      `Secret "${server.adminSecret}" names no database: give the application's in --database`,
    )
  const databases = [
    database,
    ...(server.additionalDatabases ?? []).filter((name) => name !== database),
  ] as const
  const own = databases.filter(isOwnDatabase)
  stopFor(own.map((name) => `"${name}" is one of the server's own databases: give the application's`))
  return databases
}

/**
 * Finds the Service that the host names and the route to the server. The route prefers `server.tunnel` to that Service.
 * In a pod, there is no route, because the connection is always direct.
 */
export async function findServerPath(
  reader: ClusterReader,
  namespace: string,
  { tunnel }: ServerSpec,
  { host, port }: HostAndPort,
): Promise<ServerPath> {
  const service = await findServiceOf(reader, host)
  if (tunnel) {
    const route = routeToService(namespace, tunnel)
    if (route) await requireTunnelService(reader, namespace, tunnel)
    return { service, route }
  }
  if (!service || service.spec?.externalName) return { service, route: undefined }
  const { name = '', namespace: serviceNamespace = namespace } = service.metadata ?? {}
  return { service, route: routeToService(serviceNamespace, { service: name, port }) }
}

/** A server that has accepted the admin credentials. */
export interface ConnectedServer {
  /** The endpoint, with the admin password that the server has accepted. */
  readonly endpoint: Endpoint
  readonly host: HostAndPort
}

/** Logs in as the operator would, runs `work`, and closes the tunnel. */
export const withConnection = <T>(
  target: Target,
  openTunnel: OpenTunnel,
  work: (connected: ConnectedServer) => Promise<T>,
): Promise<T> =>
  withHost(target, openTunnel, async (host) => work({ endpoint: await logIn(target.endpoint, host), host }))

/** Opens the tunnel if the path has one, runs `work` with the address to connect to, and closes the tunnel. */
export async function withHost<T>(
  { endpoint, service, route }: ServerPath & Pick<Target, 'endpoint'>,
  openTunnel: OpenTunnel,
  work: (host: HostAndPort) => Promise<T>,
): Promise<T> {
  const tunnel = route && (await openTunnel(route))
  try {
    return await work({
      // The certificate must have the host's name, also through a tunnel.
      host: endpoint.host,
      port: tunnel?.port ?? endpoint.port,
      address: tunnel?.host ?? service?.spec?.externalName,
      displayName: nameOf(endpoint),
    })
  } finally {
    tunnel?.close()
  }
}

async function logIn(endpoint: Endpoint, host: HostAndPort): Promise<Endpoint> {
  let lastTried = endpoint
  const connect = tryEachPassword((candidate) => {
    lastTried = candidate
    return SERVERS[endpoint.engine].connect(candidate, host)
  })
  const connection = await connect(endpoint, host)
  try {
    await connection.requireWritable()
    return lastTried
  } finally {
    connection.close()
  }
}

/**
 * Returns the key of the Secret whose whole value is the password. There is none if the password is part of a URI or of
 * JSON.
 */
export const findPasswordKey = ({ data = {} }: Secret, { password }: Endpoint): string | undefined =>
  Object.keys(data).find((key) => password !== undefined && decodeData(data[key]) === password)
