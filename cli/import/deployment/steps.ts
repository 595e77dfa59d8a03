/** The steps that move the clients to their Logins' Secrets, and those that move them back. */

import type { Name } from '../../../src/k8s/crds/login.ts'
import { findKind } from '../../../src/k8s/pods/kinds.ts'
import { describeOverride } from '../../shared/charts/saved-password.ts'
import { describeManager, type Manager } from '../cluster/managers.ts'
import { resourceOf, titleOf, type Workload } from '../cluster/workloads.ts'
import { toJobDeletionSteps } from '../helm/jobs.ts'
import { describeUpgrade, releaseTitleOf, toUpgradeCommand } from '../helm/upgrade.ts'
import { commandsFor, type ImportStep, manualStep, pathIn, shellStep } from '../output/commands.ts'
import { type Application, changesUsername } from '../plan.ts'
import type { Proposal } from '../proposal.ts'
import { distinct, listOf } from '../wording.ts'
import { type Deployment, fluxFileOf, type HelmDeployment } from './deployments.ts'
import { componentFolderOf } from './kustomize.ts'
import { toSettingSteps } from './named-secrets.ts'
import { findMissingOverrides } from './saved-passwords.ts'
import { findManualReasons } from './secret-keys.ts'

export function toDeploymentSteps(proposal: Proposal): readonly ImportStep[] {
  const { deployments, applications } = proposal
  const stuck = deployments.flatMap(({ workloads }) => workloads).filter((each) => each.rolloutProblem)
  const movedByValues = new Set(
    deployments.flatMap((each) => (each.by === 'helm' && each.values ? each.workloads : [])),
  )
  return [
    ...deployments.flatMap((deployment) => deploy(proposal, deployment)),
    ...stuck.map((workload) => manualStep(describeManualRollout(workload))),
    ...applications.flatMap((application) => moveManually(application, movedByValues)),
    ...applications.flatMap((application) => toSettingSteps(application, deployments, movedByValues)),
  ]
}

const describeManualRollout = (workload: Workload): string =>
  workload.argoRollout
    ? `The change starts an update of the Argo Rollout ${workload.namespace}/${workload.argoRollout}. Promote it, and wait until its old pods are gone.`
    : `Replace the pods of ${titleOf(workload)} manually, because ${workload.rolloutProblem}.`

const rollsOut = ({ kind, isHook, rolloutProblem }: Workload): boolean =>
  !isHook && !findKind(kind)?.isBatch && !rolloutProblem

const rollout = (proposal: Proposal, workload: Workload, ...words: readonly string[]): string =>
  commandsFor(proposal).kubectl('-n', workload.namespace, 'rollout', ...words, resourceOf(workload))

const waitFor = (proposal: Proposal, workload: Workload): string =>
  rollout(proposal, workload, 'status', '--timeout=10m')

const COMMIT = 'Commit that, and wait until it is deployed.'

function deploy(proposal: Proposal, deployment: Deployment): readonly ImportStep[] {
  const { folder } = proposal
  const { workloads } = deployment
  const waits = workloads.filter(rollsOut).map((workload) => waitFor(proposal, workload))
  if (deployment.by === 'helm') {
    const upgrade = deployment.flux
      ? [manualStep(describeFluxChange(deployment, deployment.flux, folder))]
      : shellStep(describeUpgrade(deployment), [toUpgradeCommand(proposal, deployment), ...waits])
    return [
      ...toJobDeletionSteps(proposal, deployment),
      ...upgrade,
      ...restartIndirectClients(proposal, deployment),
    ]
  }

  const components = listOf(
    distinct(workloads.map(({ namespace }) => pathIn(folder, componentFolderOf(namespace)))),
  )
  if (deployment.by === 'source') return [manualStep(describeSourceChange(deployment.manager, components))]
  const { kubectl } = commandsFor(proposal)
  const patches = deployment.patches.map(({ workload, file }) =>
    kubectl('-n', workload.namespace, 'patch', resourceOf(workload), '--patch-file', pathIn(folder, file)),
  )
  return shellStep(
    `Move the applications. Make the same change in their manifests, or add ${components} to their kustomization.`,
    [...patches, ...waits],
  )
}

const fluxTitleOf = (flux: Name): string => `the Flux HelmRelease ${flux.namespace}/${flux.name}`

