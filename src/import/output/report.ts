/** What `import` prints. It should fit on about one screen. */
import { formatColumns } from '../../core/columns.ts'
import type { Clients } from '../cluster/clients.ts'
import type { Findings, User } from '../findings.ts'
import { titleOf } from '../plan.ts'
import type { Proposal } from '../proposal.ts'
import { countOf, distinct, listOf, oneLine } from '../wording.ts'
import type { Files } from './files.ts'
import type { Step } from './steps.ts'

const WIDTH = 110
/** As in `status.otherUsers`. */
const MAX_USERS = 20

/** Breaks a paragraph at spaces. All lines start below the end of `first`. */
function wrap(first: string, text: string): readonly string[] {
  const lines: string[] = []
  for (const word of oneLine(text).split(' ')) {
    const last = lines.at(-1)
    if (last !== undefined && first.length + last.length + word.length < WIDTH)
      lines[lines.length - 1] = `${last} ${word}`
    else lines.push(word)
  }
  return lines.map((line, index) => `${index === 0 ? first : ' '.repeat(first.length)}${line}`)
}

const section = (title: string, lines: readonly string[]): readonly string[] =>
  lines.length > 0 ? ['', oneLine(title), ...lines] : []

const bullets = (sentences: readonly string[]): readonly string[] =>
  sentences.flatMap((each) => wrap('  - ', each))

export function describeFindings(where: string, found: Findings, clients: Clients): readonly string[] {
  const usesOf = (user: User) => describeUses(user, found, clients)
  const users = found.users.filter(({ managedBy }) => managedBy === undefined)
  const inOrder = users.toSorted((a, b) => usesOf(b).length - usesOf(a).length)
  const rows = inOrder.slice(0, MAX_USERS).flatMap((user) => {
    const [first = '-', ...more] = usesOf(user)
    return [[user.account, user.privilegeSummary, first], ...more.map((use) => ['', '', use])]
  })
  const table = formatColumns([['USER', 'RIGHTS', 'USED BY'], ...rows.map((row) => row.map(oneLine))])
  const managed = Map.groupBy(found.users, ({ managedBy }) => managedBy)
  return [
    oneLine(`${found.version} at ${where}. Nothing was changed.`),
    ...section(
      'Objects',
      (found.contents.length > 0 ? found.contents : ['none']).flatMap((line) => wrap('  ', line)),
    ),
    ...section('Who can log in', [
      ...table.split('\n').map((line) => `  ${line}`),
      ...(users.length > MAX_USERS ? [`  and ${users.length - MAX_USERS} more`] : []),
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
  // Of several MySQL users with one name, pods are not the one at the server's own host.
  const isLocalTwin =
    user.account.endsWith('@localhost') && users.some((other) => other !== user && other.name === user.name)
  if (isLocalTwin) return []
  const own = clients.filter(({ username }) => username === user.name)
  const others = unmatchedSessions.filter(({ username }) => username === user.name)
  const count = others.reduce((sum, each) => sum + each.count, 0)
  const addresses = distinct(others.map(({ address }) => address ?? 'an unknown address'))
  return [
    ...own.map(
      ({ workload, sessions }) =>
        `${titleOf(workload)}${sessions > 0 ? ` (${countOf(sessions, 'session')})` : ''}`,
    ),
    ...(count > 0 ? [`${countOf(count, 'session')} from ${listOf(addresses)}`] : []),
  ]
}

/** What the search for applications has left open. */
export function describeDoubts(
  plan: Pick<Proposal, 'applications' | 'retirements' | 'namespace' | 'server'>,
  clients: Clients,
): readonly string[] {
  const { applications, retirements, namespace, server } = plan
  const withAdminSecret = applications
    .flatMap(({ clients }) => clients.map(({ workload }) => workload))
    .filter((workload) => workload.namespace === namespace && workload.secrets.includes(server.adminSecret))
  const unpatched = applications
    .flatMap((each) => each.clients)
    .filter(({ variables }) => variables.length === 0)
  const titlesWhere = (isPatchable: boolean) =>
    distinct(
      unpatched
        .filter(({ workload }) => workload.isPatchable === isPatchable)
        .map(({ workload }) => titleOf(workload)),
    )
  const [unknown, controlled] = [titlesWhere(true), titlesWhere(false)]
  const endangered = retirements.filter(({ username }) =>
    clients.unmatchedSessions.some((each) => each.username === username),
  )
  return [
    applications.length === 0 &&
      'No application was found that should move, so the AccountSet has no entries. docs/existing-database.md shows how to add one.',
    unknown.length > 0 &&
      `It is not certain which variables hold the login of ${listOf(unknown)}, so there is no patch.`,
    controlled.length > 0 && `A patch would not replace the pods of ${listOf(controlled)}, so there is none.`,
    clients.unclear.length > 0 &&
      `The server's name appears in ${listOf(clients.unclear.map(titleOf))}, but not with a login that import can read. Check that before you revoke a password.`,
    withAdminSecret.length > 0 &&
      `The admin Secret is also read by ${listOf(distinct(withAdminSecret.map(titleOf)))}. A patch replaces only the login's own variables, so remove any other use of that Secret.`,
    ...endangered.map(
      ({ username }) =>
        `${username} has sessions from an address that is not a pod's. That may be a node, or a client that the last step would lock out.`,
    ),
  ].filter((doubt) => typeof doubt === 'string')
}

export function describeProposal(
  proposal: Proposal,
  files: Files,
  steps: readonly Step[],
): readonly string[] {
  const names = distinct([...files.keys()].map((file) => file.replace(/\/.*/, '/')))
  const describeStep = ({ title, lines }: Step, index: number) => [
    ...wrap(`  ${index + 1}. `, title),
    ...lines.map((line) => `         ${oneLine(line)}`),
  ]
  return [
    ...section('Before you start', bullets(proposal.warnings)),
    ...section(`Written to ${proposal.folder}`, wrap('  ', names.join(', '))),
    ...section('Steps', steps.flatMap(describeStep)),
    ...section('Afterwards', describeRotation(proposal)),
  ]
}

function describeRotation({ applications: [first] }: Proposal): readonly string[] {
  if (first === undefined) return []
  const rotate = `mintonce rotate ${first.login} -n ${first.namespace} --wait`
  return ['  Remove the old passwords from their Secrets.', `  To rotate a Login: ${rotate}`]
}

export interface Managed {
  /** NAMESPACE/NAME of the AccountSet. */
  readonly set: string
  /** The Credentials whose user still has a password from before its adoption. */
  readonly oldPasswords: readonly { readonly credential: string; readonly username: string }[]
}

/** For a database that has an AccountSet already. */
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
        `${username} still has its old password. A revoke or a mint of ${credential} ends it.`,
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
