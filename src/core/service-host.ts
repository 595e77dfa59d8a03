/** The DNS names of a Service: NAME, NAME.NAMESPACE, and [POD.]NAME.NAMESPACE.svc[.DOMAIN]. */

interface ServiceHost {
  readonly name: string
  /** The namespace of the Service. Undefined for NAME alone, which a pod resolves in its own namespace. */
  readonly namespace: string | undefined
  /** Whether the host has the label `svc`. Without it, the host is outside the cluster unless the Service exists. */
  readonly isQualified: boolean
  /** The name of the pod, if the host names one pod behind the Service. */
  readonly pod: string | undefined
  readonly domain: string | undefined
}

export const DEFAULT_CLUSTER_DOMAIN = 'cluster.local'

const LABEL = '[a-z0-9](?:[-a-z0-9]{0,61}[a-z0-9])?'
const SHORT = new RegExp(`^(?<name>${LABEL})(?:\\.(?<namespace>${LABEL}))?$`)
const QUALIFIED = new RegExp(
  `^(?:(?<pod>${LABEL})\\.)??(?<name>${LABEL})\\.(?<namespace>${LABEL})\\.svc(?:\\.(?<domain>.+?))?\\.?$`,
)

/** Splits a host into the parts of a Service's DNS name. Undefined if it cannot be the name of a Service. */
export function parseServiceHost(text: string): ServiceHost | undefined {
  const host = text.toLowerCase()
  const qualified = QUALIFIED.exec(host)
  const { pod, name, namespace, domain } = (qualified ?? SHORT.exec(host))?.groups ?? {}
  if (name === undefined || host === 'localhost') return undefined
  return { name, namespace, isQualified: qualified !== null, pod, domain }
}

/** Completes NAME alone, so that it resolves in every namespace. Returns any other host unchanged. */
export function qualifyHost(host: string, namespace: string): string {
  const service = parseServiceHost(host)
  return service && service.namespace === undefined ? `${host}.${namespace}.svc` : host
}
