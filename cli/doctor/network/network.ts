/** Reports the NetworkPolicies that block a connection of mintonce, each with one patch that allows all of them. */
import type { V1Deployment, V1NetworkPolicy } from '@kubernetes/client-node'
import { shellWord } from '../../../src/core/text.ts'
import type { ClusterReader } from '../../shared/cluster/reader.ts'
import { type CheckResult, fine, orOk, warning } from '../finding.ts'
import {
  type Installation,
  KUBECTL,
  mainContainer,
  NAMESPACE,
  servesNamespace,
  toWorkload,
  upgrade,
  type Workload,
} from '../installation.ts'
import { DNS, incomingCalls, KNATIVE_GATEWAY, readApiServer, readDatabaseConnections } from './connections.ts'
import { type Connection, findBlockingPolicies, limitsEgress } from './policies.ts'

/** The ports on which the shipped NetworkPolicies allow egress to kube-apiserver. A test compares the two. */
export const SHIPPED_PORTS = [443, 6443, 8443, 16_443]

interface Need {
  readonly workload: Workload
  readonly connection: Connection
}

/**
 * Checks that the NetworkPolicies allow the connections of every component. `namespace` limits the AccountSets whose
 * servers are checked.
 */
export async function checkNetwork(
  reader: ClusterReader,
  installation: Installation | undefined,
  namespace: string | undefined,
): Promise<readonly CheckResult[]> {
  const api = await readApiServer(reader)
  if (!installation) return [checkShippedPolicies(api.name, api.port)]

  const policies = await reader.list('networking.k8s.io/v1/networkpolicies', NAMESPACE)
  const needs = await listNeeds(reader, installation, api.connection)
  for (const deployment of [installation.operator ?? [], installation.copies.operator].flat()) {
    const workload = ofDeployment(deployment)
    if (!limitsEgress(policies, workload)) continue
    const databases = await readDatabaseConnections(reader, namespace, (each) =>
      servesNamespace(deployment, each),
    )
    needs.push(...needsOf(workload, [api.connection, ...databases]))
  }

  const blocked = needs.flatMap((need) => {
    const [policy] = findBlockingPolicies(policies, need.workload, need.connection).toSorted(narrowestFirst)
    return policy ? { ...need, policy } : []
  })
  // Separate patches of one policy could overwrite each other.
  const byPolicy = Map.groupBy(blocked, ({ policy }) => policy)
  return orOk(
    api.name,
    [...byPolicy].map(([policy, blockedNeeds]) => report(installation, policy, blockedNeeds)),
  )
}

function checkShippedPolicies(apiServer: string, port: number): CheckResult {
  if (SHIPPED_PORTS.includes(port)) return fine(apiServer)
  const remedy = `add port ${port} to the egress of the NetworkPolicies in an overlay (Helm: --set networkPolicy=false)`
  return warning('ConnectionBlocked', apiServer, 'the shipped NetworkPolicies do not allow this port', remedy)
}

const ofDeployment = ({ metadata, spec }: V1Deployment) => toWorkload('deployment', metadata, spec?.template)

const needsOf = (workload: Workload, connections: readonly Connection[]): readonly Need[] =>
  connections.map((connection) => ({ workload, connection }))

/** The connections of every component except the operator. */
async function listNeeds(reader: ClusterReader, installation: Installation, api: Connection) {
  const { loginController, copies, knative } = installation
  const cronJobs = await reader.list('batch/v1/cronjobs', NAMESPACE)
  return [
    ...needsOf(knative ? withKnativeLabel(installation) : installation, [api, incomingCalls(installation)]),
    ...[loginController ?? [], copies.loginController]
      .flat()
      .map(ofDeployment)
      .flatMap((each) => needsOf(each, knative && callsService(each) ? [api, DNS, KNATIVE_GATEWAY] : [api])),
    ...cronJobs.flatMap(({ metadata, spec }) =>
      needsOf(toWorkload('cronjob', metadata, spec?.jobTemplate.spec?.template), [api]),
    ),
  ]
}

/** Adds the label that Knative gives the pods, because policies often select it. */
function withKnativeLabel(workload: Workload): Workload {
  const labels = { ...workload.template.metadata?.labels, 'serving.knative.dev/service': 'mintonce' }
  return { ...workload, template: { ...workload.template, metadata: { labels } } }
}

/** Whether the Login controller calls the cluster-local address of the Knative Service. */
const callsService = (loginController: Workload): boolean =>
  /--server[= ]http:\/\/mintonce\.mintonce\b/.test(mainContainer(loginController)?.args?.join(' ') ?? '')

/**
 * Sorts the policies with the most selector conditions first. A rule belongs in the policy that selects the fewest
 * other pods.
 */
function narrowestFirst(a: V1NetworkPolicy, b: V1NetworkPolicy): number {
  const countConditions = ({ spec }: V1NetworkPolicy) =>
    Object.keys(spec?.podSelector?.matchLabels ?? {}).length +
    (spec?.podSelector?.matchExpressions?.length ?? 0)
  return countConditions(b) - countConditions(a)
}

function report(installation: Installation, policy: V1NetworkPolicy, needs: readonly Need[]): CheckResult {
  const name = policy.metadata?.name ?? ''
  const effects = [...Map.groupBy(needs, ({ workload }) => workload.name)].map(([workload, own]) => {
    const activities = new Set(own.map(({ connection }) => connection.activity))
    return `${workload} from ${[...activities].join(', ')}`
  })
  const { release } = toWorkload('networkpolicy', policy.metadata)
  const patch = shellWord(JSON.stringify(createPatch(policy, needs)))
  const remedy =
    release && release.name === installation.release?.name
      ? `${upgrade(installation.release, 'networkPolicy=false')} # and bring your own`
      : `${KUBECTL} patch networkpolicy ${shellWord(name)} --type=json -p ${patch} # and in its manifest`
  return warning(
    'ConnectionBlocked',
    `networkpolicy/${name}`,
    `where policies are enforced, it keeps ${effects.join('; and ')}`,
    remedy,
  )
}

/** A JSON patch that adds one rule for each distinct connection. */
function createPatch({ spec }: V1NetworkPolicy, needs: readonly Need[]) {
  const connections = needs.map(({ connection }) => connection)
  return [...Map.groupBy(connections, ({ direction }) => direction)].flatMap(([direction, own]) => {
    const rules = [...new Map(own.map(({ rule }) => [JSON.stringify(rule), rule])).values()]
    return spec?.[direction]
      ? rules.map((value): object => ({ op: 'add', path: `/spec/${direction}/-`, value }))
      : { op: 'add', path: `/spec/${direction}`, value: rules }
  })
}
