/** Finds the Service that a hostname stands for. */
import type { V1Service } from '@kubernetes/client-node'
import { type ClusterReader, ReadError } from './reader.ts'

/** NAME.NAMESPACE, NAME.NAMESPACE.svc or NAME.NAMESPACE.svc.DOMAIN. */
const SERVICE_HOST =
  /^(?<name>[a-z][-a-z0-9]*)\.(?<namespace>[a-z0-9][-a-z0-9]*)(?<svc>\.svc(?:\.(?<domain>.*?))?\.?)?$/

const DEFAULT_DOMAIN = 'cluster.local'

interface ServiceHost {
  readonly name: string
  readonly namespace: string
  /** Undefined if the Service does not exist. */
  readonly service: V1Service | undefined
  /** The host may also be outside the cluster, because the cluster's domain is unknown. */
  readonly isAmbiguous?: boolean
}

export const undefinedIfUnreadable = (error: unknown): undefined => {
  if (!(error instanceof ReadError)) throw error
}

/** Undefined if the host is outside the cluster. */
export async function lookUpServiceHost(
  reader: ClusterReader,
  host: string,
): Promise<ServiceHost | undefined> {
  const { name, namespace, svc, domain } = SERVICE_HOST.exec(host)?.groups ?? {}
  if (!name || !namespace) return undefined
  const readService = () => reader.get('v1/services', name, namespace)
  if (!svc) {
    // A pod resolves NAME.NAMESPACE to the Service if there is one, and otherwise outside the cluster.
    const service = await readService().catch(undefinedIfUnreadable)
    return service && { name, namespace, service }
  }
  if (domain && domain !== DEFAULT_DOMAIN) {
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
