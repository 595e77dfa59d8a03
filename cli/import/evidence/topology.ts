/** Resolves hostnames and session addresses, and identifies the workloads that run the server and its poolers. */

import { isIP } from 'node:net'
import type { V1Service } from '@kubernetes/client-node'
import { isLoopback } from '../../../src/core/loopback.ts'
import { parseServiceHost } from '../../../src/core/service-host.ts'
import type { Container } from '../cluster/inputs.ts'
import type { Inventory } from '../cluster/inventory.ts'
import { type Template, titleOf, type Workload } from '../cluster/workloads.ts'
import type { Target } from '../connect.ts'
import type { Sessions } from '../findings.ts'

/**
 * What a host leads to: this server, certainly another database server, or something unknown, which could be a replica,
 * a pooler or an alias.
 */
export type HostKind = 'server' | 'other' | 'unknown'

export interface Topology {
  /** Determines what a host leads to. `namespace` is that of the pod that resolves the name. */
  readonly classifyHost: (host: string, namespace: string) => HostKind
  readonly isNamedIn: (text: string, namespace: string) => boolean
  /** Whether the workload runs this or another database server. Its first container is then the server itself. */
  readonly isServer: (workload: Template) => boolean
  /** The workload whose pod has this address. */
  readonly workloadAt: (address: string | null) => Workload | undefined
  /** Whether the address reveals nothing about the client, as with a Unix socket, a tunnel or a service mesh. */
  readonly isOpaque: (address: string | null) => boolean
}

const POOLER_IMAGE = /pgbouncer|pgpool|pgcat|odyssey|proxysql|maxscale/i
const DATABASE_IMAGE = /(^|\/)(postgres(ql)?|mysql|mariadb)(-repmgr|-galera)?([:@]|$)/

export const isPooler = ({ image }: Pick<Container, 'image'>): boolean => POOLER_IMAGE.test(image)

export const isOperator = ({ podLabels }: Template): boolean =>
  podLabels['app.kubernetes.io/name'] === 'mintonce' &&
  podLabels['app.kubernetes.io/component'] === 'operator'

/**
 * Whether the workload runs a database server. One that only runs a command in the server's image is a client, such as
 * a backup.
 */
function runsDatabase({ kind, spec, podLabels }: Template): boolean {
  if (podLabels['cnpg.io/podRole'] === 'instance') return true
  const { image = '', command } = spec.containers[0] ?? {}
  return DATABASE_IMAGE.test(image) && (kind === 'StatefulSet' || (kind === 'Deployment' && !command))
}

function selects({ metadata, spec }: V1Service, { namespace, podLabels }: Template): boolean {
  const selector = Object.entries(spec?.selector ?? {})
  return (
    metadata?.namespace === namespace &&
    selector.length > 0 &&
    selector.every(([key, value]) => podLabels[key] === value)
  )
}

/**
 * The sets of labels that identify a database cluster. Its Services, such as those of its replicas, agree in one of
 * these sets.
 */
const CLUSTER_LABELS = [
  ['cnpg.io/cluster'],
  ['cluster-name'],
  ['postgres-operator.crunchydata.com/cluster'],
  ['app.kubernetes.io/instance', 'app.kubernetes.io/name'],
]

function isOfSameCluster({ metadata: one }: V1Service, { metadata: other }: V1Service): boolean {
  const isShared = (key: string) =>
    one?.labels?.[key] !== undefined && one.labels[key] === other?.labels?.[key]
  return one?.namespace === other?.namespace && CLUSTER_LABELS.some((keys) => keys.every(isShared))
}

/** Returns the host in lower case. For any way to write a Service or one of its pods, it also returns NAME.NAMESPACE. */
function normalize(host: string, namespace: string): readonly string[] {
  const name = host.toLowerCase().replace(/\.$/, '')
  const service = parseServiceHost(name)
  return service ? [name, `${service.name}.${service.namespace ?? namespace}`] : [name]
}

