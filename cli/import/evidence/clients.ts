/** Decides which workloads are clients of which user. It takes a session or a confirmed password to be one. */
import { findVariable, type Input } from '../cluster/inputs.ts'
import type { Workload } from '../cluster/workloads.ts'
import { countSessions, type Findings } from '../findings.ts'
import { distinct } from '../wording.ts'
import { type Changes, findChanges } from './changes.ts'
import { keepHarmlessSettings, parseConnectionString } from './connection-strings.ts'
import { type Copy, describeCopy, findCopies, isIncluded, withKnownKeys } from './copies.ts'
import { mayBeEscaped } from './escapes.ts'
import { findDatabase, findSibling, type Parameter } from './parameters.ts'
import { findPairs, type Pair, type Passwords } from './passwords.ts'
import { hasSessionAs, isConfiguredAs, isSqlScheme, type Subject } from './search.ts'
import { isPlaceholder } from './text.ts'
import { isPooler, type Topology } from './topology.ts'

/** What goes with one copy of the password. */
interface ConnectionParameters {
  /** The database that it connects to. Undefined if its configuration names none. */
  readonly database?: string | undefined
  /** The settings of PostgreSQL's `options` that are never secret. */
  readonly options?: string | undefined
}

/** One workload that logs in as one user. */
export interface Client {
  readonly workload: Workload
  readonly username: string
  readonly sessions: number
  /** The databases of its sessions and of its connection parameters. */
  readonly databases: readonly string[]
  readonly connections: readonly ConnectionParameters[]
  /** The places where it has the password. Never show their values. */
  readonly copies: readonly Copy[]
  readonly changes: Changes
  /** Whether it also has credentials for another SQL database or user, which another import may move. */
  readonly hasOtherCredentials: boolean
}

/** A workload that may depend on a user's password, and that `import` does not change. */
export interface Suspect {
  readonly workload: Workload
  readonly username: string
  /** Why it is suspected. `wrong-password` is the only kind that a revocation cannot harm. */
  readonly kind: 'wrong-password' | 'unknown-password' | 'doubtful-copy' | 'sidecar' | 'pooler'
  /** A clause about the workload, such as "its password is wrong". */
  readonly reason: string
}

export interface Evidence {
  readonly clients: readonly Client[]
  readonly suspects: readonly Suspect[]
  /** Workloads that name the server, but none of its users. */
  readonly unclear: readonly Workload[]
}

/** Finds the clients and suspects among the subjects. `passwords` has an entry for each user to look for. */
export function findClients(
  subjects: readonly Subject[],
  passwords: ReadonlyMap<string, Passwords>,
  topology: Topology,
  { trustsClients = false }: Pick<Findings, 'trustsClients'>,
): Evidence {
  const clients: Client[] = []
  const suspects: Suspect[] = []
  const allPasswords = [...passwords.values()].flatMap(({ current }) => current)
  for (const [username, own] of passwords) {
    const isShared = (password: string) =>
      allPasswords.indexOf(password) !== allPasswords.lastIndexOf(password)
    const sought = own.current.map((password) => ({ username, password, isShared: isShared(password) }))
    const found = subjects.map((subject) => ({
      subject,
      copies: sought.flatMap((each) => findCopies(subject, each)),
    }))
    const knownKeys = new Set(
      found.flatMap(({ subject, copies }) =>
        copies.flatMap(({ doubt, input }) => (doubt ? [] : (keyOf(subject, input) ?? []))),
      ),
    )
    for (const { subject, copies } of found) {
      const attributed = copies.map((copy) =>
        withKnownKeys(copy, (input) => knownKeys.has(keyOf(subject, input) ?? '')),
      )
      const bystander = findBystander(subject, username, attributed, topology)
      const client = bystander ? undefined : toClient(subject, username, attributed)
      if (client) clients.push(client)
      const suspect =
        bystander ??
        findDoubtfulCopy(attributed) ??
        (client ? undefined : findUnconfirmed(subject, username, own, trustsClients))
      if (suspect) suspects.push({ workload: subject.workload, username, ...suspect })
    }
  }

  const position = new Map(subjects.map(({ workload }, index) => [workload, index]))
  const explained = new Set([...clients, ...suspects].map(({ workload }) => workload))
  const isUnclear = ({ workload, namesServer, containers }: Subject) =>
    namesServer && !explained.has(workload) && !containers.every(isPooler)
  return {
    clients: clients.toSorted((a, b) => (position.get(a.workload) ?? 0) - (position.get(b.workload) ?? 0)),
    suspects,
    unclear: subjects.filter(isUnclear).map(({ workload }) => workload),
  }
}

const keyOf = ({ workload }: Subject, { source }: Input): string | undefined =>
  source && `${workload.namespace}/${source.kind}/${source.name}/${source.key}`

type Reason = Pick<Suspect, 'kind' | 'reason'>

/**
 * Returns the reason if the workload is a pooler or a database server with the user's credentials. Neither counts as a
 * client, because a patch would restart the database or lock out all clients of the pooler.
 */
