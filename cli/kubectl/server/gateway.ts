/**
 * Finds the Service whose pods receive the requests for a Service name. The Service of a Knative route has no pods. It is
 * either an ExternalName of the gateway, or headless with the cluster IP of the gateway as its endpoint.
 */
import { type Exchange, isOk } from '../../../src/client/exchange.ts'
import { parseJson, textAt } from '../../../src/core/json.ts'
import { parseServiceHost } from '../../../src/core/service-host.ts'
import { type EndpointSlice, slicesOf } from '../../shared/k8s/endpoint-slices.ts'
import { BY_STATUS, EXIT, KubectlError } from '../exit-codes.ts'
import { BASE_URL } from '../kubectl.ts'
import type { ServicePort } from './route.ts'

interface Service {
  readonly metadata: { readonly name: string; readonly namespace: string }
  readonly spec: {
    readonly externalName?: string
    readonly clusterIP?: string
    readonly selector?: Readonly<Record<string, string>>
    readonly ports?: readonly { readonly name?: string; readonly port: number }[]
  }
}

/**
 * Returns the target if it has its own pods, and otherwise the Service that it leads to. Throws a KubectlError if that
 * cannot be determined.
 */
export async function findGateway(exchange: Exchange, target: ServicePort): Promise<ServicePort> {
  const { namespace, name, port } = target
  const { spec } = await read<Service>(exchange, `api/v1/namespaces/${namespace}/services/${name}`)
  if (Object.keys(spec.selector ?? {}).length > 0) return target
  if (spec.externalName) return followExternalName(target, spec.externalName)

  const slicesPath = `apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices`
  const slices = await list<EndpointSlice>(exchange, slicesPath, { labelSelector: slicesOf(name) })
  const [endpoint] = slices.flatMap(({ endpoints }) => endpoints ?? [])
  if (endpoint?.targetRef?.kind === 'Pod') return target
  const [address] = endpoint?.addresses ?? []
  if (!address)
    throw unsupported(
      target,
      'has no endpoints, as with a service mesh or before Knative reports it as ready',
    )

  const services = await list<Service>(exchange, 'api/v1/services', {
    fieldSelector: `spec.clusterIP=${address}`,
  })
  const gateway = services.find((service) => service.spec.clusterIP === address)
  if (!gateway) throw unsupported(target, `leads to ${address}, which is not the cluster IP of a Service`)
  // A headless Service does not translate ports.
  return { namespace: gateway.metadata.namespace, name: gateway.metadata.name, port }
}

function followExternalName(target: ServicePort, host: string): ServicePort {
  const { name, namespace, isQualified } = parseServiceHost(host) ?? {}
  if (!name || !namespace || !isQualified)
    throw unsupported(target, `is an ExternalName of ${host}, which is not a Service`)
  // Knative's placeholder points to itself.
  if (name === target.name && namespace === target.namespace)
    throw unsupported(
      target,
      "leads to no gateway, because Knative's networking layer is missing or not ready",
    )
  return { namespace, name, port: target.port }
}

const unsupported = ({ namespace, name }: ServicePort, problem: string): KubectlError =>
  new KubectlError(EXIT.failed, `the Service ${namespace}/${name} ${problem}`)

async function list<T>(
  exchange: Exchange,
  path: string,
  query: Record<string, string>,
): Promise<readonly T[]> {
  return (await read<{ items: T[] }>(exchange, `${path}?${new URLSearchParams(query)}`)).items
}

async function read<T>(exchange: Exchange, path: string): Promise<T> {
  const response = await exchange({ method: 'GET', url: `${BASE_URL}/${path}` })
  const body = parseJson(response.text)
  if (isOk(response) && body !== undefined) return body as T
  const message = textAt(body, 'message') ?? `the cluster responded with ${response.status}`
  throw new KubectlError(BY_STATUS[response.status] ?? EXIT.failed, message)
}