const namesOf = ({ metadata, spec }: V1Service): readonly string[] => [
  `${metadata?.name}.${metadata?.namespace}`,
  ...(spec?.clusterIP && isIP(spec.clusterIP) ? [spec.clusterIP] : []),
]

/**
 * Matches the words that can be a host. A host stands alone, or after a delimiter such as "//", "@", "=", "(" or a
 * space. It is never a URI's scheme, user or path.
 */
const HOST_IN_TEXT = /(?<=^|\/\/|[@=(,\s"'])[-.\w]{1,253}(?![-.\w]|:\/\/|:[^@/\s]{0,256}@)/g

export function readTopology(
  { workloads, services }: Pick<Inventory, 'workloads' | 'services'>,
  { namespace, endpoint, service, endpointPods, clientHost }: Target,
  sessions: readonly Sessions[],
): Topology {
  const isEndpoint = ({ namespace, pods }: Workload) =>
    namespace === service?.metadata?.namespace &&
    pods.some(({ name }) => endpointPods.some(({ pod }) => pod === name))
  const servers = workloads.filter((each) => (service && selects(service, each)) || isEndpoint(each))
  const serverTitles = new Set(servers.map(titleOf))
  const serverAddresses = servers.flatMap(({ pods }) => pods.flatMap(({ addresses }) => addresses))
  const byAddress = new Map(
    workloads.flatMap((workload) =>
      workload.pods.flatMap(({ addresses }) => addresses.map((each) => [each, workload] as const)),
    ),
  )

  const declared = [
    endpoint.host,
    ...endpoint.replicas.map(({ host }) => host),
    ...(clientHost ? [clientHost] : []),
  ]
  const names = new Set([
    ...declared.flatMap((host) => normalize(host, namespace)),
    ...(service?.spec?.externalName ? [service.spec.externalName] : []),
    ...serverAddresses,
  ])
  const isServerHost = (host: string, namespace: string) =>
    normalize(host, namespace).some((name) => names.has(name))
  const isNamedIn = (text: string, namespace: string) =>
    (text.match(HOST_IN_TEXT) ?? []).some((word) => isServerHost(word, namespace))
  function addServices(leadsToServer: (each: V1Service) => boolean): void {
    for (const name of services.filter(leadsToServer).flatMap(namesOf)) names.add(name)
  }

  addServices(
    (each) =>
      servers.some((server) => selects(each, server)) ||
      (service !== undefined && isOfSameCluster(service, each)),
  )
  addServices(({ spec }) => spec?.externalName !== undefined && isServerHost(spec.externalName, ''))
  const connected = new Set(sessions.map(({ address }) => byAddress.get(address ?? '')))
  const poolers = workloads.filter((workload) => {
    const [first] = workload.containers.filter(({ isInit }) => !isInit)
    const namesServer = () => first?.inputs.some(({ value }) => isNamedIn(value, workload.namespace))
    return first !== undefined && isPooler(first) && (connected.has(workload) || namesServer())
  })
  addServices((each) => poolers.some((pooler) => selects(each, pooler)))

  // A database beside the server may be its replica.
  const others = Map.groupBy(
    workloads.filter((each) => runsDatabase(each) && each.namespace !== service?.metadata?.namespace),
    ({ namespace }) => namespace,
  )
  const leadsElsewhere = (each: V1Service) =>
    others.get(each.metadata?.namespace ?? '')?.some((other) => selects(each, other))
  const otherNames = new Set(services.filter(leadsElsewhere).flatMap(namesOf))

  return {
    isNamedIn,
    classifyHost(host, namespace) {
      if (isServerHost(host, namespace)) return 'server'
      return normalize(host, namespace).some((name) => otherNames.has(name)) ? 'other' : 'unknown'
    },
    isServer: (workload) => runsDatabase(workload) || serverTitles.has(titleOf(workload)),
    workloadAt: (address) => byAddress.get(address ?? ''),
    isOpaque: (address) => address === null || isLoopback(address) || serverAddresses.includes(address),
  }
}
