/** The connections that the components need (docs/installation/production-checklist.md). */

import { isIP } from 'node:net'
import { readEndpoint } from '../../../controllers/databases/admin-secret/endpoint.ts'
import { EndpointError } from '../../../controllers/databases/admin-secret/endpoint-error.ts'
import { isLoopback } from '../../../src/core/loopback.ts'
import type { AccountSet } from '../../../src/k8s/crds/account-set.ts'
import type { Secret } from '../../../src/k8s/objects.ts'
import type { ClusterReader } from '../../shared/cluster/reader.ts'
import { lookUpServiceHost, undefinedIfUnreadable } from '../../shared/cluster/service-host.ts'
import { type Installation, setting } from '../installation.ts'
import { readAccountSets } from '../live.ts'
import type { Connection, Port } from './policies.ts'

const tcp = (port: number | string): Port => ({ protocol: 'TCP', port })
const udp = (port: number | string): Port => ({ protocol: 'UDP', port })

/** The ports of the cluster's DNS pods. Those of OpenShift listen on 5353. */
const DNS_PORTS = [53, 5353]

export const DNS: Connection = {
  direction: 'egress',
  activity: 'resolving hostnames',
  ports: [...DNS_PORTS, 'dns'].map(udp),
  rule: { ports: DNS_PORTS.flatMap((port) => [udp(port), tcp(port)]) },
}

/** The ports of the cluster-local gateway's pods: 8081 (Kourier and Istio) or 8080 (Contour). */
const GATEWAY_PORTS = [8081, 8080].map(tcp)

export const KNATIVE_GATEWAY: Connection = {
  direction: 'egress',
  activity: "calling the mint service through Knative's gateway",
  ports: GATEWAY_PORTS,
  rule: { ports: GATEWAY_PORTS, to: [{ namespaceSelector: {} }] },
}

/** Reads the addresses and the port behind the Service "kubernetes", because those are what a policy sees. */
export async function readApiServer(reader: ClusterReader) {
  const slice = await reader.get('discovery.k8s.io/v1/endpointslices', 'kubernetes', 'default')
  const port = slice?.ports?.[0]?.port ?? 443
  const name = `kube-apiserver on port ${port}`
  const connection: Connection = {
    direction: 'egress',
    activity: `calling ${name}`,
    ports: [tcp(port)],
    addresses: slice?.endpoints?.flatMap(({ addresses }) => addresses) ?? [],
    rule: { ports: [tcp(port)] },
  }
  return { name, port, connection }
}

/** Calls of the mint service. On Knative, they arrive at the queue proxy, whose second port is for TLS. */
export function incomingCalls(installation: Installation): Connection {
  const [port, ...alternatives] = installation.knative
    ? [8012, 8112]
    : [Number(setting(installation, 'PORT') ?? 8080), 'https']
  return {
    direction: 'ingress',
    activity: `being called on port ${port}`,
    ports: [port, ...alternatives].map(tcp),
    rule: { ports: [tcp(port)] },
  }
}

/** What the operator needs to reach the servers of these AccountSets. It skips what the user may not read. */
export async function readDatabaseConnections(
  reader: ClusterReader,
  namespace: string | undefined,
  isServed: (namespace: string) => boolean,
): Promise<readonly Connection[]> {
  const sets = (await readAccountSets(reader, namespace).catch(undefinedIfUnreadable)) ?? []
  const connections: Connection[] = []
  for (const set of sets.filter(({ metadata }) => isServed(metadata.namespace)))
    for (const { host, port } of await findServers(reader, set)) {
      // A proxy in the operator's pod is not subject to policies.
      if (isLoopback(host)) continue
      if (!isIP(host)) connections.push(DNS)
      const ports = (await findPodPorts(reader, host, port)).map(tcp)
      const activity = `reaching databases on port ${ports[0]?.port}`
      connections.push({ direction: 'egress', activity, ports, rule: { ports } })
    }
  return connections
}

/** Stands in for an admin Secret that does not exist yet, so that the address comes from the spec alone. */
const placeholderFor = ({ spec, metadata }: AccountSet): Secret => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name: spec.server.adminSecret, namespace: metadata.namespace },
  data: { username: btoa('admin'), password: btoa('unused') },
})

/**
 * Returns the primary and the replicas of an AccountSet. Empty if its admin Secret is unreadable or invalid. The status
 * already reports an invalid one.
 */
async function findServers(reader: ClusterReader, set: AccountSet) {
  const admin = await reader
    .get('v1/secrets', set.spec.server.adminSecret, set.metadata.namespace)
    .then((secret) => secret ?? placeholderFor(set), undefinedIfUnreadable)
  try {
    if (!admin) return []
    // Only the hosts matter here, so the Secret with the CA is not read.
    const server = { ...set.spec.server, tls: { mode: 'require' } } as const
    const { host, port, replicas = [] } = readEndpoint({ ...set, spec: { ...set.spec, server } }, admin)
    return [{ host, port }, ...replicas]
  } catch (error) {
    if (error instanceof EndpointError) return []
    throw error
  }
}

/**
 * The pod's port behind a Service. A named target port is returned together with the Service's port, which is usually
 * its number.
 */
async function findPodPorts(reader: ClusterReader, host: string, port: number) {
  const found = await lookUpServiceHost(reader, host.toLowerCase()).catch(undefinedIfUnreadable)
  const { ports = [], clusterIP } = found?.service?.spec ?? {}
  const target = clusterIP === 'None' ? port : (ports.find((each) => each.port === port)?.targetPort ?? port)
  return typeof target === 'string' ? [port, target] : [target]
}
