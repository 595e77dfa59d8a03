/** Plans the users together with their deployment, because a chart's values can move a client that no patch can. */

import type { ClusterReader } from '../../shared/cluster/reader.ts'
import type { Data } from '../../shared/k8s/pod-variables.ts'
import { describeManager } from '../cluster/managers.ts'
import type { Workload } from '../cluster/workloads.ts'
import type { Client } from '../evidence/clients.ts'
import { chooseRoute, findOldValues, type HelmTarget, readHelmTargets } from '../helm/targets.ts'
import { warnOfRelease } from '../helm/upgrade.ts'
import { type Application, deliveryOf, type Plan, type Request } from '../plan.ts'
import type { Discovery } from '../request.ts'
import type { ImportServer } from '../server.ts'
import type { Deployment, HelmDeployment } from './deployments.ts'
import { keysForSettings } from './named-secrets.ts'
import { type Patch, toPatches } from './patches.ts'
import { warnOfSavedPasswords } from './saved-passwords.ts'
import type { DeployedApplication } from './secret-keys.ts'
import { planSecretSwap } from './secret-swap.ts'

interface Sources {
  readonly reader: ClusterReader
  readonly server: ImportServer
  readonly discovery: Discovery
}

interface DeployedPlan extends Plan {
  readonly applications: readonly DeployedApplication[]
  readonly deployments: readonly Deployment[]
}

export async function planWithDeployments(request: Request, sources: Sources): Promise<DeployedPlan> {
  const { reader, server, discovery } = sources
  const targets = await readHelmTargets(reader, request.clients, discovery)
  const targetOf = new Map(
    targets.flatMap((target) => target.clients.map((client) => [client, target] as const)),
  )
  const originals = new Map(
    request.clients.map((client) => [asMovedByValues(client, targetOf.get(client), request), client]),
  )
  const plan = await server.plan({ ...request, clients: [...originals.keys()] })

  // An indirect client never uses the Secret. `finish` waits for its sessions instead.
  const indirect = new Set(targets.flatMap(({ indirectClients }) => indirectClients))
  const planned = plan.applications.map((application) => {
    const clients = application.clients.map((client) => originals.get(client) ?? client)
    return { ...application, clients: clients.filter(({ workload }) => !indirect.has(workload)) }
  })

  return addDeployments({ ...plan, applications: planned }, targets, sources)
}

async function addDeployments(
  plan: Plan,
  targets: readonly HelmTarget[],
  { server, discovery }: Sources,
): Promise<DeployedPlan> {
  const planned = plan.applications
  // Several releases can share a Login, so each one sees the keys that the earlier ones have added.
  const chartKeys = new Map(planned.map((each) => [deliveryOf(each), keysForSettings(each)]))
  const withKeys = (each: Application) => ({ ...each, chartKeys: chartKeys.get(deliveryOf(each)) ?? {} })
  const addKeys = (each: Application, keys: Data = {}) =>
    chartKeys.set(deliveryOf(each), { ...withKeys(each).chartKeys, ...keys })
  const applicationsOf = (workloads: readonly Workload[]) =>
    planned
      .filter(({ clients }) => clients.some(({ workload }) => workloads.includes(workload)))
      .map(withKeys)
  const isRevoked = ({ username }: Application) =>
    plan.retirements.some((each) => each.username === username && each.by !== 'source')
  const allPatches = toPatches(planned)

  async function planRelease(target: HelmTarget): Promise<HelmDeployment | undefined> {
    const { release, flux, indirectClients, clients } = target
    const inRelease = clients.map(({ workload }) => workload)
    const [first, ...more] = applicationsOf(inRelease)
    if (!first) return undefined
    const { values, reason, keys } = chooseRoute(target, [first, ...more], discovery)
    const patches = allPatches.filter(({ workload }) => inRelease.includes(workload))
    if (!values && patches.length === 0) return undefined
    addKeys(first, keys)
    const workloads = values && target.recipe ? inRelease : patches.map(({ workload }) => workload)
    const oldValues = await findOldValues(target, [first, ...more].filter(isRevoked), server)
    return { by: 'helm', release, flux, indirectClients, workloads, patches, values, reason, oldValues }
  }

  /** Plans the deployment of patches that no Helm target covers. Their workloads must have the same manager. */
  function planOthers(patches: readonly Patch[]): Deployment {
    const workloads = patches.map(({ workload }) => workload)
    const manager = workloads[0]?.manager
    if (!manager) return { by: 'kubectl', workloads, patches }
    if (manager.tool !== 'argo-cd') return { by: 'source', manager, workloads, patches }
    const managed = discovery.inventory.workloads.filter(
      (each) => managerOf(each) === describeManager(manager),
    )
    const own = applicationsOf(managed)
    const swap = planSecretSwap(own, managed, discovery)
    if (own[0] && typeof swap !== 'string') addKeys(own[0], swap.keys)
    return { by: 'source', manager, workloads, patches, swap }
  }

  const ofHelm: HelmDeployment[] = []
  for (const target of targets) {
    const deployment = await planRelease(target)
    if (deployment) ofHelm.push(deployment)
  }
  const inReleases = new Set(targets.flatMap(({ clients }) => clients).map(({ workload }) => workload))
  const remaining = allPatches.filter(({ workload }) => !inReleases.has(workload))
  const others = [...Map.groupBy(remaining, ({ workload }) => managerOf(workload)).values()].map(planOthers)
  return {
    ...plan,
    applications: planned.map(withKeys),
    deployments: [...others, ...ofHelm],
    warnings: [...plan.warnings, ...warnOfSavedPasswords(planned), ...ofHelm.flatMap(warnOfRelease)],
  }
}

/**
 * Returns the client as the choice of a strategy should see it. If a chart's recipe moves it, it needs no manual
 * change.
 */
function asMovedByValues(client: Client, target: HelmTarget | undefined, request: Request): Client {
  if (!target?.recipe) return client
  const fixedUsername = target.recipe.setsUsername ? undefined : client.changes.fixedUsername
  // A known chart always names its database, possibly in a configuration file. It never defaults to the username.
  const [fallback = request.databases[0]] = client.databases
  const connections = client.connections.map((each) => ({ ...each, database: each.database ?? fallback }))
  return { ...client, connections, changes: { ...client.changes, manual: [], fixedUsername } }
}

const managerOf = ({ manager }: Workload): string | undefined => manager && describeManager(manager)