function findBystander(
  subject: Subject,
  username: string,
  copies: readonly Copy[],
  topology: Topology,
): Reason | undefined {
  const poolers = subject.containers.filter(isPooler)
  const isListedIn = ({ value }: Input) => new RegExp(`^"${RegExp.escape(username)}"\\s`, 'm').test(value)
  const listsUser = subject.namesServer && poolers.some(({ inputs }) => inputs.some(isListedIn))
  if (listsUser || copies.some(({ container, doubt }) => !doubt && isPooler(container)))
    return { kind: 'pooler', reason: "it is a connection pooler with its own copy of the user's credentials" }

  const used = copies.find(({ parameter }) => !parameter?.isIncidental)
  if (!used || !topology.isServer(subject.workload)) return undefined
  return { kind: 'sidecar', reason: `it is a database server, and ${describeCopy(used)} has the password` }
}

export const SIDECAR_ADVICE =
  'Give that sidecar its own user: see docs/databases/importing-an-existing-database.md#a-metrics-sidecar.'

function findDoubtfulCopy(copies: readonly Copy[]): Reason | undefined {
  const copy = copies.find(({ doubt }) => doubt)
  return (
    copy && { kind: 'doubtful-copy', reason: `${describeCopy(copy)} has the password, but ${copy.doubt}` }
  )
}

function findUnconfirmed(
  subject: Subject,
  username: string,
  { current, rejected }: Passwords,
  trustsClients: boolean,
): Reason | undefined {
  if (!isConfiguredAs(subject, username) || subject.containers.every(isPooler)) return undefined
  const paired = findPairs(subject).filter((each) => each.username === username)
  const isWrong = ({ password }: { password: string }) =>
    !isPlaceholder(password) &&
    !mayBeEscaped(password) &&
    !current.includes(password) &&
    (rejected.has(password) || current.length > 0)
  if (paired.length > 0 && paired.every(isWrong)) {
    return trustsClients
      ? { kind: 'unknown-password', reason: 'its password is wrong, and a trust rule may let it in anyway' }
      : { kind: 'wrong-password', reason: 'its password is wrong' }
  }
  const reason = paired.length > 0 ? 'its password cannot be checked' : 'import cannot find its password'
  return { kind: 'unknown-password', reason: reason }
}

function toClient(subject: Subject, username: string, all: readonly Copy[]): Client | undefined {
  const copies = all.filter(({ doubt }) => !doubt)
  // A pooler logs in on behalf of its clients.
  const isConnected = hasSessionAs(subject, username) && !subject.containers.every(isPooler)
  if (copies.length === 0 && !isConnected) return undefined

  const sessions = subject.sessions.filter((each) => each.username === username)
  const used = copies.filter(({ parameter }) => !parameter?.isIncidental || parameter.field === 'password')
  // A connection string names the database for the variables that it includes.
  const connections = used
    .filter((copy) => !isIncluded(copy, copies))
    .map((copy) => toConnection(copy, username))
  const passwords = copies.flatMap(({ parameter, string }) => parameter?.value ?? string?.passwords ?? [])
  const isOwn = (pair: Pair) => pair.username === username && passwords.includes(pair.password)
  return {
    workload: subject.workload,
    username,
    sessions: countSessions(sessions),
    databases: distinct([...sessions, ...connections].flatMap(({ database }) => database ?? [])),
    connections,
    copies,
    changes: findChanges(copies, username, subject.containers),
    hasOtherCredentials: findPairs(subject).some((pair) => pair.isForDatabase && !isOwn(pair)),
  }
}

/**
 * Whether the text can be the name of a database. The plan records this name, and a variable such as DATABASE can also
 * hold a whole connection string.
 */
const isDatabaseName = (text: string | undefined): boolean =>
  text !== undefined && text.length <= MAX_DATABASE_LENGTH && !/^$|^\$[({]|:.*@|(password|pwd)=/i.test(text)

const MAX_DATABASE_LENGTH = 64
const DATABASE_FLAG = /\s(?:-d\s*|--dbname[= ])['"]?([-\w.]+)(?![-\w.:=])/

/** The connection string that goes with a password of its own. It may lack a scheme, as in `db:5432/shop`. */
function findAddress(parameters: readonly Parameter[], password: Parameter, username: string) {
  const host = findSibling(parameters, password, 'host')?.value
  // A host that starts with a slash is the folder of a socket.
  if (host !== undefined) return parseConnectionString(/^[-\w.:]+\/\w/.test(host) ? `sql://${host}` : host)
  return parameters
    .map(({ value }) => parseConnectionString(value))
    .find(
      (string) =>
        string?.username === username && string.passwords.length === 0 && isSqlScheme(string.scheme),
    )
}

function toConnection({ container, parameter, string }: Copy, username: string): ConnectionParameters {
  const { parameters, inputs } = container
  const variable = (name: string) => findVariable(container, name)?.value
  const address = string ?? (parameter && findAddress(parameters, parameter, username))
  const [inCommandLine] = inputs.flatMap(({ type, value }) =>
    type === 'command' ? (DATABASE_FLAG.exec(value)?.[1] ?? []) : [],
  )
  const separate = parameter ? (findDatabase(parameters, parameter) ?? inCommandLine) : variable('PGDATABASE')
  return {
    database: [address?.database ?? separate].find(isDatabaseName),
    options: keepHarmlessSettings(address?.options ?? variable('PGOPTIONS') ?? '') || undefined,
  }
}
