/** Reads everything in the cluster that could hold a password: workloads, their pods, and the hooks and Jobs of Helm releases. */

import type { V1Service } from '@kubernetes/client-node'
import type { StoredSecret } from '../../../src/k8s/objects.ts'
import { WORKLOAD_KINDS } from '../../../src/k8s/pods/kinds.ts'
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
  toPastRun,
  toPod,
  toTemplate,
  toWorkload,
  type Workload,
} from './workloads.ts'

export const SEARCHED_KINDS = WORKLOAD_KINDS.filter((each) => each.import)

export interface Inventory {
  readonly workloads: readonly Workload[]
  /** The completed pods and Jobs of unknown controllers and of applications. `data` has not loaded their references. */
  readonly pastRuns: readonly Template[]
  readonly services: readonly V1Service[]
  /** The deployed revision of each Helm release. */
  readonly releases: readonly Release[]
  /** The data of every Secret and ConfigMap that the workloads and their pods name. */
  readonly data: ObjectData
  /** Returns the result of a call, or undefined if the call is forbidden. `listDenied` then includes the permission. */
  readonly attempt: Permissions['attempt']
  readonly listEverywhere: Permissions['listEverywhere']
  /** The permissions that the search lacked, such as "list pods in the cluster". */
  readonly listDenied: () => readonly string[]
}

/**
 * Reads the inventory of the whole cluster. If the user may not list a kind in the whole cluster, it searches only
 * `namespaces` for that kind.
 */
export async function readInventory(
  reader: ClusterReader,
  namespaces: readonly string[],
  progress: (text: string) => void,
): Promise<Inventory> {
  const permissions = trackPermissions(namespaces)
  const { listEverywhere } = permissions

  progress('Listing pods and workloads')
  const listed = await listEverywhere((namespace) =>
    reader.collect('v1/pods', namespace, {}, (object) => {
      const pod = toPod(object)
      return { pod, pastRun: pod.isFinished ? toPastRun('Pod', object) : undefined }
    }),
  )
  const pods = listed.map(({ pod }) => pod)
  const controllers = await listTemplates(reader, permissions)
  const live = controllers.flatMap(({ template }) => template ?? [])
  const pastRuns = [...listed, ...controllers].flatMap(({ pastRun }) => pastRun ?? [])
  const services = await listEverywhere((namespace) =>
    reader.collect('v1/services', namespace, {}, withoutBookkeeping),
  )
  progress('Reading Helm releases')
  const recorded = await listEverywhere((namespace) => listReleases(reader, namespace))
  const releases = withoutTakenOver(recorded, live)

  // A hook or a Job that is running now is also a live Job. Its template in the release is the one that counts.
  const hooks = releases.flatMap((release) => release.hooks.templates.map((hook) => ({ hook, release })))
  const releaseOfHook = new Map(hooks.map(({ hook, release }) => [titleOf(hook), release]))
  const jobs = releases.flatMap((release) => release.jobs)
  const templates = assignPods([...live, ...jobs, ...hooks.map(({ hook }) => hook)], pods)

  const data = createObjectData(reader, permissions)
  await data.load([...templates, ...pods].flatMap(listReferences), progress)

  const workloads = templates.map((template) => {
    const lookup = data.lookupIn(template.namespace)
    const release = releaseOfHook.get(titleOf(template))
    return toWorkload(template, release?.hooks.overlay(template.namespace, lookup) ?? lookup, template.pods)
  })
  return { workloads, pastRuns, services, releases, data, ...permissions }
}

interface Listed {
  readonly template?: Template
  readonly pastRun?: Template | undefined
}

async function listTemplates(
  reader: ClusterReader,
  { listEverywhere }: Permissions,
): Promise<readonly Listed[]> {
  const lists: (readonly Listed[])[] = []
  for (const { apiVersion, kind, plural, isCustom } of SEARCHED_KINDS.filter((each) => each.kind !== 'Pod')) {
    const resource = `${apiVersion}/${plural}`
    if (isCustom && !(await reader.serves(resource))) continue
    const keep = (object: Manifest) =>
      kind === 'Job' ? toListedJob(object) : { template: toTemplate(kind, object) }
    lists.push(
      await listEverywhere((namespace) => reader.collect<string, Listed>(resource, namespace, {}, keep)),
    )
  }
  return lists.flat()
}

/**
 * Returns a running Job as a template, and a finished one as a past run. The Job of a CronJob is skipped, because its
 * pods count as those of the CronJob.
 */
function toListedJob(job: Manifest): Listed | undefined {
  if (job.metadata?.ownerReferences?.some(({ kind }) => kind === 'CronJob')) return undefined
  return isFinishedJob(job) ? { pastRun: toPastRun('Job', job) } : { template: toTemplate('Job', job) }
}

/** Lists Secrets without the records of Helm, which are large. */
export const collectSecrets = <Kept>(
  reader: ClusterReader,
  namespace: string | undefined,
  keep: (secret: StoredSecret) => Kept | undefined,
): Promise<readonly Kept[]> =>
  reader.collect('v1/secrets', namespace, { fieldSelector: 'type!=helm.sh/release.v1' }, keep)

function withoutBookkeeping({ metadata = {}, spec = {} }: V1Service): V1Service {
  const { name = '', namespace = '', labels = {} } = metadata
  return { metadata: { name, namespace, labels }, spec }
}
