/** Finds the Helm releases that contain clients, and decides whether to change each through values or a post-renderer. */

import type { Recipe } from '../../shared/charts/chart.ts'
import type { ClusterReader } from '../../shared/cluster/reader.ts'
import type { Data } from '../../shared/k8s/pod-variables.ts'
import type { Workload } from '../cluster/workloads.ts'
import type { HelmDeployment } from '../deployment/deployments.ts'
import type { DeployedApplication } from '../deployment/secret-keys.ts'
import { planSecretSwap } from '../deployment/secret-swap.ts'
import type { Client } from '../evidence/clients.ts'
import { findPasswordValues } from '../evidence/text.ts'
import { type Application, changesUsername } from '../plan.ts'
import type { Discovery } from '../request.ts'
import type { ImportServer } from '../server.ts'
import { distinct } from '../wording.ts'
import { readAppliedPatches } from './applied-patches.ts'
import { findChart, findRecipeProblem } from './recipes.ts'
import { type FullRelease, findRelease, readRelease } from './releases.ts'
import { toSecretValues } from './secret-values.ts'
import { findValuesWith } from './values.ts'

export interface HelmTarget extends Pick<HelmDeployment, 'release' | 'flux' | 'reason' | 'indirectClients'> {
  /** The release's clients, of any user of the server, without the indirect ones. */
  readonly clients: readonly Client[]
  /** The chart's recipe. Undefined unless the chart is known, and its recipe fits the release. */
  readonly recipe: Recipe | undefined
}

/** Returns a target for each readable release that contains one of the `candidates`. */
export async function readHelmTargets(
  reader: ClusterReader,
  candidates: readonly Client[],
  { inventory, clients: { clients: all } }: Discovery,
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
  const reason =
    findPostRendererNeed(release) ??
    (chart?.recipe && findRecipeProblem(chart.recipe, { release, clients, otherClients }))
  // A hook has none of the labels that Flux puts on the release's objects.
  const [flux] = workloads.flatMap(({ manager }) => (manager?.tool === 'helm' && manager.flux) || [])
  return { release, flux, clients, indirectClients, reason, recipe: reason ? undefined : chart?.recipe }
}

/** Why no values can replace the post-renderer, as a clause. */
const findPostRendererNeed = (release: FullRelease): string | undefined =>
  readAppliedPatches(release).length > 0
    ? 'the release already needs the post-renderer of an earlier import'
    : findChart(release)?.recipe?.postRendererReason

type Route = Pick<HelmDeployment, 'values' | 'reason'> & {
  /** The keys that the values need in the Login's Secret. */
  readonly keys?: Data | undefined
}

/**
 * Chooses how to change the release. It prefers the recipe of a known chart, then the values that name the current
 * Secret, and then the post-renderer.
 */
export function chooseRoute(
  { release, recipe, reason }: HelmTarget,
  applications: readonly [DeployedApplication, ...DeployedApplication[]],
  discovery: Discovery,
): Route {
  const [{ namespace, login, strategy }] = applications
  if (recipe && (recipe.setsUsername || !changesUsername(strategy)))
    return { values: recipe.credentials(login), keys: recipe.secretData }
  if (findPostRendererNeed(release)) return { reason }

  const swap = planSecretSwap(
    applications,
    [...release.manifest.templates, ...release.hooks.templates],
    discovery,
  )
  if (typeof swap === 'string') return { reason: reason ?? swap }
  const values = toSecretValues(release, swap, discovery.inventory.data.lookupIn(namespace))
  return typeof values === 'string' ? { reason: reason ?? values } : { values, keys: swap.keys }
}

/** The paths of the values that hold the passwords of these applications. The admin user's password stays valid. */
export async function findOldValues(
  { release, clients }: HelmTarget,
  applications: readonly Application[],
  { checkPassword, endpoint }: ImportServer,
): Promise<readonly string[]> {
  const paths: string[] = []
  for (const { username } of applications) {
    const copies = clients.filter((client) => client.username === username).flatMap((client) => client.copies)
    const passwords = copies.flatMap(({ parameter, string }) => parameter?.value ?? string?.passwords ?? [])
    // A configuration file may also have the passwords of other services.
    const inFiles = passwords.length > 0 ? [] : copies.flatMap(({ input }) => findPasswordValues(input.value))
    for (const password of distinct(inFiles))
      if (await checkPassword({ username, password }, false)) passwords.push(password)
    const revoked = distinct(passwords).filter((password) => password !== endpoint.password)
    paths.push(...findValuesWith(release, username, revoked))
  }
  return distinct(paths)
}
