/** Decides which user each workload connects as, and which of its variables hold the credentials. */
import type { Sessions } from '../findings.ts'
import { distinct } from '../wording.ts'
import { readConnectionString } from './connection-strings.ts'
import type { ClusterInventory, Container, Workload } from './workloads.ts'

export interface CredentialVariable {
  readonly container: Pick<Container, 'name' | 'isInit'>
  readonly name: string
  /** Its new value, with a Login's placeholders. */
  readonly template: string
}

/** One workload that logs in as one user. */
export interface Client {
  readonly workload: Workload
  readonly username: string
  readonly sessions: number
  /** It has a session in one of the application's databases, or names one. */
  readonly usesDatabase: boolean
  /** Empty if it is not certain which variables hold the credentials, or if a patch would not last. */
  readonly variables: readonly CredentialVariable[]
}

export interface Search {
  /** The names and addresses of the server, apart from those of its Services. */
  readonly hosts: readonly string[]
  readonly databases: readonly string[]
  readonly usernames: readonly string[]
  readonly sessions: readonly Sessions[]
}

export interface Clients {
  readonly clients: readonly Client[]
  /** Workloads that name the server, but no user that it has. */
  readonly unclear: readonly Workload[]
  /** Those that come from no workload. */
  readonly unmatchedSessions: readonly Sessions[]
}

/** A pooler logs in for its clients, which a patch of the pooler would lock out. */
const POOLER = /pgbouncer|pgpool|pgcat|odyssey|proxysql|maxscale/i

export function findClients({ workloads, services }: ClusterInventory, search: Search): Clients {
  const clients: Client[] = []
  const unclear: Workload[] = []
  for (const workload of workloads) {
    // On MySQL and MariaDB, only its address tells the operator's session from an application's.
    if (workload.isOperator) continue
    const namesServer = toHostMatcher(search.hosts, services, workload.namespace)
    const sessions = search.sessions.filter(({ address }) => workload.addresses.includes(address ?? ''))
    const found = findUsers(workload, { ...search, sessions }, namesServer)
    clients.push(...found)
    if (found.length === 0 && textsOf(workload).some(namesServer)) unclear.push(workload)
  }
  const known = new Set(workloads.flatMap(({ addresses }) => addresses))
  return {
    clients,
    unclear,
    unmatchedSessions: search.sessions.filter(({ address }) => !known.has(address ?? '')),
  }
}

type Matcher = (text: string) => boolean

const wordsOf = (text: string): readonly string[] => text.split(/[^-.\w]+/)

const textsOf = ({ containers, files }: Workload): readonly string[] => [
  ...containers.flatMap(({ variables }) => [...variables.values()]),
  ...files,
]

/** A Service's short name means that Service only within its namespace. */
function toHostMatcher(
  hosts: readonly string[],
  services: ClusterInventory['services'],
  from: string,
): Matcher {
  const names = services.flatMap(({ metadata: { name, namespace } = {}, spec }) => [
    ...(namespace === from ? [name] : []),
    `${name}.${namespace}`,
    `${name}.${namespace}.svc`,
    ...(spec?.clusterIP === 'None' ? [] : [spec?.clusterIP]),
  ])
  const all = new Set([...hosts, ...names])
  // A host stands alone, or after "//", "@", "=", "(" or a space. It is never a URI's scheme, user or path.
  const candidates = /(?<=^|\/\/|[@=(,\s"'])[-.\w]+(?![-.\w]|:\/\/|:[^@/\s]*@)/g
  return (text) => (text.match(candidates) ?? []).some((word) => all.has(word.replace(/\.svc\..*/, '.svc')))
}

/** A variable that holds a part of this user's credentials. Without a template, it cannot be replaced. */
interface Holder extends Omit<CredentialVariable, 'template'> {
  readonly username: string
  readonly template: string | undefined
}

/** `search.sessions` are the workload's own. */
function findUsers(workload: Workload, search: Search, namesServer: Matcher): readonly Client[] {
  const holders = workload.containers.flatMap((container) => findHolders(container, search, namesServer))
  const inFiles = workload.files.filter(namesServer).flatMap(wordsOf)
  const usernames = distinct([
    ...holders.map(({ username }) => username),
    ...search.sessions.map(({ username }) => username),
  ]).filter((username) => search.usernames.includes(username))
  const isPooler = workload.containers.some(({ image }) => POOLER.test(image))
  const words = new Set(textsOf(workload).flatMap((text) => [text, ...wordsOf(text)]))

  return usernames.map((username) => {
    const own = holders.filter((holder) => holder.username === username)
    const variables = own.flatMap(({ container, name, template }) =>
      template ? { container, name, template } : [],
    )
    const sessions = search.sessions.filter((each) => each.username === username)
    // A file that names the server and the user may hold the password too.
    const isCertain = variables.length === own.length && !inFiles.includes(username)
    return {
      workload,
      username,
      sessions: sessions.reduce((sum, { count }) => sum + count, 0),
      usesDatabase: search.databases.some(
        (name) => words.has(name) || sessions.some(({ database }) => database === name),
      ),
      variables: isCertain && workload.isPatchable && !isPooler ? variables : [],
    }
  })
}

const USER_VARIABLE = /^(.*?)(?:USER_?NAME|USER|LOGIN)$/i
const PASSWORD_ENDING = /^(PASSWORD|PASSWD|PASS|PWD)$/i
const HOST_ENDING = /^(HOST|HOST_?NAME|SERVER|ADDR|ADDRESS|URL|URL_HOST|URI|DSN)$/i
const OF_DATABASE = /DB|DATABASE|DATASOURCE|SQL|^PG|POSTGRES|MARIA/i

function findHolders(container: Container, search: Search, namesServer: Matcher): readonly Holder[] {
  const variables = [...container.variables]
  const hasSessionAs = (user: string) => search.sessions.some(({ username }) => username === user)
  const holders = new Map<string, Pick<Holder, 'username' | 'template'>>()

  for (const [name, value] of variables) {
    const string = readConnectionString(value)
    if (string && namesServer(string.rest)) holders.set(name, string)

    const [, prefix] = USER_VARIABLE.exec(name) ?? []
    if (prefix === undefined || !search.usernames.includes(value)) continue
    const siblings = (ending: RegExp) =>
      variables.filter(([other]) => other.startsWith(prefix) && ending.test(other.slice(prefix.length)))
    // The same name can be a user of a mail server or a queue too.
    const hosts = siblings(HOST_ENDING).map(([, host]) => host)
    const hasOtherSign = hasSessionAs(value) || variables.some(([, text]) => namesServer(text))
    const isForServer = hosts.length > 0 ? hosts.some(namesServer) : OF_DATABASE.test(prefix) && hasOtherSign
    if (!isForServer) continue

    const passwords = siblings(PASSWORD_ENDING)
    holders.set(name, { username: value, template: passwords.length > 0 ? '{username}' : undefined })
    for (const [password] of passwords) holders.set(password, { username: value, template: '{password}' })
  }

  const { name: containerName, isInit } = container
  // A patch must keep the order, because a variable can refer only to earlier ones.
  return variables.flatMap(([name]) => {
    const { username, template } = holders.get(name) ?? {}
    return username === undefined
      ? []
      : { container: { name: containerName, isInit }, name, username, template }
  })
}
