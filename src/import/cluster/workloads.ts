/** Reads the cluster's workloads, with the values of their variables. Never show a value: it may be a password. */

import type * as k8s from '@kubernetes/client-node'
import { type ClusterReader, ReadError } from '../../cluster/reader.ts'
import type { Json } from '../../core/json.ts'
import { decodeData } from '../../core/text.ts'
import { findController, findTemplate } from '../../logins/consumers/consumers.ts'
import type { Target } from '../connect.ts'
import { distinct, listOf } from '../wording.ts'

export interface Container {
  readonly name: string
  readonly isInit: boolean
  readonly image: string
  /** In the order in which the container defines them. */
  readonly variables: ReadonlyMap<string, string>
}

export interface Workload {
  /** As kubectl names it, such as `deployment`. */
  readonly kind: string
  readonly namespace: string
  readonly name: string
  /** A patch of it leads to new pods, and no controller undoes that. */
  readonly isPatchable: boolean
  /** It is mintonce's operator. */
  readonly isOperator: boolean
  readonly containers: readonly Container[]
  /** The contents of the Secrets and ConfigMaps that it mounts. */
  readonly files: readonly string[]
  readonly secrets: readonly string[]
  /** Those of its pods. */
  readonly addresses: readonly string[]
  /** The label pod-template-hash of a Deployment's present pods. */
  readonly podHashes: readonly string[]
}

export interface ClusterInventory {
  /** Without the database server itself. */
  readonly workloads: readonly Workload[]
  /** The Services that lead to the server's pods. */
  readonly services: readonly k8s.V1Service[]
  /** What could not be read, as sentences. */
  readonly gaps: readonly string[]
}

const KINDS = {
  Deployment: 'apps/v1/deployments',
  StatefulSet: 'apps/v1/statefulsets',
  DaemonSet: 'apps/v1/daemonsets',
  CronJob: 'batch/v1/cronjobs',
}

interface Manifest extends k8s.KubernetesObject {
  readonly spec?: { readonly updateStrategy?: { readonly type?: string }; readonly paused?: boolean }
}

interface Found extends Pick<Workload, 'kind' | 'namespace' | 'name' | 'isPatchable'> {
  readonly spec: k8s.V1PodSpec
  readonly pods: k8s.V1Pod[]
}

/** How many workloads' Secrets are read at the same time. */
const AT_ONCE = 8

type Values = Readonly<Record<string, string>>
type Source = 'secrets' | 'configmaps'
type Lookup = (source: Source, name: string | undefined) => Values

/** `service` is the server's. `namespace` is all that is searched if the user may not list the whole cluster. */
export async function readInventory(
  reader: ClusterReader,
  namespace: string,
  { service, endpointPods }: Pick<Target, 'service' | 'endpointPods'>,
): Promise<ClusterInventory> {
  const denied: string[] = []
  const orNothing = (error: unknown): undefined => {
    if (!(error instanceof ReadError) || error.permission === undefined) throw error
    denied.push(error.permission)
  }
  async function list<K extends string>(resource: K) {
    const inCluster = await reader.list(resource, undefined).catch(orNothing)
    return inCluster ?? (await reader.list(resource, namespace).catch(orNothing)) ?? []
  }

  const pods = (await list('v1/pods')).filter(({ status }) => status?.phase === 'Running')
  const isEndpoint = ({ metadata }: k8s.V1Pod) =>
    metadata?.namespace === service?.metadata?.namespace &&
    endpointPods.some(({ pod }) => pod === metadata?.name)
  const serverPods = service ? pods.filter((pod) => selects(service, pod) || isEndpoint(pod)) : []
  const listed: Found[] = []
  for (const [kind, resource] of Object.entries(KINDS))
    listed.push(...(await list(resource)).map((object) => toFound(kind, object)))
  const isServer = (each: Found) => each.pods.some((pod) => serverPods.includes(pod)) || runsDatabase(each)
  const found = withPods(listed, pods).filter((each) => !isServer(each))

  const values = new Map<string, Promise<Values>>()
  function readValues(source: Source, inNamespace: string, name: string): Promise<Values> {
    const key = `${source}/${inNamespace}/${name}`
    const reading =
      values.get(key) ?? readData(reader, source, inNamespace, name).catch((error) => orNothing(error) ?? {})
    values.set(key, reading)
    return reading
  }
  const workloads: Workload[] = []
  for (let start = 0; start < found.length; start += AT_ONCE) {
    const batch = found.slice(start, start + AT_ONCE)
    workloads.push(...(await Promise.all(batch.map((each) => toWorkload(each, readValues)))))
  }

  const neighbours = service
    ? await reader.list('v1/services', service.metadata?.namespace).catch(orNothing)
    : []
  const services = (neighbours ?? []).filter((each) => serverPods.some((pod) => selects(each, pod)))
  const gap = `Some applications may be missing here, because you may not ${listOf(distinct(denied))}.`
  return { workloads, services: service ? [service, ...services] : [], gaps: denied.length > 0 ? [gap] : [] }
}

/** A replica's variables name the primary and the application's user, as those of an application do. */
const runsDatabase = ({ kind, spec }: Found): boolean =>
  kind === 'statefulset' &&
  /(^|\/)(postgres(ql)?|mysql|mariadb)(-repmgr|-galera)?([:@]|$)/.test(spec.containers[0]?.image ?? '')

const runsOperator = ({ metadata }: k8s.V1Pod): boolean =>
  metadata?.labels?.['app.kubernetes.io/name'] === 'mintonce' &&
  metadata.labels['app.kubernetes.io/component'] === 'operator'

