/** Checks the cluster prerequisites, both before and after installation. */

import { BlockList, isIPv6 } from 'node:net'
import type {
  V1LabelSelector,
  V1NetworkPolicy,
  V1NetworkPolicyPeer,
  V1NetworkPolicyPort,
  VersionInfo,
} from '@kubernetes/client-node'
import { createVariableReader } from '../../config/reader.ts'
import { readFrontProxyPins } from '../../config/tls.ts'
import { shellWord } from '../../core/text.ts'
import { AGGREGATED_GROUP } from '../../kubectl/server/options.ts'
import { parseRequestHeader } from '../../node/request-header.ts'
import type { ClusterReader } from '../shared/cluster/reader.ts'
import { error, fine, orOk, type Remark, warning } from './finding.ts'
import {
  type Installation,
  KUBECTL,
  mainContainer,
  NAMESPACE,
  setting,
  toWorkload,
  upgrade,
  type Workload,
} from './installation.ts'
import { MOVE_PORT, USE_HOST_NETWORK } from './serving.ts'

/** The egress of the shipped NetworkPolicies. A test compares the two. */
export const SHIPPED_PORTS = [443, 6443, 8443, 16_443]

export async function checkKubernetes(
  reader: ClusterReader,
  { gitVersion, minor }: VersionInfo,
  isOnKnative: boolean,
) {
  if (Number.parseInt(minor, 10) < (isOnKnative ? 30 : 31))
    return [error(gitVersion, 'mintonce needs Kubernetes 1.31, or 1.30 on Knative', 'upgrade the cluster')]
  if (await reader.serves('admissionregistration.k8s.io/v1/validatingadmissionpolicies'))
    return [fine(gitVersion)]
  return [
    error(
      gitVersion,
      'it does not serve ValidatingAdmissionPolicy',
      "turn it on in kube-apiserver's --runtime-config",
    ),
  ]
}

export async function checkAuthorization(reader: ClusterReader): Promise<readonly Remark[]> {
  const mint = { verb: 'create', group: AGGREGATED_GROUP, resource: 'credentials', subresource: 'mint' }
  if (!(await reader.allows('mintonce-doctor', 'nobody', mint))) return []
  const remedy =
    'turn RBAC on (MicroK8s: microk8s enable rbac), or remove the binding that grants this to a whole group'
  return [error('RBAC', 'every ServiceAccount may mint', remedy)]
}

export async function checkAggregation(reader: ClusterReader): Promise<readonly Remark[]> {
  const object = 'apiregistration.k8s.io/v1'
  if (await reader.path(`/apis/${object}`)) return [fine(object)]
  return [
    error(
      object,
      'the cluster has no aggregation layer',
      'install on Knative (docs/installation/installing.md)',
    ),
  ]
}

/** Asks the server's own code, with the settings of the installation. */
export async function checkFrontProxy(reader: ClusterReader, installation: Installation | undefined) {
  const name = 'extension-apiserver-authentication'
  const object = `configmap/${name} in kube-system`
  const { data } = (await reader.get('v1/configmaps', name, 'kube-system')) ?? {}
  if (!data?.['requestheader-client-ca-file'])
    return [
      error(
        object,
        'kube-apiserver has no front proxy',
        'set its --requestheader-* and --proxy-client-* flags, or install on Knative',
      ),
    ]
  const env = (installation && mainContainer(installation)?.env) ?? []
  const pins = readFrontProxyPins(
    createVariableReader(Object.fromEntries(env.map(({ name, value }) => [name, value]))),
  )
  const parsed = parseRequestHeader(data, pins)
  return orOk(
    object,
    (parsed.ok ? [] : parsed.problems).map((text) => {
      const [, problem = text, remedy = "correct kube-apiserver's --requestheader-* flags"] =
        /^(.+?: .+?): (.+)$/s.exec(text) ?? []
      return error(object, problem, remedy)
    }),
  )
}

/** Before an installation: the settings that some managed clusters need. */
export async function checkProvider(
  reader: ClusterReader,
  { gitVersion }: VersionInfo,
): Promise<readonly Remark[]> {
  if (gitVersion.includes('-gke.')) {
    const ports = 'with private nodes, the control plane may reach only the ports 443 and 10250 of a pod'
    const found = [warning('GKE', ports, MOVE_PORT)]
    // Standard clusters serve this group too, so it does not tell the two apart.
    if (await reader.path('/apis/auto.gke.io')) {
      const remedy = 'add the component deploy/outside-kube-system (Helm: --set rbac.kubeSystem=false)'
      found.push(
        warning(
          'GKE Autopilot',
          'if this cluster uses Autopilot, it may reject a Role in kube-system',
          remedy,
        ),
      )
    }
    return found
  }
  if (!gitVersion.includes('-eks-')) return []
  const running = await reader.collect('apps/v1/daemonsets', undefined, {}, ({ metadata, status }) =>
    status?.desiredNumberScheduled ? metadata?.name : undefined,
  )
  // Beside aws-node, these only enforce policies.
  const overlay =
    !running.includes('aws-node') && running.find((name) => /calico|cilium|flannel|weave|antrea/.test(name))
  return overlay
    ? [
        warning(
          'EKS',
          `the control plane cannot reach pods on the overlay network of ${overlay}`,
          USE_HOST_NETWORK,
        ),
      ]
    : []
}

