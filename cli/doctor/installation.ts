/** Detects how mintonce was installed, which determines what to check and which fixes to suggest. */

import type { V1APIService, V1Deployment, V1ObjectMeta, V1PodTemplateSpec } from '@kubernetes/client-node'
import { shellWord } from '../../src/core/text.ts'
import { BINDING } from '../../src/credentials/chosen-namespaces.ts'
import { AGGREGATED_GROUP } from '../kubectl/server/options.ts'
import { type ClusterReader, isForbidden, type KnativeService } from '../shared/cluster/reader.ts'

/** The namespace in which `doctor` looks for mintonce. The shipped admission policies name it. */
export const NAMESPACE = 'mintonce'
export const API_SERVICES = 'apiregistration.k8s.io/v1/apiservices'

const RELEASE_NAME = 'meta.helm.sh/release-name'

/** A Helm release of mintonce's own chart, and the image that it runs. */
interface ChartRelease {
  readonly name: string
  readonly image: string | undefined
}

/** An object that makes pods. */
export interface Workload {
  /** The kind and name as kubectl takes them, such as deployment/mintonce-apiserver. */
  readonly name: string
  readonly template: V1PodTemplateSpec
  /** The Helm release that manages it. */
  readonly release: ChartRelease | undefined
  /** Somebody changed it with kubectl, which Helm would not undo. */
  readonly isEdited: boolean
}

export interface Installation extends Workload {
  /** The Deployment of the mint service. Exactly one of this and `knative` is set. */
  readonly deployment: V1Deployment | undefined
  readonly knative: KnativeService | undefined
  readonly apiService: V1APIService | undefined
  readonly loginController: V1Deployment | undefined
  readonly operator: V1Deployment | undefined
  /** The further Deployments of a controller that is split by namespace. */
  readonly copies: Readonly<Record<'loginController' | 'operator', readonly V1Deployment[]>>
  readonly group: string
  /** The chart's value `rbac.namespaces`, as its bindings show it. */
  readonly chartNamespaces: readonly string[]
}

function releaseOf({ annotations }: V1ObjectMeta, template: V1PodTemplateSpec): ChartRelease | undefined {
  const name = annotations?.[RELEASE_NAME]
  // Upgrading a parent's release with our chart would remove the parent's other objects.
  if (!name || annotations?.['credentials.cozystack.io/subchart']) return undefined
  return { name, image: mainContainer({ template })?.image }
}

export const toWorkload = (
  kind: string,
  metadata: V1ObjectMeta = {},
  template: V1PodTemplateSpec = {},
): Workload => ({
  name: `${kind}/${metadata.name}`,
  template,
  release: releaseOf(metadata, template),
  isEdited: (metadata.managedFields ?? []).some(({ manager = '' }) =>
    // `rollout undo` and `scale` write as kubectl.
    /^kubectl(-set|-edit|-patch)?$/.test(manager),
  ),
})

/**
 * Finds the mint service and the other components under their shipped names. Undefined if the mint service is not
 * found.
 */
export async function findInstallation(reader: ClusterReader): Promise<Installation | undefined> {
  const deployment = await reader.get('apps/v1/deployments', 'mintonce-apiserver', NAMESPACE)
  const knative = deployment
    ? undefined
    : await reader.get('serving.knative.dev/v1/services', 'mintonce', NAMESPACE)
  const found = deployment ?? knative
  if (!found) return undefined
  const workload = toWorkload(deployment ? 'deployment' : 'ksvc', found.metadata, found.spec?.template)
  const named = setting(workload, 'MINTONCE_API_GROUP') ?? ''
  const group = /^[\w-]+(\.[\w-]+)+$/.test(named) ? named : AGGREGATED_GROUP
  const apiService = deployment && (await reader.get(API_SERVICES, `v1alpha1.${group}`))
  const loginController = await reader.get('apps/v1/deployments', 'mintonce-logins', NAMESPACE)
  const operator = await reader.get('apps/v1/deployments', 'mintonce-operator', NAMESPACE)
  const copies = {
    loginController: await findCopies(reader, loginController, 'logins'),
    operator: await findCopies(reader, operator, 'operator'),
  }
  const chartNamespaces = workload.release ? await findChartNamespaces(reader, workload.release) : []
  const components = { deployment, knative, apiService, loginController, operator, copies }
  return { ...workload, ...components, group, chartNamespaces }
}

/** Lists the RoleBindings that mark a namespace as chosen. */
export function listChosenBindings(reader: ClusterReader) {
  const options = { isMetadataOnly: true, fieldSelector: `metadata.name=${BINDING}` }
  return orNone(reader.list('rbac.authorization.k8s.io/v1/rolebindings', undefined, options))
}