function selects({ metadata, spec }: k8s.V1Service, pod: k8s.V1Pod): boolean {
  const selector = Object.entries(spec?.selector ?? {})
  const hasLabels = selector.every(([key, value]) => pod.metadata?.labels?.[key] === value)
  return selector.length > 0 && hasLabels && metadata?.namespace === pod.metadata?.namespace
}

function toFound(kind: string, object: Manifest): Found {
  const { namespace = '', name = '', ownerReferences = [] } = object.metadata ?? {}
  const { spec } = findTemplate(kind, object as Json) as k8s.V1PodTemplateSpec
  const rolls = object.spec?.updateStrategy?.type !== 'OnDelete' && !object.spec?.paused
  const isPatchable = rolls && !ownerReferences.some(({ controller }) => controller)
  return {
    kind: kind.toLowerCase(),
    namespace,
    name,
    isPatchable,
    spec: spec ?? { containers: [] },
    pods: [],
  }
}

/** Gives each pod to its workload. A pod of any other controller, or of none, stands for itself. */
function withPods(listed: readonly Found[], pods: readonly k8s.V1Pod[]): readonly Found[] {
  const byName = new Map(listed.map((each) => [`${each.namespace}/${each.kind}/${each.name}`, each]))
  for (const pod of pods) {
    const { namespace = '', name: podName } = pod.metadata ?? {}
    const controller = findController(pod as Json) ?? `pod/${podName}`
    const cronJob = controller.replace(/^job\/(.*)-\d+$/, 'cronjob/$1')
    const owner = byName.get(`${namespace}/${controller}`) ?? byName.get(`${namespace}/${cronJob}`)
    if (owner) {
      owner.pods.push(pod)
      continue
    }
    const [kind = '', name = ''] = controller.split('/')
    const spec = pod.spec ?? { containers: [] }
    byName.set(`${namespace}/${controller}`, { kind, namespace, name, isPatchable: false, spec, pods: [pod] })
  }
  return [...byName.values()]
}

async function readData(
  reader: ClusterReader,
  source: Source,
  namespace: string,
  name: string,
): Promise<Values> {
  if (source === 'configmaps') return (await reader.get('v1/configmaps', name, namespace))?.data ?? {}
  const { data = {} } = (await reader.get('v1/secrets', name, namespace)) ?? {}
  return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, decodeData(value) ?? '']))
}

async function toWorkload(
  { spec, pods, ...names }: Found,
  readValues: (source: Source, namespace: string, name: string) => Promise<Values>,
): Promise<Workload> {
  // The first pass only learns which objects the pod names.
  const named: [Source, string][] = []
  readInputs(spec, (source, name) => {
    if (name) named.push([source, name])
    return {}
  })
  const reading = named.map(
    async ([source, name]) => [`${source}/${name}`, await readValues(source, names.namespace, name)] as const,
  )
  const values = new Map(await Promise.all(reading))
  // A pod on the host's network shares its address with the whole node.
  const addressed = spec.hostNetwork ? [] : pods
  return {
    ...names,
    isOperator: pods.some(runsOperator),
    ...readInputs(spec, (source, name) => values.get(`${source}/${name}`) ?? {}),
    secrets: named.filter(([source]) => source === 'secrets').map(([, name]) => name),
    addresses: addressed.flatMap(({ status }) => status?.podIPs?.map(({ ip }) => ip) ?? status?.podIP ?? []),
    podHashes: distinct(pods.flatMap(({ metadata }) => metadata?.labels?.['pod-template-hash'] ?? [])),
  }
}

function readInputs(spec: k8s.V1PodSpec, lookup: Lookup): Pick<Workload, 'containers' | 'files'> {
  const toContainer = (isInit: boolean) => (container: k8s.V1Container) => ({
    name: container.name,
    isInit,
    image: container.image ?? '',
    variables: readVariables(container, lookup),
  })
  const mounted = (spec.volumes ?? []).flatMap(({ secret, configMap, projected }) => [
    lookup('secrets', secret?.secretName),
    lookup('configmaps', configMap?.name),
    ...(projected?.sources ?? []).map((source) => lookup('secrets', source.secret?.name)),
  ])
  return {
    containers: [
      ...(spec.initContainers ?? []).map(toContainer(true)),
      ...spec.containers.map(toContainer(false)),
    ],
    files: mounted.flatMap((values) => Object.values(values)),
  }
}

/** As the kubelet does it: `env` wins over `envFrom`, and $(NAME) stands for an earlier variable. */
function readVariables({ env = [], envFrom = [] }: k8s.V1Container, lookup: Lookup): Map<string, string> {
  const variables = new Map<string, string>()
  for (const { prefix = '', secretRef, configMapRef } of envFrom) {
    const values = { ...lookup('configmaps', configMapRef?.name), ...lookup('secrets', secretRef?.name) }
    for (const [key, value] of Object.entries(values)) variables.set(`${prefix}${key}`, value)
  }
  for (const { name, value, valueFrom: { secretKeyRef, configMapKeyRef } = {} } of env) {
    const expanded = value?.replace(
      /\$\(([-.\w]+)\)/g,
      (whole, other: string) => variables.get(other) ?? whole,
    )
    const fromSecret = secretKeyRef && lookup('secrets', secretKeyRef.name)[secretKeyRef.key]
    const fromConfigMap = configMapKeyRef && lookup('configmaps', configMapKeyRef.name)[configMapKeyRef.key]
    variables.delete(name)
    variables.set(name, expanded ?? fromSecret ?? fromConfigMap ?? `$(${name})`)
  }
  return variables
}
