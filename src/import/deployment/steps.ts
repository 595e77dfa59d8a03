/** The steps that move the clients to their Logins' Secrets, and those that move them back. */
import { shellWord } from '../../core/text.ts'
import { describeManager } from '../cluster/managers.ts'
import { resourceOf, titleOf, type Workload } from '../cluster/workloads.ts'
import { PLUGINS_FOLDER, pluginNameOf } from '../helm/post-renderer.ts'
import { commandsFor, manualStep, pathIn, type Step, shellStep } from '../output/commands.ts'
import { type Application, changesUsername } from '../plan.ts'
import type { Proposal } from '../proposal.ts'
import { distinct, listOf } from '../wording.ts'
import { type Deployment, fluxFileOf } from './deployments.ts'
import { componentFolderOf } from './kustomize.ts'
import { findManualReasons } from './secret-keys.ts'

export function toDeploymentSteps(proposal: Proposal): readonly Step[] {
  const { deployments, applications } = proposal
  const stuck = deployments
    .flatMap(({ patches }) => patches)
    .filter(({ workload }) => workload.rolloutObstacle)
  return [
    ...deployments.flatMap((deployment) => deploy(proposal, deployment)),
    ...stuck.map(({ workload }) =>
      manualStep(`Replace the pods of ${titleOf(workload)} manually, because ${workload.rolloutObstacle}.`),
    ),
    ...applications.flatMap(moveManually),
  ]
}

const rollsOut = ({ kind, isHook, rolloutObstacle }: Workload): boolean =>
  !isHook && kind !== 'CronJob' && !rolloutObstacle

function deploy(proposal: Proposal, deployment: Deployment): readonly Step[] {
  const { folder } = proposal
  const { kubectl, helm } = commandsFor(proposal)
  const workloads = deployment.patches.map(({ workload }) => workload)
  const waits = workloads
    .filter(rollsOut)
    .map((each) => kubectl('-n', each.namespace, 'rollout', 'status', '--timeout=10m', resourceOf(each)))
  const components = listOf(
    distinct(workloads.map(({ namespace }) => pathIn(folder, componentFolderOf(namespace)))),
  )

  if (deployment.by === 'kubectl') {
    const patches = deployment.patches.map(({ workload, file }) =>
      kubectl('-n', workload.namespace, 'patch', resourceOf(workload), '--patch-file', pathIn(folder, file)),
    )
    return shellStep(
      `Move the applications. Make the same change in their manifests, or add ${components} to their kustomization.`,
      [...patches, ...waits],
    )
  }
  if (deployment.by === 'helm') {
    const { namespace, name, chart } = deployment.release
    const flags = [
      '-n',
      namespace,
      '--version',
      chart.version,
      '--reuse-values',
      '--post-renderer',
      pluginNameOf(deployment.release),
    ]
    const upgrade = helm('upgrade', name, 'CHART', ...flags).replace(' CHART ', ' "$CHART" ')
    return shellStep(
      `Upgrade the Helm release ${namespace}/${name}, with CHART set to the source of the chart ${chart.name}. Use this post-renderer for every later upgrade. Omitting it, or rolling back past this revision, brings the old password back.`,
      [`HELM_PLUGINS=${shellWord(pathIn(folder, PLUGINS_FOLDER))} ${upgrade}`, ...waits],
    )
  }
  const { manager } = deployment
  const change =
    manager.tool === 'helm' && manager.flux
      ? `Add the post-renderer in ${pathIn(folder, fluxFileOf(manager.flux))} to ${describeManager(manager)}`
      : `Add ${components} to "components" in the kustomization of ${describeManager(manager)}`
  return [manualStep(`${change}. Commit that, and wait until it is deployed.`)]
}

function moveManually(application: Application): readonly Step[] {
  const what = changesUsername(application.strategy) ? 'the username and the password' : 'the password'
  return application.clients.flatMap((client) => {
    const [reason] = findManualReasons(application, client)
    if (reason === undefined) return []
    return manualStep(
      `Move ${titleOf(client.workload)} manually, because ${reason}. Take ${what} from the Secret ${application.login}.`,
    )
  })
}

/** Returns the applications to the old password. */
export function toRollbackSteps(proposal: Proposal): readonly Step[] {
  const { kubectl, helm } = commandsFor(proposal)
  return proposal.deployments.flatMap((deployment): readonly Step[] => {
    if (deployment.by === 'git')
      return [manualStep(`Revert your commit for ${describeManager(deployment.manager)}.`)]
    if (deployment.by === 'helm') {
      const { namespace, name, revision } = deployment.release
      return shellStep(`Roll back the Helm release ${namespace}/${name}.`, [
        helm('rollback', name, String(revision), '-n', namespace, '--wait'),
      ])
    }
    const workloads = deployment.patches.map(({ workload }) => workload)
    const others = workloads.filter((each) => !rollsOut(each)).map(titleOf)
    const undo = workloads
      .filter(rollsOut)
      .flatMap((each) => [
        kubectl('-n', each.namespace, 'rollout', 'undo', resourceOf(each)),
        kubectl('-n', each.namespace, 'rollout', 'status', '--timeout=10m', resourceOf(each)),
      ])
    return [
      ...shellStep(
        'Undo the patches that you have applied. If you have deployed or rotated since, deploy your earlier manifests instead.',
        undo,
      ),
      ...(others.length > 0 ? [manualStep(`Replace ${listOf(others)} with your earlier manifests.`)] : []),
    ]
  })
}
