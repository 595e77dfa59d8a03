/** Plans for the settings that name the Secret with the old password. No patch changes those. */
import type { Data } from '../../shared/k8s/pod-variables.ts'
import type { Workload } from '../cluster/workloads.ts'
import { findSecretValues } from '../helm/secret-values.ts'
import { type ImportStep, manualStep } from '../output/commands.ts'
import type { Application } from '../plan.ts'
import { distinct, listOf } from '../wording.ts'
import type { Deployment } from './deployments.ts'
import { secretDataOf } from './secret-keys.ts'

/**
 * Returns the additional keys that the Login must write for the settings that name a Secret. An application may have a
 * key built in, so the Login also supplies the credentials under their current keys.
 */
export function keysForSettings(application: Application): Data {
  const taken = ['username', 'password', ...Object.keys(secretDataOf(application))]
  const keys = application.clients
    .flatMap(({ changes }) => changes.namedSecrets ?? [])
    .flatMap((each) => Object.entries(each.keys))
  return Object.fromEntries(keys.filter(([key]) => !taken.includes(key)))
}

export function toSettingSteps(
  { clients, login }: Application,
  deployments: readonly Deployment[],
  movedByValues: ReadonlySet<Workload>,
): readonly ImportStep[] {
  const uses = clients
    .filter(({ workload }) => !movedByValues.has(workload))
    .flatMap(({ workload, changes }) => (changes.namedSecrets ?? []).map((each) => ({ ...each, workload })))
  return [...Map.groupBy(uses, ({ name }) => name)].map(([secret, own]) => {
    const places = listOf(distinct(own.map(({ place }) => place)))
    const hints = deployments
      .filter(({ workloads }) => own.some(({ workload }) => workloads.includes(workload)))
      .map((deployment) => suggestValues(deployment, secret, login))
    return manualStep(
      `Replace the Secret ${secret} with ${login} in ${places}, and restart the pods that read that setting. The application may read the Secret that it names, or create pods that do.${hints.join('')}`,
    )
  })
}

function suggestValues(deployment: Deployment, secret: string, login: string): string {
  if (deployment.by !== 'helm') return ''
  const { release } = deployment
  const paths = findSecretValues(release, secret)
  const change =
    paths.length > 0
      ? `Set ${listOf(paths)} to ${login}`
      : `Look for a value that takes an existing Secret, and set it to ${login}`
  const fallback =
    paths.length > 0
      ? ''
      : ' If the chart has no such value, change the name in its template. The next upgrade would undo an edit of the live object.'
  const rendered = release.manifest.overlay(release.namespace, () => ({}))({ kind: 'Secret', name: secret })
  const isCreated = Object.keys(rendered).length > 0
  const creation = isCreated ? ' Also stop the chart from creating that Secret.' : ''
  return ` The generated post-renderer does not change that setting. ${change} in another upgrade, with the same post-renderer.${creation} Check with "helm template" first that the chart then reads only keys that the Login has.${fallback}`
}
