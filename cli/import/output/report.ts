/** The report that `import` prints. It should fit on about one screen. */

import { andMore } from '../../../src/core/lists.ts'
import { countOf, shellWord } from '../../../src/core/text.ts'
import { formatColumns } from '../../shared/columns.ts'
import { readsSecret, titleOf } from '../cluster/workloads.ts'
import type { Redirection } from '../evidence/changes.ts'
import type { Evidence } from '../evidence/clients.ts'
import { addressOf } from '../evidence/outside-sessions.ts'
import { countSessions, type Findings, type Sessions, type User } from '../findings.ts'
import { type Plan, type Request, titlesOf } from '../plan.ts'
import { describeChartRoles } from '../postgresql/cozystack.ts'
import type { Proposal } from '../proposal.ts'
import { distinct, listOf, oneLine } from '../wording.ts'
import { commandsFor, type ImportStep } from './commands.ts'
import { describeLeftOut, describeStrategies } from './explanations.ts'
import type { Files } from './files.ts'
import { bullets, section, wrap } from './layout.ts'

/** The maximum number of users in the table, as in `status.otherUsers`. */
const MAX_USERS = 20

export interface Clients extends Evidence {
  /** The sessions that come from no client. */
  readonly unmatchedSessions: readonly Sessions[]
}

export function describeFindings(where: string, found: Findings, clients: Clients): readonly string[] {
  const usesOf = (user: User) => describeUses(user, found, clients)
  const users = found.users.filter(({ managedBy }) => managedBy === undefined)
  const inOrder = users.toSorted((a, b) => usesOf(b).length - usesOf(a).length)
  const rows = inOrder.slice(0, MAX_USERS).flatMap((user) => {
    const [first = '-', ...more] = usesOf(user)
    return [[user.account, user.privilegeSummary, first], ...more.map((use) => ['', '', use])]
  })
  const table = formatColumns([['USER', 'PRIVILEGES', 'USED BY'], ...rows.map((row) => row.map(oneLine))])
  const managed = Map.groupBy(found.users, ({ managedBy }) => managedBy)
  return [
    oneLine(`${found.version} at ${where}. Nothing was changed.`),
    ...section(
      'Objects',
      (found.contents.length > 0 ? found.contents : ['none']).flatMap((line) => wrap('  ', line)),
    ),
    ...section('Who can log in', [
      ...table.split('\n').map((line) => `  ${line}`),
      ...(users.length > MAX_USERS ? [`  ${andMore(users.length - MAX_USERS)}`] : []),
      ...[...managed].flatMap(([set, own]) =>
        set === undefined
          ? []
          : wrap('  ', `The AccountSet ${set} manages ${listOf(own.map(({ name }) => name))}.`),
      ),
    ]),
  ]
}

function describeUses(
  user: User,
  { users }: Findings,
  { clients, unmatchedSessions }: Clients,
): readonly string[] {
  // If several MySQL accounts have the same name, the pods do not use the one at localhost.
  const isLocalTwin =
    user.account.endsWith('@localhost') && users.some((other) => other !== user && other.name === user.name)
  if (isLocalTwin) return []
  const own = clients.filter(({ username }) => username === user.name)
  const others = unmatchedSessions.filter(({ username }) => username === user.name)
  const count = countSessions(others)
  const addresses = distinct(others.map(addressOf))
  return [
    ...own.map(
      ({ workload, sessions }) =>
        `${titleOf(workload)}${sessions > 0 ? ` (${countOf(sessions, 'session')})` : ''}`,
    ),
    ...(count > 0 ? [`${countOf(count, 'session')} from ${listOf(addresses)}`] : []),
  ]
}

const hasPlace = (redirections: readonly Redirection[], type: Redirection['place']['type']): boolean =>
  redirections.some(({ place }) => place.type === type)

