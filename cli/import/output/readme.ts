/** The README of the import folder: the plan, its steps and how to roll back. */
import { CONFIRM_ANNOTATION } from '../../../controllers/core/confirmation.ts'
import { ACCOUNT_SET_LABEL } from '../../../src/core/labels.ts'
import { listCredentials } from '../../../src/k8s/crds/account-set.ts'
import { describeManager } from '../cluster/managers.ts'
import { type Deployment, fluxFileOf } from '../deployment/deployments.ts'
import { toRollbackSteps } from '../deployment/steps.ts'
import { toJobDeletionSteps } from '../helm/jobs.ts'
import { releaseTitleOf, toUpgradeCommand } from '../helm/upgrade.ts'
import { toLabel } from '../names.ts'
import { deliveryOf } from '../plan.ts'
import type { Proposal } from '../proposal.ts'
import { listOf, oneLine } from '../wording.ts'
import { command, commandsFor, type ImportStep, manualStep, pathIn, shellStep } from './commands.ts'
import { describeLeftOut, describeStrategies } from './explanations.ts'
import { FINAL_LOGINS_FILE, keepsUser, LOGINS_FILE } from './manifests.ts'
import { fields, flow } from './yaml.ts'

const FORGOTTEN_ENTRY = 'forgotten-client'

