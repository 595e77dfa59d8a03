/** Finds the Service that a hostname stands for. */
import type { V1Service } from '@kubernetes/client-node'
import { DEFAULT_CLUSTER_DOMAIN, parseServiceHost } from '../../../src/core/service-host.ts'
import { type ClusterReader, ReadError } from './reader.ts'

interface ServiceHost {
  readonly name: string
  readonly namespace: string
  /** The Service object. Undefined if it does not exist. */
  readonly service: V1Service | undefined
  /** The host may also be outside the cluster, because the cluster's domain is unknown. */
  readonly isAmbiguous?: boolean
}

export const undefinedIfUnreadable = (error: unknown): undefined => {
  if (!(error instanceof ReadError)) throw error
}

/** Looks up the Service that a host names. Undefined if the host is not known to name a Service in this cluster. */
export async function lookUpServiceHost(
  reader: ClusterReader,
  host: string,
): Promise<ServiceHost | undefined> {
  const { name, namespace, isQualified, pod, domain } = parseServiceHost(host) ?? {}
  if (!name || !namespace || pod) return undefined
  const readService = () => reader.get('v1/services', name, namespace)
  if (!isQualified) {
    // A pod resolves NAME.NAMESPACE to the Service if there is one, and otherwise outside the cluster.
    const service = await readService().catch(undefinedIfUnreadable)
    return service && { name, namespace, service }
  }
  if (domain && domain !== DEFAULT_CLUSTER_DOMAIN) {
    const clusterDomains = await readClusterDomains(reader)
    if (clusterDomains.length === 0) {
      const service = await readService().catch(undefinedIfUnreadable)
      return service && { name, namespace, service, isAmbiguous: true }
    }
    if (!clusterDomains.includes(domain)) return undefined
  }
  return { name, namespace, service: await readService() }
}

/** The zones of CoreDNS's `kubernetes` plugin. Empty if they are unknown. */
async function readClusterDomains(reader: ClusterReader): Promise<readonly string[]> {
  const config = await reader.get('v1/configmaps', 'coredns', 'kube-system').catch(undefinedIfUnreadable)
  const lines = config?.data?.Corefile?.matchAll(/^[ \t]*kubernetes[ \t]+([^{#\n]+)/gm) ?? []
  return [...lines].flatMap(([, zones = '']) => zones.match(/[^\s.]+(\.[^\s.]+)*/g) ?? [])
}
