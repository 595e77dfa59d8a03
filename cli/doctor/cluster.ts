/** Checks the cluster prerequisites, both before and after installation. */

import type { VersionInfo } from '@kubernetes/client-node'
import { createVariableReader } from '../../src/config/reader.ts'
import { readFrontProxyPins } from '../../src/config/tls.ts'
import { parseRequestHeader } from '../../src/node/request-header.ts'
import { AGGREGATED_GROUP } from '../kubectl/server/options.ts'
import type { ClusterReader } from '../shared/cluster/reader.ts'
import { type CheckResult, error, fine, orOk, warning } from './finding.ts'
import { type Installation, mainContainer } from './installation.ts'
import { MOVE_PORT, USE_HOST_NETWORK } from './serving.ts'

export async function checkKubernetes(
  reader: ClusterReader,
  { gitVersion, minor }: VersionInfo,
  isOnKnative: boolean,
) {
  if (Number.parseInt(minor, 10) < (isOnKnative ? 30 : 31))
    return [
      error(
        'KubernetesTooOld',
        gitVersion,
        'mintonce needs Kubernetes 1.31, or 1.30 on Knative',
        'upgrade the cluster',
      ),
    ]
  if (await reader.serves('admissionregistration.k8s.io/v1/validatingadmissionpolicies'))
    return [fine(gitVersion)]
  return [
    error(
      'NoAdmissionPolicies',
      gitVersion,
      'it does not serve ValidatingAdmissionPolicy',
      "turn it on in kube-apiserver's --runtime-config",
    ),
  ]
}

export async function checkAuthorization(reader: ClusterReader): Promise<readonly CheckResult[]> {
  const mint = { verb: 'create', group: AGGREGATED_GROUP, resource: 'credentials', subresource: 'mint' }
  if (!(await reader.allows('mintonce-doctor', 'nobody', mint))) return []
  const remedy =
    'turn RBAC on (MicroK8s: microk8s enable rbac), or remove the binding that grants this to a whole group'
  return [error('EveryoneMayMint', 'RBAC', 'every ServiceAccount may mint', remedy)]
}

export async function checkAggregation(reader: ClusterReader): Promise<readonly CheckResult[]> {
  const object = 'apiregistration.k8s.io/v1'
  if (await reader.path(`/apis/${object}`)) return [fine(object)]
  return [
    error(
      'NoAggregation',
      object,
      'the cluster has no aggregation layer',
      'install on Knative (docs/mint-service/running-on-knative.md)',
    ),
  ]
}

/**
 * Validates the front proxy configuration of kube-apiserver, with the mint service's own code and the installation's
 * settings.
 */
export async function checkFrontProxy(reader: ClusterReader, installation: Installation | undefined) {
  const name = 'extension-apiserver-authentication'
  const object = `configmap/${name} in kube-system`
  const { data } = (await reader.get('v1/configmaps', name, 'kube-system')) ?? {}
  if (!data?.['requestheader-client-ca-file'])
    return [
      error(
        'NoFrontProxy',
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
    (parsed.ok ? [] : parsed.problems).map(
      ({ message, remedy = "correct kube-apiserver's --requestheader-* flags" }) =>
        error('FrontProxyUntrusted', object, message, remedy),
    ),
  )
}

/** Warns about the settings that an installation on GKE or EKS may need. It runs only if mintonce is not installed. */
export async function checkProvider(
  reader: ClusterReader,
  { gitVersion }: VersionInfo,
): Promise<readonly CheckResult[]> {
  if (gitVersion.includes('-gke.')) {
    const ports = 'with private nodes, the control plane may reach only the ports 443 and 10250 of a pod'
    const found = [warning('PortMayBeBlocked', 'GKE', ports, MOVE_PORT)]
    // Standard clusters serve this group too, so it does not tell the two apart.
    if (await reader.path('/apis/auto.gke.io')) {
      const remedy = 'add the component deploy/outside-kube-system (Helm: --set rbac.kubeSystem=false)'
      found.push(
        warning(
          'RoleMayBeDenied',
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
  // If aws-node is running, these plugins only enforce policies and create no overlay network.
  const overlay =
    !running.includes('aws-node') && running.find((name) => /calico|cilium|flannel|weave|antrea/.test(name))
  return overlay
    ? [
        warning(
          'OverlayNetwork',
          'EKS',
          `the control plane cannot reach pods on the overlay network of ${overlay}`,
          USE_HOST_NETWORK,
        ),
      ]
    : []
}
