/** Decides whether NetworkPolicies allow a connection. In doubt, a connection counts as allowed. */
import { BlockList, isIPv6 } from 'node:net'
import type {
  V1LabelSelector,
  V1NetworkPolicy,
  V1NetworkPolicyPeer,
  V1NetworkPolicyPort,
} from '@kubernetes/client-node'
import type { Workload } from '../installation.ts'

type Direction = 'ingress' | 'egress'

/** A port of a pod, which is the port behind a Service. A string is the name of a container port. */
export interface Port {
  readonly protocol: 'TCP' | 'UDP'
  readonly port: number | string
}

/** A connection that a workload needs. */
export interface Connection {
  readonly direction: Direction
  /** What the connection is for, as a phrase that completes "it keeps the workload from …". */
  readonly activity: string
  /** The possible ports, one of which must be allowed. */
  readonly ports: readonly Port[]
  /** The addresses of the other end, which must all be allowed. If they are unknown, any peer counts. */
  readonly addresses?: readonly string[]
  /** A rule that allows the connection. */
  readonly rule: { readonly ports: readonly Port[]; readonly to?: readonly V1NetworkPolicyPeer[] }
}

export const limitsEgress = (policies: readonly V1NetworkPolicy[], workload: Workload): boolean =>
  findLimiting(policies, workload, 'egress').length > 0

/** The policies that limit the workload in the connection's direction, or none if one of them allows it. */
export function findBlockingPolicies(
  policies: readonly V1NetworkPolicy[],
  workload: Workload,
  connection: Connection,
): readonly V1NetworkPolicy[] {
  const limiting = findLimiting(policies, workload, connection.direction)
  return allows(limiting, connection) ? [] : limiting
}

const findLimiting = (policies: readonly V1NetworkPolicy[], { template }: Workload, direction: Direction) =>
  policies.filter(
    ({ spec }) =>
      !template.spec?.hostNetwork &&
      spec?.policyTypes?.some((type) => type.toLowerCase() === direction) &&
      selects(spec.podSelector, template.metadata?.labels),
  )

function allows(policies: readonly V1NetworkPolicy[], { direction, ports, addresses }: Connection): boolean {
  const rules = policies
    .flatMap(({ spec }): readonly Rule[] => spec?.[direction] ?? [])
    .filter((rule) => ports.some((port) => hasPort(rule, port)))
  if (!addresses) return rules.length > 0
  const isAllowed = (address: string) => rules.some(({ to }) => to?.some((peer) => covers(peer, address)))
  return rules.some(({ to }) => !to?.length) || (addresses.length > 0 && addresses.every(isAllowed))
}

interface Rule {
  readonly ports?: readonly V1NetworkPolicyPort[]
  readonly to?: readonly V1NetworkPolicyPeer[]
}

const hasPort = ({ ports }: Rule, wanted: Port): boolean =>
  !ports?.length ||
  ports.some(
    ({ protocol = 'TCP', port, endPort }) =>
      protocol === wanted.protocol &&
      (!port ||
        port === wanted.port ||
        (Number(port) <= Number(wanted.port) && Number(wanted.port) <= Number(endPort))),
  )

const selects = (
  { matchLabels = {}, matchExpressions = [] }: V1LabelSelector = {},
  labels: Record<string, string> = {},
) =>
  Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
  matchExpressions.every(({ key, operator, values }) => {
    const isMatch = values?.length
      ? values.some((value) => value === labels[key])
      : Object.hasOwn(labels, key)
    return isMatch === (operator === 'In' || operator === 'Exists')
  })

function covers({ ipBlock }: V1NetworkPolicyPeer, address: string): boolean {
  const family = (text: string) => (isIPv6(text) ? 'ipv6' : 'ipv4')
  function isIn(cidr: string): boolean {
    const [[network = '', prefix], list] = [cidr.split('/'), new BlockList()]
    list.addSubnet(network, Number(prefix), family(network))
    return list.check(address, family(address))
  }
  return ipBlock !== undefined && isIn(ipBlock.cidr) && !ipBlock.except?.some(isIn)
}
