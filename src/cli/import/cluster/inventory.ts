/** Reads everything in the cluster that could hold a password: workloads, their pods, and the hooks of Helm releases. */
import type { V1Service } from '@kubernetes/client-node'
import { WORKLOAD_KINDS } from '../../../k8s/pods/kinds.ts'
import type { ClusterReader } from '../../shared/cluster/reader.ts'
import { listReleases, type Release, withoutTakenOver } from '../helm/releases.ts'
import { listReferences } from './inputs.ts'
import { createObjectData, type ObjectData } from './object-data.ts'
import { type Permissions, trackPermissions } from './permissions.ts'
import {
  assignPods,
  isFinishedJob,
  type Manifest,
  type Template,
  titleOf,
  toPod,
  toTemplate,
  toWorkload,
  type Workload,
} from './workloads.ts'

export interface Inventory {
  readonly workloads: readonly Workload[]
  readonly services: readonly V1Service[]
  /** The deployed revision of each Helm release. */
  readonly releases: readonly Release[]
  /** Has every Secret and ConfigMap that the workloads and their pods name. */
  readonly data: ObjectData
  /** Undefined if the call is forbidden, which `listDenied` then includes. */
  readonly attempt: Permissions['attempt']
  /** The permissions that the search lacked, such as "list pods in the cluster". */
  readonly listDenied: () => readonly string[]
}

/** `namespaces` are searched if the user may not list the whole cluster. */
export async function readInventory(
  reader: ClusterReader,
  namespaces: readonly string[],
  progress: (text: string) => void,
): Promise<Inventory> {
  const permissions = trackPermissions(namespaces)
  const { listEverywhere, attempt, listDenied } = permissions

  progress('Listing pods and workloads')
  const pods = await listEverywhere((namespace) => reader.collect('v1/pods', namespace, {}, toPod))
  const live = await listTemplates(reader, permissions)
  const services = await listEverywhere((namespace) =>
    reader.collect('v1/services', namespace, {}, withoutBookkeeping),
  )
  progress('Reading Helm releases')
  const recorded = await listEverywhere((namespace) => listReleases(reader, namespace))
  const releases = withoutTakenOver(recorded, live)

  // A hook that is running now is also a live Job. Its template in the release is the one that counts.
  const hooks = releases.flatMap((release) => release.hooks.templates.map((hook) => ({ hook, release })))
  const releaseOfHook = new Map(hooks.map(({ hook, release }) => [titleOf(hook), release]))
  const templates = assignPods([...live, ...hooks.map(({ hook }) => hook)], pods)

  const data = createObjectData(reader, permissions)
  await data.load([...templates, ...pods].flatMap(listReferences), progress)

  const workloads = templates.map((template) => {
    const lookup = data.lookupIn(template.namespace)
    const release = releaseOfHook.get(titleOf(template))
    return toWorkload(template, release?.hooks.overlay(template.namespace, lookup) ?? lookup, template.pods)
  })
  return { workloads, services, releases, data, attempt, listDenied }
}

async function listTemplates(
  reader: ClusterReader,
  { listEverywhere }: Permissions,
): Promise<readonly Template[]> {
  const lists: (readonly Template[])[] = []
  const kinds = WORKLOAD_KINDS.filter((each) => each.import && each.kind !== 'Pod')
  for (const { apiVersion, kind, plural, isCustom } of kinds) {
    const resource = `${apiVersion}/${plural}`
    if (isCustom && !(await reader.serves(resource))) continue
    const keep = (object: Manifest) =>
      kind === 'Job' && !isStandaloneJob(object) ? undefined : toTemplate(kind, object)
    lists.push(
      await listEverywhere((namespace) => reader.collect<string, Template>(resource, namespace, {}, keep)),
    )
  }
  return lists.flat()
}

/** The pods of a CronJob's Job count as those of the CronJob. */
const isStandaloneJob = (job: Manifest): boolean =>
  !isFinishedJob(job) && !job.metadata?.ownerReferences?.some(({ kind }) => kind === 'CronJob')

function withoutBookkeeping({ metadata = {}, spec = {} }: V1Service): V1Service {
  const { name = '', namespace = '', labels = {} } = metadata
  return { metadata: { name, namespace, labels }, spec }
}
