/** The `helm upgrade` command that deploys a change, and advice for later upgrades. */
import { shellWord } from '../../../src/core/text.ts'
import { titleOf } from '../cluster/workloads.ts'
import { type HelmDeployment, valuesFileOf } from '../deployment/deployments.ts'
import { commandsFor, pathIn } from '../output/commands.ts'
import type { Proposal } from '../proposal.ts'
import { listOf, oneLine } from '../wording.ts'
import { readAppliedPatches } from './applied-patches.ts'
import { LOADER_FILE } from './plugin-loader.ts'
import { needsHelm4, pluginNameOf, scriptOf } from './post-renderer.ts'

export const releaseTitleOf = ({ release }: HelmDeployment): string =>
  `the Helm release ${release.namespace}/${release.name}`

/** The major version that has deployed the release, unless the patches need Helm 4. */
const versionOf = ({ release, patches }: HelmDeployment): 3 | 4 =>
  release.isFromHelm4 || needsHelm4(release, patches) ? 4 : 3

/**
 * Returns the `helm upgrade` command for the deployment. The release does not record where its chart came from, so the
 * command takes that from $CHART. `--reuse-values` also keeps the installed defaults, such as the image tag. That suits
 * the import, but not an upgrade to another version.
 */
export function toUpgradeCommand(
  proposal: Proposal,
  deployment: HelmDeployment,
  helm = versionOf(deployment),
  valuesFlag = '--reuse-values',
): string {
  const { folder, deployments } = proposal
  const { release, values } = deployment
  const upgrade = (...flags: readonly string[]) =>
    commandsFor(proposal)
      .helm(
        'upgrade',
        release.name,
        'CHART',
        '-n',
        release.namespace,
        '--version',
        release.chart.version,
        valuesFlag,
        ...flags,
      )
      .replace(' CHART ', ' "$CHART" ')
  if (values) return upgrade('-f', pathIn(folder, valuesFileOf(deployment, deployments)))
  if (helm === 3) return upgrade('--post-renderer', pathIn(folder, scriptOf(release)))
  return `sh ${shellWord(pathIn(folder, LOADER_FILE))} ${upgrade('--post-renderer', pluginNameOf(release))}`
}

export function describeUpgrade(deployment: HelmDeployment): string {
  const { release, values, patches } = deployment
  const start = `Upgrade ${releaseTitleOf(deployment)}, with CHART set to the source of the chart ${release.chart.name}.`
  if (values)
    return `${start} If you already use a post-renderer, pass it too. Add these values to your own. Omitting them later, or rolling back past this revision, brings the old password back.`
  const version = needsHelm4(release, patches)
    ? 'This needs Helm 4, because Helm 3 does not pass hooks to a post-renderer.'
    : `The command is for Helm ${versionOf(deployment)}, and README.md has the one for Helm ${versionOf(deployment) === 4 ? 3 : 4}.`
  return `${start} ${version} Use this post-renderer for every later upgrade. Omitting it, or rolling back past this revision, brings the old password back.`
}

/** What to know before the first step, as sentences. */
export function warnOfRelease(deployment: HelmDeployment): readonly string[] {
  const { release, flux, values, reason, oldValues, indirectClients } = deployment
  const title = releaseTitleOf(deployment)
  const hasEarlier = readAppliedPatches(release).length > 0
  return [
    reason && `A post-renderer changes ${title} in place of values, because ${reason}.`,
    !flux &&
      hasEarlier &&
      `The new post-renderer of ${title} includes the patches of an earlier import. Use only the new one from now on.`,
    !flux &&
      !hasEarlier &&
      !values &&
      `Helm runs only one post-renderer. If ${title} already has one, add the new patches to that one instead.`,
    oldValues.length > 0 &&
      `These values of ${title} hold the old password: ${listOf(oldValues)}. After the last step, remove them, or set a placeholder where the chart requires one.`,
    indirectClients.length > 0 &&
      `${listOf(indirectClients.map(titleOf))} gets the credentials from another pod when it starts. Restart it after each rotation, and do not give the Login a schedule.`,
  ].filter((warning) => typeof warning === 'string')
}

/** Returns the lines of the section "Later upgrades" of the folder's README. */
export function describeLaterUpgrades(proposal: Proposal): readonly string[] {
  const block = (text: string, command: string) => [text, '', '```sh', oneLine(command), '```', '']
  const blocks = proposal.deployments.flatMap((deployment) => {
    if (deployment.by !== 'helm' || deployment.flux) return []
    const { release, values, patches } = deployment
    const title = oneLine(releaseTitleOf(deployment))
    const command = (helm?: 3 | 4) =>
      toUpgradeCommand(proposal, deployment, helm, '--reset-then-reuse-values')
    if (values) return block(`Keep the new values in every upgrade of ${title}:`, command())
    const first = block(
      `Pass the post-renderer to every upgrade of ${title}. It needs kubectl. With Helm ${versionOf(deployment)}:`,
      command(),
    )
    if (needsHelm4(release, patches))
      return [
        ...first,
        'Helm 3 cannot upgrade this release, because it does not pass hooks to a post-renderer.',
        '',
      ]
    const other = versionOf(deployment) === 4 ? 3 : 4
    return [...first, ...block(`With Helm ${other}:`, command(other))]
  })
  if (blocks.length === 0) return []
  return [
    '## Later upgrades',
    '',
    '> **Warning:** An upgrade without this change brings the revoked password back. So does a rollback to a revision from before the import.',
    '',
    ...blocks,
    'You can change `--version` and the other values as usual. `--reset-then-reuse-values` requires Helm 3.14. Unlike `--reuse-values`, it takes the defaults of the new version, such as its image tag. A patch or a value has no effect once the chart renames its target, so check the output of `helm template` with the same flags before you deploy a new major version.',
    '',
  ]
}
