/** Finds the Helm releases that contain clients, and decides whether to change each through values or a post-renderer. */
import type { Recipe } from '../../shared/charts/chart.ts'
import type { ClusterReader } from '../../shared/cluster/reader.ts'
import type { Workload } from '../cluster/workloads.ts'
import type { CheckPassword } from '../credentials.ts'
import type { HelmDeployment } from '../deployment/deployments.ts'
import type { Patch } from '../deployment/patches.ts'
import type { Client } from '../evidence/clients.ts'
import { findPasswordValues } from '../evidence/text.ts'
import type { Application } from '../plan.ts'
import type { Survey } from '../request.ts'
import { distinct } from '../wording.ts'
import { findChart, findRecipeObstacle } from './recipes.ts'
import { type FullRelease, findRelease, readRelease } from './releases.ts'
import { findValuesWith } from './values.ts'

export interface HelmTarget extends Pick<HelmDeployment, 'release' | 'flux' | 'reason' | 'indirectClients'> {
  /** Those of any user of the server, without the indirect ones. */
  readonly clients: readonly Client[]
  /** Undefined if the release needs a post-renderer. */
  readonly recipe: Recipe | undefined
}

/** One for each readable release that has one of the `candidates`. */
export async function readHelmTargets(
  reader: ClusterReader,
  candidates: readonly Client[],
  { inventory, clients: { clients: all } }: Survey,
): Promise<readonly HelmTarget[]> {
  const releaseOf = ({ manager }: Workload) => findRelease(inventory.releases, manager)
  const byRelease = Map.groupBy(inventory.workloads, releaseOf)
  const targets: HelmTarget[] = []
  for (const ref of distinct(candidates.flatMap(({ workload }) => releaseOf(workload) ?? []))) {
    const release = await inventory.attempt(readRelease(reader, ref))
    if (release) targets.push(toTarget(release, byRelease.get(ref) ?? [], all))
  }
  return targets
}

function toTarget(release: FullRelease, workloads: readonly Workload[], all: readonly Client[]): HelmTarget {
  const chart = findChart(release)
  const labels = Object.entries(chart?.indirectClients?.(release.name) ?? {})
  const indirectClients = workloads.filter(
    ({ podLabels }) => labels.length > 0 && labels.every(([key, value]) => podLabels[key] === value),
  )
  const clients = all.filter(
    ({ workload }) => workloads.includes(workload) && !indirectClients.includes(workload),
  )
  const otherClients = chart?.recipe ? all.filter(({ workload }) => !workloads.includes(workload)) : []
  const reason = chart?.recipe && findRecipeObstacle(chart.recipe, { release, clients, otherClients })
  // A hook has none of the labels that Flux puts on the release's objects.
  const [flux] = workloads.flatMap(({ manager }) => (manager?.tool === 'helm' && manager.flux) || [])
  return { release, flux, clients, indirectClients, reason, recipe: reason ? undefined : chart?.recipe }
}

export function toHelmDeployment(
  { recipe, clients, ...target }: HelmTarget,
  secret: string,
  patches: readonly Patch[],
  oldValues: readonly string[],
): HelmDeployment {
  return {
    ...target,
    by: 'helm',
    oldValues,
    values: recipe?.credentials(secret),
    patches: recipe ? [] : patches,
    livePatches: patches,
    workloads: (recipe ? clients : patches).map(({ workload }) => workload),
  }
}

/** The paths of the values that hold the passwords of these applications. */
export async function findOldValues(
  { release, clients }: HelmTarget,
  applications: readonly Application[],
  checkPassword: CheckPassword,
): Promise<readonly string[]> {
  const paths: string[] = []
  for (const { username } of applications) {
    const copies = clients.filter((client) => client.username === username).flatMap((client) => client.copies)
    const passwords = copies.flatMap(({ parameter, string }) => parameter?.value ?? string?.passwords ?? [])
    // A configuration file may also have the passwords of other services.
    const inFiles = passwords.length > 0 ? [] : copies.flatMap(({ input }) => findPasswordValues(input.value))
    for (const password of distinct(inFiles))
      if (await checkPassword({ username, password }, false)) passwords.push(password)
    paths.push(...findValuesWith(release, username, distinct(passwords)))
  }
  return distinct(paths)
}
