/** Checks that the Service in each AccountSet's `spec.server.tunnel` leads to a ready pod. */

import type { AccountSet } from '../../src/k8s/crds/account-set.ts'
import { findServiceMismatch } from '../check/tunnel.ts'
import type { ClusterReader } from '../shared/cluster/reader.ts'
import { listReadyPods, slicesOf } from '../shared/k8s/endpoint-slices.ts'
import { quote } from '../shared/manifests/sentences.ts'
import { type CheckResult, error } from './finding.ts'

export async function checkTunnel(
  reader: ClusterReader,
  { metadata, spec }: AccountSet,
): Promise<readonly CheckResult[]> {
  if (!spec.server.tunnel) return []
  const { namespace } = metadata
  const { service: name, port } = spec.server.tunnel
  const report = (problem: string, remedy: string) => [
    error(
      'TunnelUnusable',
      `accountset/${metadata.name} in ${namespace}`,
      `kubectl mint cannot open a tunnel, because Service ${quote(name)} ${problem}`,
      remedy,
    ),
  ]

  const service = await reader.get('v1/services', name, namespace)
  if (!service)
    return report(
      'does not exist',
      'deploy the relay (docs/databases/managed-services.md), or correct spec.server.tunnel.service',
    )
  const mismatch = findServiceMismatch({ ...service }, port)
  if (mismatch) return report(mismatch.message, mismatch.remedy)

  const slices = await reader.list('discovery.k8s.io/v1/endpointslices', namespace, {
    labelSelector: slicesOf(name),
  })
  const portName = service.spec?.ports?.find((each) => each.port === port)?.name
  if (listReadyPods(slices, portName).length > 0) return []
  return report(
    'has no ready pod',
    `kubectl -n ${namespace} describe service ${name} # then check the pods that it selects`,
  )
}
