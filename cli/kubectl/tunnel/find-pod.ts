/** Finds the pod and the port behind `--forward`, as `kubectl port-forward` does in the usual cases. It also finds those of a Service without a selector. */
import { isOk } from '../../../src/client/exchange.ts'
import { type EndpointSlice, listReadyPods, slicesOf } from '../../shared/k8s/endpoint-slices.ts'
import type { Forward } from '../../shared/k8s/node-route.ts'
import { BASE_URL, type Kubectl } from '../kubectl.ts'

type Labels = Readonly<Record<string, string>>

interface Port {
  readonly name?: string
  readonly protocol?: string
}

interface Pod {
  readonly metadata: { readonly name: string; readonly deletionTimestamp?: string }
  readonly spec: { readonly containers: readonly { readonly ports?: readonly ContainerPort[] }[] }
  readonly status: {
    readonly phase?: string
    readonly conditions?: readonly { type: string; status: string; lastTransitionTime?: string }[]
  }
}

type ContainerPort = Port & { readonly containerPort: number }

interface Service {
  readonly spec: {
    readonly clusterIP?: string
    readonly selector?: Labels
    readonly ports?: readonly (Port & { readonly port: number; readonly targetPort?: number | string })[]
  }
}

interface Workload {
  readonly spec: { readonly selector: { readonly matchLabels?: Labels; readonly matchExpressions?: unknown } }
}

/** Reads below the namespace, in the core API unless another is given. Undefined if the request is rejected. */
type Read = <T>(path: string, api?: string) => Promise<T | undefined>

/** Finds the pod behind one type of resource. In the result, `port` is the number or the name of a container's port. */
type Finder = (read: Read, name: string, port: string) => Promise<{ pod: Pod | undefined; port: string }>

const FINDERS: readonly (readonly [type: RegExp, finder: Finder])[] = [
  [/^(po|pods?)$/, async (read, name, port) => ({ pod: await read<Pod>(`pods/${name}`), port })],
  [/^(svc|services?)$/, behindService],
  [/^(deploy|deployments?)(\.apps)?$/, ofWorkload('deployments')],
  [/^(sts|statefulsets?)(\.apps)?$/, ofWorkload('statefulsets')],
]

/**
 * Returns the running pod and the port number behind a target. Returns undefined for every case that is left to
 * kubectl: another type, a rejected request, an unknown port, or no running pod.
 */
export async function findPod(
  { exchange }: Pick<Kubectl, 'exchange'>,
  namespace: string,
  forward: Pick<Forward, 'resource' | 'port'>,
  signal: AbortSignal,
): Promise<{ readonly name: string; readonly port: number } | undefined> {
  const read: Read = async <T>(path: string, api = 'api/v1') => {
    const url = `${BASE_URL}/${api}/namespaces/${namespace}/${path}`
    const response = await exchange({ method: 'GET', url, signal })
    return isOk(response) ? (JSON.parse(response.text) as T) : undefined
  }
  const [name = '', type = 'pod'] = forward.resource.split('/').reverse()
  const [, finder] = FINDERS.find(([names]) => names.test(type)) ?? []
  const found = await finder?.(read, name, forward.port)
  if (found?.pod?.status.phase !== 'Running') return undefined
  const port = portNumber(found.pod, found.port)
  return port ? { name: found.pod.metadata.name, port } : undefined
}

async function behindService(read: Read, name: string, wanted: string): ReturnType<Finder> {
  const { ports = [], clusterIP, selector } = (await read<Service>(`services/${name}`))?.spec ?? {}
  const entry = ports.filter(isTcp).find((each) => each.name === wanted || `${each.port}` === wanted)
  if (!entry) return { pod: undefined, port: wanted }
  if (Object.keys(selector ?? {}).length === 0) return inEndpointSlices(read, name, entry.name)
  // A headless Service does not translate ports.
  const port = clusterIP === 'None' ? entry.port : (entry.targetPort ?? entry.port)
  return { pod: await choosePod(read, selector), port: `${port}` }
}

async function inEndpointSlices(read: Read, service: string, portName?: string): ReturnType<Finder> {
  const path = `endpointslices?labelSelector=${encodeURIComponent(slicesOf(service))}`
  const slices = await read<{ items: EndpointSlice[] }>(path, 'apis/discovery.k8s.io/v1')
  const [first] = listReadyPods(slices?.items ?? [], portName)
  return { pod: first && (await read<Pod>(`pods/${encodeURIComponent(first.pod)}`)), port: `${first?.port}` }
}

function ofWorkload(plural: string): Finder {
  return async (read, name, port) => {
    const selector = (await read<Workload>(`${plural}/${name}`, 'apis/apps/v1'))?.spec.selector
    return {
      pod: selector?.matchExpressions ? undefined : await choosePod(read, selector?.matchLabels),
      port,
    }
  }
}

/** The pod that has been ready longest, so that all connections reach the same one. */
async function choosePod(read: Read, labels: Labels = {}): Promise<Pod | undefined> {
  const selector = Object.entries(labels).map(([key, value]) => `${key}=${value}`)
  if (selector.length === 0) return undefined
  const list = await read<{ items: Pod[] }>(`pods?labelSelector=${encodeURIComponent(selector.join())}`)
  const ready = list?.items.filter((pod) => readySince(pod) && !pod.metadata.deletionTimestamp)
  return ready?.sort((a, b) => readySince(a).localeCompare(readySince(b)))[0]
}

/** Returns the time at which the pod became ready, or an empty string if it is not ready. */
const readySince = (pod: Pod): string =>
  pod.status.conditions?.find(({ type, status }) => type === 'Ready' && status === 'True')
    ?.lastTransitionTime ?? ''

function portNumber({ spec }: Pod, wanted: string): number | undefined {
  if (/^\d+$/.test(wanted)) return Number(wanted)
  const ports = spec.containers.flatMap((container) => container.ports ?? [])
  return ports.filter(isTcp).find(({ name }) => name === wanted)?.containerPort
}

const isTcp = ({ protocol = 'TCP' }: Port): boolean => protocol === 'TCP'
