/** The folder's README: the plan and its steps, and how to back out. */
import { listCredentials } from '../../operator/account-set.ts'
import { toRollbackSteps } from '../deployment/steps.ts'
import type { Proposal } from '../proposal.ts'
import { listOf, oneLine } from '../wording.ts'
import { commandsFor, pathIn, type Step, shellStep } from './commands.ts'
import { describeLeftOut, describeStrategies } from './explanations.ts'
import { FINAL_LOGINS_FILE, keepsUser, LOGINS_FILE } from './manifests.ts'
import { flow } from './yaml.ts'

/** Names from the database must not become links, images or HTML. */
const asMarkdown = (text: string): string => oneLine(text).replace(/[\\`*<>[\]&]|(?<!\w)_|_(?!\w)/g, '\\$&')

const paragraph = (text: string): readonly string[] => [asMarkdown(text), '']

const section = (title: string, lines: readonly string[]): readonly string[] =>
  lines.length > 0 ? [`## ${title}`, '', ...lines] : []

const bullets = (sentences: readonly string[]): readonly string[] =>
  sentences.length > 0 ? [...sentences.map((each) => `- ${asMarkdown(each)}`), ''] : []

const numbered = (steps: readonly Step[]): readonly string[] =>
  steps.flatMap(({ title, language, lines }, index) => [
    `**${index + 1}.** ${asMarkdown(title)}`,
    '',
    ...(lines.length > 0 ? [`\`\`\`${language}`, ...lines.map(oneLine), '```', ''] : []),
  ])

export function writeReadme(proposal: Proposal, steps: readonly Step[]): string {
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
    ...section('Finishing with GitOps', ifMoving(describeGitOps)),
    ...section('Abandoning the import', ifMoving(describeAbandoning)),
    ...section('Changing the strategy', ifMoving(describeStrategyChange)),
    ...section('A forgotten client', ifMoving(describeForgottenClient)),
  ].join('\n')
}

function describeGitOps(proposal: Proposal): readonly string[] {
  const { folder, retirements, applications } = proposal
  const entries = retirements.flatMap((retirement) => (retirement.by === 'revoke' ? retirement.entry : []))
  const changes = [
    ...(entries.length > 0
      ? [`remove ${listOf(entries)} from accountset.yaml, which locks the old user`]
      : []),
    ...(applications.some(keepsUser) ? [`merge ${FINAL_LOGINS_FILE} into ${LOGINS_FILE}`] : []),
  ]
  if (changes.length === 0 || retirements.some(({ by }) => by === 'lock')) return []
  return [
    ...paragraph('If Flux or Argo CD applies this folder, you can replace the last step with a commit.'),
    ...numbered([
      ...shellStep('Check that nothing needs the old password.', [
        commandsFor(proposal).mintonce('import', 'verify', folder, '--ready'),
      ]),
      { title: `If that succeeds, ${changes.join(', and ')}. Commit the change.`, language: 'sh', lines: [] },
    ]),
  ]
}

function describeAbandoning(proposal: Proposal): readonly string[] {
  const { namespace, name, applications, entries, handover } = proposal
  const { kubectl } = commandsFor(proposal)
  const revokes = applications.flatMap((application) => {
    const account = entries.find((entry) => entry.account.name === application.name)?.account
    const all = account && application.strategy !== 'keep' ? listCredentials(name, account) : []
    // The first Credential of a kept MySQL user stands for its old password.
    return all.slice(application.strategy === 'dual-password' ? 1 : 0).map(({ credential }) => credential)
  })
  const removeLogins = applications.map(({ namespace, login }) =>
    kubectl('-n', namespace, 'delete', '--ignore-not-found', `login/${login}`, `secret/${login}`),
  )
  const terminates = applications.some(({ strategy }) => strategy === 'dual-password')
  return [
    ...paragraph(
      'Until the last step, the old passwords work and you can back out. Skip what you have not done yet.',
    ),
    '> **Warning:** Do not remove an entry with `adopt: true` from the AccountSet, because that locks its user. Delete the whole AccountSet instead.',
    '',
    ...numbered([
      ...toRollbackSteps(proposal),
      ...shellStep(
        'When the pods with the new credentials are gone, delete the Logins and their Secrets.',
        removeLogins,
      ),
      ...shellStep(
        `Revoke the new passwords.${terminates ? " This terminates the kept user's sessions, and the application reconnects." : ''}`,
        revokes.map((credential) => kubectl('revoke', '-n', namespace, credential, '--wait=5m')),
      ),
      ...shellStep('Delete the AccountSet. The old users stay as they are.', [
        kubectl('-n', namespace, 'delete', `accountset/${name}`),
      ]),
    ]),
    ...(handover?.isStep
      ? paragraph(
          `The tables stay with ${handover.owner}. As its member, ${handover.administrator} keeps all its privileges.`,
        )
      : []),
  ]
}

const describeStrategyChange = (): readonly string[] =>
  paragraph(
    'Abandon the import as above. Then run import again with another --output, and with --strategy keep or --strategy new. If you have applied nothing yet, only delete this folder first.',
  )

function describeForgottenClient(proposal: Proposal): readonly string[] {
  const { namespace, name, folder, applications, entries, server } = proposal
  const { kubectl, mintonce } = commandsFor(proposal)
  const [first] = applications
  const { access, role, privileges } =
    entries.find(({ account }) => account.name === first?.name)?.account ?? {}
  const fallback = server.engine === 'postgresql' ? { role: first?.username } : { access: 'write' }
  const granted = Object.entries({ access, role, privileges }).filter(([, value]) => value !== undefined)
  const entry = { name: 'forgotten', ...(granted.length > 0 ? Object.fromEntries(granted) : fallback) }
  const secrets = listOf(applications.map((each) => `${each.namespace}/${each.login}`))
  return [
    ...paragraph(
      `A revoked password cannot be restored. "${mintonce('import', 'verify', folder)}" lists the workloads that still have it. A workload can take the username and the password from the Login's Secret in its own namespace: ${secrets}. Any other client needs its own user.`,
    ),
    ...numbered([
      {
        title: `Add an entry under "accounts" in ${pathIn(folder, 'accountset.yaml')}, with the privileges that the client needs.`,
        language: 'yaml',
        lines: [`- ${flow(entry)}`],
      },
      ...shellStep('Create the user, and print its password once.', [
        kubectl('apply', '-k', folder),
        kubectl('-n', namespace, 'wait', '--for=condition=Ready', '--timeout=5m', `accountset/${name}`),
        kubectl('mint', '-n', namespace, `${name}.forgotten`, '--wait=5m'),
      ]),
    ]),
  ]
}
