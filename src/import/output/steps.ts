/** The numbered steps. Each command runs as it is, and the old passwords work until the last step. */
import { shellWord } from '../../core/text.ts'
import { type Application, titleOf } from '../plan.ts'
import { applicationsKeepingUser, type Patch, type Proposal, patchesOf } from '../proposal.ts'
import { listOf } from '../wording.ts'

export interface Step {
  readonly title: string
  readonly language: 'sh' | 'sql'
  /** One command or statement each. Empty if only a person can do this step. */
  readonly lines: readonly string[]
}

export const FINAL_LOGINS = 'last-step/logins.yaml'

/** `join` would drop a leading "./". */
const pathIn = (folder: string, file: string): string => `${folder.replace(/\/+$/, '')}/${file}`

const command = (...words: readonly string[]): string => words.map(shellWord).join(' ')

/** Writes a kubectl command for the cluster that `import` has read. */
export const kubectlOf =
  ({ kubectlFlags }: Proposal) =>
  (...words: readonly string[]): string =>
    command('kubectl', ...words, ...kubectlFlags)

const shell = (title: string, lines: readonly string[]): readonly Step[] =>
  lines.length > 0 ? [{ title, language: 'sh', lines }] : []
const sql = (title: string, lines: readonly string[]): readonly Step[] =>
  lines.length > 0 ? [{ title, language: 'sql', lines }] : []
const manualStep = (title: string): Step => ({ title, language: 'sh', lines: [] })

export function toSteps(proposal: Proposal): readonly Step[] {
  const { name, namespace, folder, applications, handover, databases } = proposal
  const kubectl = kubectlOf(proposal)
  const runHandover = (handover?.isStep ? databases : []).map((database) =>
    command('sh', pathIn(folder, 'psql.sh'), database, pathIn(folder, 'handover.sql')),
  )
  const created =
    applications.length > 0
      ? 'the users and their Logins. The present passwords keep working'
      : 'the AccountSet'
  return [
    ...(proposal.isInstalled ? [] : [manualStep('Install mintonce, as docs/install.md describes.')]),
    ...sql('Run this SQL as an administrator. The operator will need it.', proposal.preparations),
    ...shell(
      `Give the objects of ${handover?.administrator} to ${handover?.owner}. Deploy no migration until the application has moved.`,
      runHandover,
    ),
    ...shell(`Create ${created}.`, [
      kubectl('apply', '-k', folder),
      kubectl('-n', namespace, 'wait', '--for=condition=Ready', '--timeout=5m', `accountset/${name}`),
      ...applications.map((application) => waitForLogin(proposal, application)),
    ]),
    ...shell(
      'Move the applications. If Helm or Git deploys them, make the same change there.',
      patchesOf(proposal).flatMap((patch) => applyPatch(proposal, patch)),
    ),
    ...applications.flatMap(moveManually),
    ...shell(`Hand over what ${handover?.administrator} has created meanwhile.`, runHandover),
    ...revokeOldPasswords(proposal),
  ]
}

const waitForLogin = (proposal: Proposal, { namespace, login }: Application): string =>
  kubectlOf(proposal)('-n', namespace, 'wait', '--for=condition=Ready', '--timeout=10m', `login/${login}`)

function applyPatch(proposal: Proposal, { workload, file }: Patch): readonly string[] {
  const { kind, name, namespace, podHashes } = workload
  const kubectl = (...words: readonly string[]) => kubectlOf(proposal)('-n', namespace, ...words)
  const patch = kubectl('patch', `${kind}/${name}`, '--patch-file', pathIn(proposal.folder, file))
  if (kind === 'cronjob') return [patch]
  return [
    patch,
    kubectl('rollout', 'status', '--timeout=10m', `${kind}/${name}`),
    // A Deployment's rollout ends while its old pods still answer their last requests.
    ...podHashes.map((hash) =>
      kubectl('wait', '--for=delete', '--timeout=10m', 'pod', '-l', `pod-template-hash=${hash}`),
    ),
  ]
}

function moveManually({ clients, login }: Application): readonly Step[] {
  const left = clients
    .filter(({ variables }) => variables.length === 0)
    .map(({ workload }) => titleOf(workload))
  if (left.length === 0) return []
  return [
    manualStep(
      `Move ${listOf(left)} by hand: take the user name and the password from the Secret ${login}, and wait until the old pods are gone. See docs/charts.md.`,
    ),
  ]
}

function revokeOldPasswords(proposal: Proposal): readonly Step[] {
  const { name, namespace, folder, retirements } = proposal
  const kubectl = kubectlOf(proposal)
  const locks = retirements.filter((retirement) => retirement.by === 'sql')
  const revokes = retirements.filter((retirement) => retirement.by === 'revoke')
  const keepingUser = applicationsKeepingUser(proposal)
  const namesIn = (some: readonly { readonly username: string }[]) =>
    listOf(some.map(({ username }) => username))
  const rotate = [
    command('cp', pathIn(folder, FINAL_LOGINS), pathIn(folder, 'logins.yaml')),
    kubectl('apply', '-k', folder),
    ...keepingUser.map((application) => waitForLogin(proposal, application)),
  ]
  return [
    ...sql(
      `Run this SQL as an administrator. It locks ${namesIn(locks)}.`,
      locks.map(({ statement }) => statement),
    ),
    ...shell(
      `Revoke the old password of ${namesIn(keepingUser)}, with a first rotation.`,
      keepingUser.length > 0 ? rotate : [],
    ),
    ...shell(
      `Revoke the old password of ${namesIn(revokes)}, and end its sessions.`,
      revokes.map(({ entry, waits }) =>
        kubectl('revoke', '-n', namespace, `${name}.${entry}`, ...(waits ? ['--wait=5m'] : [])),
      ),
    ),
  ]
}
