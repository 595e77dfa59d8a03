/** The numbered steps. Each command can be run unchanged, and the old passwords work until the last step. */
import { toDeploymentSteps } from '../deployment/steps.ts'
import type { Proposal } from '../proposal.ts'
import { listOf } from '../wording.ts'
import { command, commandsFor, type ImportStep, manualStep, pathIn, shellStep } from './commands.ts'

const sqlStep = (title: string, lines: readonly string[] = []): readonly ImportStep[] =>
  lines.length > 0 ? [{ title, language: 'sql', lines }] : []

export function toSteps(proposal: Proposal): readonly ImportStep[] {
  const { folder, applications, handover, databases, retirements } = proposal
  const { mintonce } = commandsFor(proposal)
  const runHandover = (handover?.isStep ? databases : []).map((database) =>
    command('sh', pathIn(folder, 'psql.sh'), database, pathIn(folder, 'handover.sql')),
  )
  const ifMoving = (line: string) => (applications.length > 0 ? [line] : [])
  const keepsUser = applications.some(({ strategy }) => strategy === 'keep')
  const retired = retirements.filter(({ by }) => by !== 'source').map(({ username }) => username)
  return [
    ...(proposal.isInstalled
      ? []
      : [manualStep('Install mintonce, as docs/installation/installing.md describes.')]),
    ...sqlStep('Run this SQL as an administrator. The operator will need it.', proposal.preparations),
    ...shellStep(
      `Give the objects of ${handover?.administrator} to ${handover?.owner}. Deploy no migration until the application has moved.`,
      runHandover,
    ),
    ...create(proposal),
    ...sqlStep(
      'Run this SQL as an administrator. It gives the new users the rest of their privileges.',
      proposal.completions,
    ),
    ...shellStep(
      "Copy the current password into the Login's Secret.",
      keepsUser ? [mintonce('import', 'prepare', folder)] : [],
    ),
    ...shellStep(
      'Compare the old and new credentials. Continue only if this succeeds.',
      ifMoving(mintonce('import', 'verify', folder)),
    ),
    ...toDeploymentSteps(proposal),
    ...shellStep(`Hand over what ${handover?.administrator} has created meanwhile.`, runHandover),
    ...shellStep(
      retired.length > 0
        ? `Revoke the old password of ${listOf(retired)}. This changes nothing while a client still needs it.`
        : 'Check that every client has moved.',
      ifMoving(mintonce('import', 'finish', folder)),
    ),
  ]
}

function create(proposal: Proposal): readonly ImportStep[] {
  const { name, namespace, folder, applications } = proposal
  const { kubectl } = commandsFor(proposal)
  const waitFor = (namespace: string, resource: string, timeout: string) =>
    kubectl('-n', namespace, 'wait', '--for=condition=Ready', `--timeout=${timeout}`, resource)
  // The Login of a kept user would replace its password at once, so `finish` creates it.
  const withLogin = applications.filter(({ strategy }) => strategy !== 'keep')
  const what = withLogin.length > 0 ? 'the users and their Logins' : 'the AccountSet'
  return shellStep(
    `Create ${what}.${applications.length > 0 ? ' The current passwords keep working.' : ''}`,
    [
      kubectl('apply', '-k', folder),
      waitFor(namespace, `accountset/${name}`, '5m'),
      ...withLogin.map((each) => waitFor(each.namespace, `login/${each.login}`, '10m')),
    ],
  )
}
