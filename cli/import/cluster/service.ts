/** Finds the Service that a hostname stands for. The admin password is sent there, so this never guesses. */

import type { V1Service } from '@kubernetes/client-node'
import { fieldAt, message } from '../../../controllers/core/message.ts'
import type { ServerSpec } from '../../../src/k8s/crds/account-set.ts'
import type { ClusterReader } from '../../shared/cluster/reader.ts'
import { lookUpServiceHost, undefinedIfUnreadable } from '../../shared/cluster/service-host.ts'
import { listReadyPods, type PodPort, slicesOf } from '../../shared/k8s/endpoint-slices.ts'
import { ImportError } from '../findings.ts'

/**
 * Returns the Service that the host names, or undefined if the host is outside the cluster. Throws if the Service does
 * not exist, or if the host is ambiguous.
 */
export async function findServiceOf(reader: ClusterReader, host: string): Promise<V1Service | undefined> {
  const found = await lookUpServiceHost(reader, host)
  if (!found) return undefined
  const { name, namespace, service, isAmbiguous } = found
  if (isAmbiguous)
    throw new ImportError(
      message`the host ${host} may be the Service ${namespace}/${name} or a server outside the cluster, because the cluster's domain cannot be read from the ConfigMap kube-system/coredns. For the Service, give ${fieldAt('server.host')} ${name}.${namespace}.svc. Otherwise give another name of the server, or its address`,
    )
  if (service) return service
  throw new ImportError(
    message`the namespace ${namespace} has no Service "${name}": correct ${fieldAt('server.host')} or --namespace`,
  )
}

/** Throws unless the tunnel's Service exists and has its port. The tunnel's own error would not name the wrong setting. */
export async function requireTunnelService(
  reader: ClusterReader,
  namespace: string,
  { service: name, port }: NonNullable<ServerSpec['tunnel']>,
): Promise<void> {
  const service = await reader.get('v1/services', name, namespace)
  if (!service)
    throw new ImportError(
      message`the namespace ${namespace} has no Service "${name}": deploy the relay, or correct ${fieldAt('server.tunnel.service')}`,
    )
  if (!service.spec?.ports?.some((each) => each.port === port))
    throw new ImportError(
      message`the Service ${namespace}/${name} has no port ${String(port)}: correct ${fieldAt('server.tunnel.port')}`,
    )
}

/** The pods behind one port of a Service without a selector. Empty for any other Service. */
export async function findEndpointPods(
  reader: ClusterReader,
  { metadata = {}, spec = {} }: V1Service,
  port: number,
): Promise<readonly PodPort[]> {
  const servicePort = spec.ports?.find((each) => each.port === port)
  if (spec.selector || spec.externalName || !servicePort) return []
  const labelSelector = slicesOf(metadata.name ?? '')
  const slices = await reader
    .list('discovery.k8s.io/v1/endpointslices', metadata.namespace, { labelSelector })
    .catch(undefinedIfUnreadable)
  return listReadyPods(slices ?? [], servicePort.name)
}