/**
 * The advice to force an upgrade, because some versions of helm-controller overlook a change that affects only the
 * post-renderers.
 */
const FORCE_UPGRADE =
  'If Flux does not upgrade the release, force it: see docs/databases/importing-an-existing-database.md#flux.'

function describeFluxChange({ values, patches }: HelmDeployment, flux: Name, folder: string): string {
  const file = pathIn(folder, fluxFileOf(flux))
  if (values) return `Merge the values in ${file} into ${fluxTitleOf(flux)}. ${COMMIT}`
  const hooks = patches.filter(({ workload }) => workload.isHook).map(({ workload }) => titleOf(workload))
  const caveat = ` If your version of Flux does not pass hooks to post-renderers, change ${listOf(hooks)} through the chart's values.`
  return `Add the post-renderer in ${file} to ${fluxTitleOf(flux)}. ${COMMIT} ${FORCE_UPGRADE}${hooks.length > 0 ? caveat : ''}`
}

function describeSourceChange(manager: Manager, components: string): string {
  const title = describeManager(manager)
  switch (manager.tool) {
    case 'helm':
      return `Make the change in ${components} through the values or a post-renderer of ${title}. Check its hooks too: import cannot read Helm's record of the release.`
    case 'flux':
      return `Copy ${components} into the repository of ${title}, and list it under "components" in the kustomization.yaml there. ${COMMIT}`
    case 'argo-cd':
      return `Copy ${components} into the repository of ${title}, and list it under "components" in the kustomization.yaml there. If the source is a Helm chart, change a value or use "helmCharts", as README.md describes. Change any sync hook that logs in too, because import cannot see those. ${COMMIT}`
  }
}

function restartIndirectClients(
  proposal: Proposal,
  { indirectClients }: HelmDeployment,
): readonly ImportStep[] {
  return shellStep(
    `Restart ${listOf(indirectClients.map(titleOf))}, which gets the credentials from another pod when it starts.`,
    indirectClients.flatMap((workload) => [
      rollout(proposal, workload, 'restart'),
      waitFor(proposal, workload),
    ]),
  )
}

function moveManually(application: Application, movedByValues: ReadonlySet<Workload>): readonly ImportStep[] {
  const what = changesUsername(application.strategy) ? 'the username and the password' : 'the password'
  return application.clients.flatMap((client) => {
    const [reason] = findManualReasons(application, client)
    if (reason === undefined || movedByValues.has(client.workload)) return []
    const overrides = distinct(findMissingOverrides(client).map(({ override }) => describeOverride(override)))
    return manualStep(
      `Move ${titleOf(client.workload)} manually, because ${reason}. Take ${what} from the Secret ${application.login}.${overrides.length > 0 ? ` Also set ${listOf(overrides)}.` : ''}`,
    )
  })
}

function rollBackRelease(proposal: Proposal, deployment: HelmDeployment): readonly ImportStep[] {
  const { namespace, name, revision } = deployment.release
  const rollback = deployment.flux
    ? [manualStep(`Revert your commit for ${fluxTitleOf(deployment.flux)}.`)]
    : shellStep(`Roll back ${releaseTitleOf(deployment)}.`, [
        commandsFor(proposal).helm('rollback', name, String(revision), '-n', namespace, '--wait'),
      ])
  return [
    ...toJobDeletionSteps(proposal, deployment),
    ...rollback,
    ...restartIndirectClients(proposal, deployment),
  ]
}

/** Returns the steps that move the applications back to the old password. */
export function toRollbackSteps(proposal: Proposal): readonly ImportStep[] {
  return proposal.deployments.flatMap((deployment): readonly ImportStep[] => {
    if (deployment.by === 'helm') return rollBackRelease(proposal, deployment)
    if (deployment.by === 'source')
      return [manualStep(`Revert your commit for ${describeManager(deployment.manager)}.`)]
    const { workloads } = deployment
    const others = workloads.filter((each) => !rollsOut(each)).map(titleOf)
    const undo = workloads
      .filter(rollsOut)
      .flatMap((each) => [rollout(proposal, each, 'undo'), waitFor(proposal, each)])
    return [
      ...shellStep(
        'Undo the patches that you have applied. If you have deployed or rotated since, deploy your earlier manifests instead.',
        undo,
      ),
      ...(others.length > 0 ? [manualStep(`Replace ${listOf(others)} with your earlier manifests.`)] : []),
    ]
  })
}