/** Returns warnings about what the search for applications has left open. */
export function describeDoubts(
  plan: Plan,
  request: Request,
  { unclear }: Evidence,
  namespace: string,
): readonly string[] {
  const { applications, retirements } = plan
  const { server, outsideAddresses } = request
  const withAdminSecret = applications
    .flatMap(({ clients }) => clients.map(({ workload }) => workload))
    .filter(
      (workload) => workload.namespace === namespace && readsSecret(workload.containers, server.adminSecret),
    )
  const withPasswordFile = applications
    .filter(({ strategy }) => strategy === 'alternate')
    .flatMap(({ clients }) => clients)
    .filter(({ changes }) => hasPlace(changes.ofPassword, 'file') && hasPlace(changes.ofUsername, 'variable'))
  const outside = retirements.flatMap(({ username, by }) => {
    const addresses = outsideAddresses.get(username)
    if (!addresses) return []
    const effect =
      by === 'revoke'
        ? 'Its entry is commented out, so its password is not revoked'
        : '"import finish" will stop for them'
    const flag = `--accept ${shellWord(`outside-sessions:${username}`)}`
    return `${username} has sessions from ${listOf(addresses)}, where import has found no client. ${effect}. If that is only a gateway or a proxy of the application, import again with ${flag}.`
  })
  return [
    applications.length === 0 &&
      'No application was found that should move, so the AccountSet has no entries. docs/databases/importing-an-existing-database.md#clients-that-import-cannot-move shows how to add one.',
    unclear.length > 0 &&
      `The server's name appears in ${listOf(unclear.map(titleOf))}, but not with a user of this database. Check that before the last step.`,
    withAdminSecret.length > 0 &&
      `The admin Secret is also read by ${listOf(distinct(withAdminSecret.map(titleOf)))}. Only the application's credentials change, so remove any other use of that Secret.`,
    withPasswordFile.length > 0 &&
      `In ${listOf(titlesOf({ clients: withPasswordFile }))}, a rotation updates the password file of the old pods, but not their username variable. If the application reads that file again after it has started, import with --strategy keep.`,
    ...outside,
    ...describeChartRoles(plan, request),
  ].filter((doubt) => typeof doubt === 'string')
}

export function describeProposal(
  proposal: Proposal,
  files: Files,
  steps: readonly ImportStep[],
): readonly string[] {
  const names = distinct([...files.keys()].map((file) => file.replace(/\/.*/, '/')))
  const describeStep = ({ title, lines }: ImportStep, index: number) => [
    ...wrap(`  ${index + 1}. `, title),
    ...lines.map((line) => `         ${oneLine(line)}`),
  ]
  return [
    ...section('Strategy', bullets(describeStrategies(proposal))),
    ...section('Not moved', bullets(describeLeftOut(proposal))),
    ...section('Before you start', bullets(proposal.warnings)),
    ...section(`Written to ${proposal.folder}`, wrap('  ', names.join(', '))),
    ...section('Steps', steps.flatMap(describeStep)),
    ...section('Afterwards', describeFollowUp(proposal)),
  ]
}

function describeFollowUp(proposal: Proposal): readonly string[] {
  const [first] = proposal.applications
  if (first === undefined) return []
  const rotate = commandsFor(proposal).mintonce('rotate', first.login, '-n', first.namespace, '--wait')
  const revoked = proposal.retirements.filter(({ by }) => by !== 'source').map(({ username }) => username)
  const removal = `Remove the old password of ${listOf(revoked)} from the Secrets that no pod reads anymore.`
  return [...(revoked.length > 0 ? wrap('  ', removal) : []), `  To rotate a Login: ${oneLine(rotate)}`]
}

export interface Managed {
  /** NAMESPACE/NAME of the AccountSet. */
  readonly set: string
  /** The Credentials whose user still has a password from before its adoption. */
  readonly oldPasswords: readonly { readonly credential: string; readonly username: string }[]
}

/** Returns the report for a database that already has an AccountSet. It lists what is still unmanaged. */
export function describeUnmanaged(
  { set, oldPasswords }: Managed,
  found: Findings,
  { clients }: Clients,
): readonly string[] {
  const users = found.users.filter(({ managedBy }) => managedBy === undefined)
  const left = clients.filter(({ username }) => users.some(({ name }) => name === username))
  const sentences = [
    ...oldPasswords.map(
      ({ username, credential }) =>
        `${username} still has its old password, as the Credential ${credential}. "import finish" revokes it.`,
    ),
    ...(users.length > 0 ? [`No AccountSet manages ${listOf(users.map(({ account }) => account))}.`] : []),
    ...left.map(({ workload, username }) => `${titleOf(workload)} still logs in as ${username}.`),
  ]
  const advice = left.length > 0 ? ' To get a second one for what is left, add --name.' : ''
  return [
    ...section('Still unmanaged', bullets(sentences.length > 0 ? sentences : ['Nothing.'])),
    '',
    ...wrap('', `The AccountSet ${set} exists, so no file was written.${advice}`),
  ]
}