/** Escapes the text for Markdown, because names from the database must not become links, images or HTML. */
const asMarkdown = (text: string): string => oneLine(text).replace(/[\\`*<>[\]&]|(?<!\w)_|_(?!\w)/g, '\\$&')

const paragraph = (text: string): readonly string[] => [asMarkdown(text), '']

const section = (title: string, lines: readonly string[]): readonly string[] =>
  lines.length > 0 ? [`## ${title}`, '', ...lines] : []

const bullets = (sentences: readonly string[]): readonly string[] =>
  sentences.length > 0 ? [...sentences.map((each) => `- ${asMarkdown(each)}`), ''] : []

const numbered = (steps: readonly ImportStep[]): readonly string[] =>
  steps.flatMap(({ title, language, lines }, index) => [
    `**${index + 1}.** ${asMarkdown(title)}`,
    '',
    ...(lines.length > 0 ? [`\`\`\`${language}`, ...lines.map(oneLine), '```', ''] : []),
  ])

export function writeReadme(proposal: Proposal, steps: readonly ImportStep[]): string {
  const { namespace, name, warnings, applications } = proposal
  const ifMoving = (write: (proposal: Proposal) => readonly string[]) =>
    applications.length > 0 ? write(proposal) : []
  return [
    `# The AccountSet ${namespace}/${name}`,
    '',
    '`mintonce import` wrote this folder. It holds no password. Run all commands from the directory in which you ran that command.',
    '',
    ...section('Strategy', bullets(describeStrategies(proposal))),
    ...section('Not moved', bullets(describeLeftOut(proposal))),
    ...section('Before you start', bullets(warnings)),
    ...section('Steps', numbered(steps)),
    ...section(
      'If the values miss a workload',
      proposal.deployments.flatMap((each) => describeFallback(proposal, each)),
    ),
    ...section('Helm charts in Argo CD', proposal.deployments.flatMap(describeArgoChart)),
    ...section('Finishing with GitOps', ifMoving(describeGitOps)),
    ...section('Abandoning the import', ifMoving(describeAbandoning)),
    ...section('Changing the strategy', ifMoving(describeStrategyChange)),
    ...section('A forgotten client', ifMoving(describeForgottenClient)),
  ].join('\n')
}

/**
 * Returns the README lines on switching from values to the post-renderer. The patches were written for the release as
 * it was, so the values must be undone first.
 */
function describeFallback(proposal: Proposal, deployment: Deployment): readonly string[] {
  if (deployment.by !== 'helm' || !deployment.values || deployment.patches.length === 0) return []
  const start = `If the last step stops because a workload of ${releaseTitleOf(deployment)} still has the old password, replace the new values with the post-renderer`
  if (deployment.flux)
    return paragraph(
      `${start} in ${pathIn(proposal.folder, `post-renderers/${fluxFileOf(deployment.flux)}`)}.`,
    )
  return [
    ...paragraph(`${start}.`),
    ...numbered([
      ...toRollbackSteps({ ...proposal, deployments: [deployment] }),
      ...toJobDeletionSteps(proposal, deployment),
      ...shellStep(
        'Upgrade with the post-renderer. Pass it to every later upgrade too, in place of the new values.',
        [toUpgradeCommand(proposal, { ...deployment, values: undefined })],
      ),
      manualStep('Wait for the rollout, and run the last step again.'),
    ]),
  ]
}

function describeArgoChart(deployment: Deployment): readonly string[] {
  if (deployment.by !== 'source' || deployment.swap === undefined) return []
  const { manager, swap } = deployment
  const start = `If the source of ${describeManager(manager)} is a Helm chart,`
  const useComponent =
    'replace the source with a kustomization that has the chart and its values under "helmCharts" and the component under "components". Add --enable-helm to kustomize.buildOptions in the ConfigMap argocd-cm.'
  if (typeof swap === 'string')
    return paragraph(
      `${start} do not just point a value such as existingSecret at the Login's Secret, because ${swap}. Instead, ${useComponent}`,
    )
  return [
    ...paragraph(
      `${start} find the values that name the Secret ${swap.secrets.join(' or ')}, such as existingSecret, and set them to ${swap.login}. The Login supplies every key that the workloads read. Argo CD keeps no release record for import to check, so compare the output of "helm template" before and after the change:`,
    ),
    ...bullets([
      'Only references to the Secret in the workloads that move, and in their hooks, may differ. Never change a value that a bundled database reads, or one that names a Secret that the chart creates.',
      `Each hook may read only keys that ${swap.login} has. It must read its username there too, unless the application keeps its user.`,
    ]),
    ...paragraph(`If no value passes these checks, ${useComponent}`),
  ]
}

function waitForAccountSet(proposal: Proposal): string {
  const { namespace, name } = proposal
  const flags = ['--for=condition=Ready', '--timeout=5m']
  return commandsFor(proposal).kubectl('-n', namespace, 'wait', ...flags, `accountset/${name}`)
}

/** The admission policy denies the removal of an adopted entry whose user still has its old password. */
const confirmRemoval = ({ folder, name, namespace }: Proposal): ImportStep => ({
  title: `To confirm the removal, add this annotation in ${pathIn(folder, 'accountset.yaml')}.`,
  language: 'yaml',
  lines: fields({ metadata: { name, namespace, annotations: { [CONFIRM_ANNOTATION]: 'finish-import' } } }),
})

function describeGitOps(proposal: Proposal): readonly string[] {
  const { folder, retirements, applications } = proposal
  const { mintonce } = commandsFor(proposal)
  const entries = retirements.flatMap((retirement) => (retirement.by === 'revoke' ? retirement.entry : []))
  const kept = applications.filter(keepsUser)
  // Only `finish` can lock a user that the operator does not manage.
  if (entries.length + kept.length === 0 || retirements.some(({ by }) => by === 'lock')) return []
  return [
    ...paragraph(
      'If Flux or Argo CD applies this folder, you can revoke the old password with a commit instead of the last step.',
    ),
    ...numbered([
      ...shellStep('Check that nothing needs the old password. Continue only if this succeeds.', [
        mintonce('import', 'verify', folder, '--ready'),
      ]),
      ...entries.map((entry) =>
        manualStep(
          `Remove the entry ${entry} from ${pathIn(folder, 'accountset.yaml')}. The operator will lock its user.`,
        ),
      ),
      ...(entries.length > 0 ? [confirmRemoval(proposal)] : []),
      ...shellStep(
        `Replace ${LOGINS_FILE} with its final version, which starts the first rotation. If you have edited ${LOGINS_FILE}, first make the same edits in ${FINAL_LOGINS_FILE}.`,
        kept.length > 0
          ? [command('cp', pathIn(folder, FINAL_LOGINS_FILE), pathIn(folder, LOGINS_FILE))]
          : [],
      ),
      manualStep('Commit the folder, and wait until Flux or Argo CD has applied it.'),
      ...shellStep(
        'Confirm the result with the server. This changes nothing if the commit has taken effect. Otherwise it revokes the old password itself, for example if server-side apply has kept an entry that kubectl applied earlier.',
        [waitForAccountSet(proposal), mintonce('import', 'finish', folder)],
      ),
    ]),
  ]
}

/** The Credentials whose passwords the import has added. */
function listNewCredentials({ name, applications, entries }: Proposal): readonly string[] {
  return applications.flatMap((application) => {
    const account = entries.find((entry) => entry.account.name === application.name)?.account
    const all = account ? listCredentials(name, account) : []
    // The first Credential of a kept user stands for its old password.
    return all.slice(keepsUser(application) ? 1 : 0).map(({ credential }) => credential)
  })
}

function describeAbandoning(proposal: Proposal): readonly string[] {
  const { namespace, name, applications, handover } = proposal
  const { kubectl } = commandsFor(proposal)
  const removeLogins = applications.map(({ namespace, login }) =>
    kubectl('-n', namespace, 'delete', '--ignore-not-found', `login/${login}`, `secret/${login}`),
  )
  const credentials = listNewCredentials(proposal)
  const terminates = applications.some(({ strategy }) => strategy === 'dual-password')
  const interruption =
    ' This terminates all sessions of the kept user and briefly rejects new ones, so the application must reconnect.'
  return [
    ...paragraph(
      'You can back out until you run the last step, because the old passwords still work. Skip any step below that undoes something you have not done. If Flux or Argo CD applies this folder, suspend that first.',
    ),
    ...numbered([
      ...toRollbackSteps(proposal),
      ...shellStep(
        'When the pods with the new credentials are gone, delete the Logins and their Secrets.',
        removeLogins,
      ),
      ...shellStep(
        `Revoke the new passwords.${terminates ? interruption : ''}`,
        credentials.length > 0 ? [kubectl('revoke', '-n', namespace, ...credentials, '--wait=5m')] : [],
      ),
      ...shellStep(
        'Delete the AccountSet, and then its account Secrets. If you have added accounts, revoke their passwords first, because they would keep working.',
        [
          kubectl('-n', namespace, 'delete', `accountset/${name}`),
          kubectl('-n', namespace, 'delete', 'secrets', '-l', `${ACCOUNT_SET_LABEL}=${name}`),
        ],
      ),
    ]),
    ...paragraph('The old users keep their passwords. Any new users remain on the server, and are locked.'),
    ...(handover?.isStep
      ? paragraph(
          `The tables stay with ${handover.owner}. As its member, ${handover.administrator} keeps all its privileges.`,
        )
      : []),
  ]
}

const describeStrategyChange = ({ namespace, name, folder }: Proposal): readonly string[] => [
  ...paragraph('You can change the strategy until you run the last step.'),
  ...numbered([
    manualStep('If you have applied this folder, abandon the import as described above.'),
    manualStep(`Delete the folder ${folder}.`),
    manualStep(
      `Run the same import command again, with --strategy keep to keep the existing user, or with --strategy new to create new users. Do not change the namespace or --name, because the existing user may still be marked as belonging to the AccountSet ${namespace}/${name}.`,
    ),
    manualStep('Follow the new steps.'),
  ]),
]

/** An entry with the privileges of the first application. */
function toForgottenEntry({ name, applications: [first], entries, server }: Proposal): object {
  const { access, role, privileges } =
    entries.find(({ account }) => account.name === first?.name)?.account ?? {}
  const granted = Object.entries({ access, role, privileges }).filter(([, value]) => value !== undefined)
  const fallback = server.engine === 'postgresql' ? { role: first?.username } : { access: 'write' }
  return {
    name: FORGOTTEN_ENTRY,
    // All AccountSets of a server share its usernames.
    username: `${toLabel(name, 'app')}-client`,
    ...(granted.length > 0 ? Object.fromEntries(granted) : fallback),
  }
}

function describeForgottenClient(proposal: Proposal): readonly string[] {
  const { namespace, name, folder, applications } = proposal
  const { kubectl, mintonce } = commandsFor(proposal)
  const secrets = listOf(applications.map(deliveryOf))
  return [
    ...paragraph(
      'A revoked password cannot be restored. If a client fails to log in after the last step, give it new credentials.',
    ),
    ...numbered([
      ...shellStep(
        'List the workloads that still have the revoked password. The command exits with 1 if there are any.',
        [mintonce('import', 'verify', folder)],
      ),
      manualStep(
        `If the client is a workload in the same namespace as a Login's Secret (${secrets}), make it read the keys "username" and "password" from that Secret, and stop here. Any other client needs its own user.`,
      ),
      {
        title: `Add an entry under "accounts" in ${pathIn(folder, 'accountset.yaml')}. Adjust its privileges to what the client needs.`,
        language: 'yaml',
        lines: [`    - ${flow(toForgottenEntry(proposal))}`],
      },
      ...shellStep('Create the user, and mint its password. The password is shown only once.', [
        kubectl('apply', '-k', folder),
        waitForAccountSet(proposal),
        kubectl('mint', '-n', namespace, `${name}.${FORGOTTEN_ENTRY}`, '--wait=5m'),
      ]),
    ]),
  ]
}