async function findChartNamespaces(reader: ClusterReader, release: ChartRelease) {
  return (await listChosenBindings(reader)).flatMap(({ metadata }) =>
    metadata?.annotations?.[RELEASE_NAME] === release.name ? (metadata.namespace ?? []) : [],
  )
}

/**
 * Treats a forbidden list as empty, because the other checks of the installation need only the permission to get a
 * Deployment.
 */
async function orNone<T>(listing: Promise<readonly T[]>): Promise<readonly T[]> {
  try {
    return await listing
  } catch (error) {
    if (isForbidden(error)) return []
    throw error
  }
}

async function findCopies(reader: ClusterReader, shipped: V1Deployment | undefined, component: string) {
  if (!shipped || servedNamespaces(shipped).length === 0) return []
  const labelSelector = `app.kubernetes.io/name=mintonce,app.kubernetes.io/component=${component}`
  const all = await orNone(reader.list('apps/v1/deployments', NAMESPACE, { labelSelector }))
  return all.filter(({ metadata }) => metadata?.name !== shipped.metadata?.name)
}

/** The namespaces in the arguments of the Login controller or the operator. Empty if it serves all. */
export function servedNamespaces({ spec }: V1Deployment): readonly string[] {
  const args = spec?.template.spec?.containers.flatMap(({ args }) => args ?? []).join(' ') ?? ''
  return [...args.matchAll(/(?<!\S)(?:--namespace|-n)[= ](\S+)/g)].map(([, name = '']) => name)
}

export function servesNamespace(controller: V1Deployment, namespace: string): boolean {
  const served = servedNamespaces(controller)
  return served.length === 0 || served.includes(namespace)
}

/** The container named mintonce, or else the first one. A service mesh may put its own container first. */
export const mainContainer = ({ template }: Pick<Workload, 'template'>) =>
  template.spec?.containers.find(({ name }) => name === 'mintonce') ?? template.spec?.containers[0]

export const setting = (workload: Workload, name: string): string | undefined =>
  mainContainer(workload)?.env?.findLast((each) => each.name === name)?.value || undefined

export const KUBECTL = `kubectl -n ${NAMESPACE}`

/** Every list is one of namespaces. `--set` would turn a name such as 2024 or null into another type. */
const toSetFlag = (value: string): string =>
  `${value.includes('={') ? '--set-string' : '--set'} ${shellWord(value)}`

/**
 * Returns the `helm upgrade` command that sets these values and keeps the others. Unlike --reuse-values,
 * --reset-then-reuse-values lets null remove a value.
 */
export function upgrade({ name, image }: ChartRelease, ...values: readonly string[]): string {
  // A release that was installed from an archive has its image as a default of that chart, which Helm does not reuse.
  const keepsImage = image && !values.some((value) => value.startsWith('image='))
  return [
    `helm upgrade ${shellWord(name)} ./deploy/charts/mintonce -n ${NAMESPACE} --reset-then-reuse-values`,
    ...(keepsImage ? [`image=${image}`, ...values] : values).map(toSetFlag),
  ].join(' ')
}

export const AFTER_NAMESPACE_UPGRADE =
  '# and in your values. If Helm cannot import a RoleBinding, add --take-ownership'

/** The upgrade that adds namespaces to `rbac.namespaces`. Undefined if the release does not use that value, or has them all. */
export function addToChart({ release, chartNamespaces }: Installation, namespaces: readonly string[]) {
  const all = new Set([...chartNamespaces, ...namespaces])
  if (!release || chartNamespaces.length === 0 || all.size === chartNamespaces.length) return undefined
  return `${upgrade(release, `rbac.namespaces={${[...all].toSorted()}}`)} ${AFTER_NAMESPACE_UPGRADE}`
}

/**
 * Returns the remedy that restores deleted objects. Without Helm, the default is not a command, because plain manifests
 * would undo an overlay.
 */
export const restore = ({ release }: Workload, command?: string): string =>
  release ? upgrade(release) : (command ?? "apply mintonce's overlay or install file again")

/**
 * Returns the remedy that changes a field, through the chart's values or with kubectl. The kubectl command works only
 * on a Deployment.
 */
export function change(
  { name, release, isEdited }: Workload,
  values: readonly string[],
  verb: string,
  args: string,
): string {
  if (release && !isEdited) return upgrade(release, ...values)
  return name.startsWith('deployment/')
    ? `${KUBECTL} ${verb} ${name} ${args} # and in your ${release ? 'values' : 'overlay'}, if it is from there`
    : `in your overlay, change ${name} as "kubectl ${verb} ${args}" would`
}