/** A NetworkPolicy sees the address and the port behind the Service "kubernetes". */
export async function checkNetwork(reader: ClusterReader, installation: Installation | undefined) {
  const slice = await reader.get('discovery.k8s.io/v1/endpointslices', 'kubernetes', 'default')
  const port = slice?.ports?.[0]?.port ?? 443
  const addresses = slice?.endpoints?.flatMap(({ addresses }) => addresses) ?? []
  const object = `kube-apiserver on port ${port}`
  if (!installation) {
    const remedy = `add port ${port} to the egress of the NetworkPolicies in an overlay (Helm: --set networkPolicy=false)`
    return [
      SHIPPED_PORTS.includes(port)
        ? fine(object)
        : warning(object, 'the shipped NetworkPolicies do not allow this port', remedy),
    ]
  }
  const policies = await reader.list('networking.k8s.io/v1/networkpolicies', NAMESPACE)
  const { loginController, deployment } = installation
  const workloads = [
    installation,
    ...(loginController
      ? [toWorkload('deployment', loginController.metadata, loginController.spec?.template)]
      : []),
    ...(await reader.list('batch/v1/cronjobs', NAMESPACE)).map(({ metadata, spec }) =>
      toWorkload('cronjob', metadata, spec?.jobTemplate.spec?.template),
    ),
  ]

  function report(
    workload: Workload,
    direction: Direction,
    port: number,
    problem: string,
    [policy]: readonly V1NetworkPolicy[],
  ) {
    const name = policy?.metadata?.name ?? ''
    const rule = { ports: [{ protocol: 'TCP', port }] }
    const add = policy?.spec?.[direction]
      ? { path: `/spec/${direction}/-`, value: rule }
      : { path: `/spec/${direction}`, value: [rule] }
    const patch = JSON.stringify([{ op: 'add', ...add }])
    const { release } = toWorkload('networkpolicy', policy?.metadata)
    const remedy =
      release && release.name === installation?.release?.name
        ? `${upgrade(installation.release, 'networkPolicy=false')} # and bring your own`
        : `${KUBECTL} patch networkpolicy ${shellWord(name)} --type=json -p ${shellWord(patch)} # and in its manifest`
    return warning(
      `networkpolicy/${name}`,
      `where policies are enforced, it keeps ${workload.name} from ${problem}`,
      remedy,
    )
  }

  const found = workloads.flatMap((workload) => {
    const limiting = findLimiting(policies, workload, 'egress')
    const rules = limiting
      .flatMap(({ spec }) => spec?.egress ?? [])
      .filter(({ ports }) => hasPort(ports, port))
    const isOpen =
      rules.some(({ to }) => !to?.length) ||
      (addresses.length > 0 &&
        addresses.every((address) => rules.some(({ to }) => to?.some((peer) => covers(peer, address)))))
    return limiting.length === 0 || isOpen
      ? []
      : report(workload, 'egress', port, `calling ${object}`, limiting)
  })
  // Where the control plane calls from is unknown, so any source counts.
  const limiting = deployment ? findLimiting(policies, installation, 'ingress') : []
  const own = Number(setting(installation, 'PORT') ?? 8080)
  if (
    limiting.length > 0 &&
    !limiting.some(({ spec }) => spec?.ingress?.some(({ ports }) => hasPort(ports, own, 'https')))
  )
    found.push(report(installation, 'ingress', own, `being called on port ${own}`, limiting))
  return orOk(object, found)
}

type Direction = 'ingress' | 'egress'

const findLimiting = (policies: readonly V1NetworkPolicy[], { template }: Workload, direction: Direction) =>
  policies.filter(
    ({ spec }) =>
      !template.spec?.hostNetwork &&
      spec?.policyTypes?.some((type) => type.toLowerCase() === direction) &&
      selects(spec.podSelector, template.metadata?.labels),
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

const hasPort = (ports: readonly V1NetworkPolicyPort[] | undefined, wanted: number, name?: string): boolean =>
  !ports?.length ||
  ports.some(
    ({ protocol = 'TCP', port, endPort }) =>
      protocol === 'TCP' &&
      (!port || port === name || (Number(port) <= wanted && wanted <= Number(endPort ?? port))),
  )

function covers({ ipBlock }: V1NetworkPolicyPeer, address: string): boolean {
  const family = (text: string) => (isIPv6(text) ? 'ipv6' : 'ipv4')
  function isIn(cidr: string): boolean {
    const [[network = '', prefix], list] = [cidr.split('/'), new BlockList()]
    list.addSubnet(network, Number(prefix), family(network))
    return list.check(address, family(address))
  }
  return ipBlock !== undefined && isIn(ipBlock.cidr) && !ipBlock.except?.some(isIn)
}
