/** Plans the users together with their deployment, because a chart's values can move a client that no patch can. */
import type { ClusterReader } from '../../shared/cluster/reader.ts'
import { describeManager } from '../cluster/managers.ts'
import type { Client } from '../evidence/clients.ts'
import { findOldValues, type HelmTarget, readHelmTargets, toHelmDeployment } from '../helm/targets.ts'
import { warnOfRelease } from '../helm/upgrade.ts'
import { type Application, changesUsername, type Plan, type Request } from '../plan.ts'
import type { Survey } from '../request.ts'
import type { ImportServer } from '../server.ts'
import type { Deployment, HelmDeployment } from './deployments.ts'
import { type Patch, toPatches } from './patches.ts'
import { warnOfSavedPasswords } from './saved-passwords.ts'
import type { DeployedApplication } from './secret-keys.ts'

interface Sources {
  readonly reader: ClusterReader
  readonly server: ImportServer
  readonly survey: Survey
}

interface DeployedPlan extends Plan {
  readonly applications: readonly DeployedApplication[]
  readonly deployments: readonly Deployment[]
}

export async function planWithDeployments(request: Request, sources: Sources): Promise<DeployedPlan> {
  const { reader, server, survey } = sources
  const targets = await readHelmTargets(reader, request.clients, survey)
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

  const ofHelm: HelmDeployment[] = []
  const chartKeys = new Map<Application, Readonly<Record<string, string>>>()
  for (const target of targets) {
    const isInRelease = (client: Client) => targetOf.get(client) === target
    const own = planned.filter(({ clients }) => clients.some(isInRelease))
    const [application] = own
    if (!application) continue
    const usable = withStrategy(target, application)
    const patches = toPatches(own).filter(({ workload }) =>
      target.clients.some((each) => each.workload === workload),
    )
    if (!usable.recipe && patches.length === 0) continue
    chartKeys.set(application, { ...chartKeys.get(application), ...usable.recipe?.secretData })
    const oldValues = await findOldValues(target, own, server.checkPassword)
    ofHelm.push(toHelmDeployment(usable, application.login, patches, oldValues))
  }

  const inReleases = new Set([...targetOf.keys()].map(({ workload }) => workload))
  const others = groupByManager(toPatches(planned).filter(({ workload }) => !inReleases.has(workload)))
  return {
    ...plan,
    applications: planned.map((application) => ({
      ...application,
      chartKeys: chartKeys.get(application) ?? {},
    })),
    deployments: [...others, ...ofHelm],
    warnings: [...plan.warnings, ...warnOfSavedPasswords(planned), ...ofHelm.flatMap(warnOfRelease)],
  }
}

/** The client as the choice of a strategy should see it. */
function asMovedByValues(client: Client, target: HelmTarget | undefined, request: Request): Client {
  if (!target?.recipe) return client
  const fixedUsername = target.recipe.setsUsername ? undefined : client.changes.fixedUsername
  // A known chart always names its database, possibly in a configuration file. It never defaults to the username.
  const [fallback = request.databases[0]] = client.databases
  const connections = client.connections.map((each) => ({ ...each, database: each.database ?? fallback }))
  return { ...client, connections, changes: { ...client.changes, manual: [], fixedUsername } }
}

function withStrategy(target: HelmTarget, { strategy }: Application): HelmTarget {
  if (!target.recipe || target.recipe.setsUsername || !changesUsername(strategy)) return target
  return { ...target, recipe: undefined, reason: 'no value makes the chart take the username from a Secret' }
}

function groupByManager(all: readonly Patch[]): readonly Deployment[] {
  const groups = Map.groupBy(all, ({ workload: { manager } }) => manager && describeManager(manager))
  return [...groups.values()].map((patches) => {
    const workloads = patches.map(({ workload }) => workload)
    const manager = workloads[0]?.manager
    return manager ? { by: 'source', manager, workloads, patches } : { by: 'kubectl', workloads, patches }
  })
}
