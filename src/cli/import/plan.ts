/** The plan that `import` proposes, and the planning logic shared by all kinds of server. */
import type { AccountSpec, ServerSpec } from '../../k8s/crds/account-set.ts'
import type { PasswordManager } from './cluster/password-managers.ts'
import { titleOf } from './cluster/workloads.ts'
import type { Client } from './evidence/clients.ts'
import { distinct, distinctBy } from './wording.ts'

/** What a client asks for when it logs in. */
export interface Connection {
  readonly database: string
  /** The settings of PostgreSQL's `options` that are never secret. */
  readonly options?: string | undefined
}

/**
 * - `alternate`: two new PostgreSQL users take turns.
 * - `keep`: the application keeps its PostgreSQL user, which has one password.
 * - `dual-password`: it keeps its MySQL or MariaDB user, which gets a second password.
 * - `replace`: it gets a new MySQL or MariaDB user with two passwords.
 */
export const STRATEGIES = ['alternate', 'keep', 'dual-password', 'replace'] as const
export type Strategy = (typeof STRATEGIES)[number]

export const changesUsername = (strategy: Strategy): boolean =>
  strategy === 'alternate' || strategy === 'replace'

/** What `--strategy` asks for: new users, the existing user, or no change. */
export type StrategyChoice = 'new' | 'keep' | 'skip'

/** An entry of `spec.accounts`, with the comments that stand above it. */
export interface Entry {
  readonly account: AccountSpec
  readonly comments: readonly string[]
  /** It is only a suggestion. */
  readonly isCommentedOut?: boolean
}

/** The workloads of one namespace that log in as one user. They share a Login. */
export interface ClientGroup {
  readonly namespace: string
  /** Their current user. */
  readonly username: string
  readonly clients: readonly Client[]
  /** The name of its entry. */
  readonly name: string
  /** The name of its Login, and of that Login's Secret. */
  readonly login: string
}

export interface Application extends ClientGroup {
  readonly strategy: Strategy
  /** Why it does not get the usual strategy of its engine, as a clause. */
  readonly reason?: string | undefined
  /** Its user is an admin user, whose powers it is meant to lose. */
  readonly dropsAdminPowers?: boolean
}

/** How `finish` revokes an old password. An admin user's is never revoked. */
export type Retirement = { readonly username: string } & (
  | /** The AccountSet adopts the user with this entry, and `finish` revokes its Credential. */
  { readonly by: 'revoke'; readonly entry: string }
  /** An application keeps the user, and its first rotation replaces the password. */
  | { readonly by: 'rotation' }
  /** The operator cannot adopt the user, so `finish` locks it at every host. */
  | { readonly by: 'lock' }
  /** Another controller would set the password again. `advice` is a sentence that explains what to change there. */
  | { readonly by: 'source'; readonly advice: string }
)

/** A user whose clients stay as they are. */
export interface Exclusion {
  readonly username: string
  readonly clients: readonly Client[]
  /** One or more sentences. */
  readonly reason: string
}

export interface Handover {
  readonly administrator: string
  readonly owner: string
  readonly sql: string
  /** The user that must run it. */
  readonly runsAs: string
  /** False if no application needs it yet. */
  readonly isStep: boolean
}

export interface Plan {
  readonly owners?: readonly string[]
  readonly entries: readonly Entry[]
  readonly applications: readonly Application[]
  readonly exclusions: readonly Exclusion[]
  /** The SQL that an administrator must run first. */
  readonly preparations: readonly string[]
  /** The SQL that an administrator must run once the operator has created the users. */
  readonly completions?: readonly string[]
  readonly handover?: Handover | undefined
  readonly retirements: readonly Retirement[]
  /** What the user should know before the first step, as sentences. */
  readonly warnings: readonly string[]
}

export interface Request {
  /** The AccountSet's. */
  readonly name: string
  readonly server: ServerSpec
  readonly databases: readonly [string, ...string[]]
  /** Without those of users that are excluded for a reason that has nothing to do with the engine. */
  readonly clients: readonly Client[]
  readonly choiceFor: (username: string) => StrategyChoice | undefined
  /** The ids in `--accept`. */
  readonly accepted: ReadonlySet<string>
  /** By username, the controllers that also set a password. */
  readonly passwordManagers: ReadonlyMap<string, PasswordManager>
  /** By username, the addresses of sessions that belong to no client. The user has not accepted them. */
  readonly outsideAddresses: ReadonlyMap<string, readonly string[]>
  /** NAMESPACE/NAME of the Logins and Secrets that a new Login must not replace. */
  readonly takenLogins: ReadonlySet<string>
}

/** Leaves room for the endings that entries, users and Logins get. MySQL allows 32 characters. */
const MAX_LABEL = 24

export function toLabel(text: string, fallback: string): string {
  const label = text.toLowerCase().replace(/[^a-z0-9]+/g, '-')
  return label.slice(0, MAX_LABEL).replace(/^-|-$/g, '') || fallback
}

export type Namer = (wanted: string) => string

/** Hands out each name once. With two users, an entry also takes NAME-a and NAME-b. */
export function createNamer(takenNames: Iterable<string> = []): Namer {
  const taken = new Set(takenNames)
  const formsOf = (name: string) => [name, `${name}-a`, `${name}-b`]
  return (wanted) => {
    let name = wanted
    for (let number = 2; formsOf(name).some((form) => taken.has(form)); number++) name = `${wanted}-${number}`
    for (const form of formsOf(name)) taken.add(form)
    return name
  }
}

/**
 * Each group is named after its first workload. If that workload has other credentials too, the name also includes the
 * user or the AccountSet, so that neither this import nor another one gives two Logins the same name.
 *
 * Returns the groups of each username.
 */
export function groupClients(
  clients: readonly Client[],
  request: Request,
  nameEntry: Namer,
): ReadonlyMap<string, readonly ClientGroup[]> {
  const nameLogin = createNamer(request.takenLogins)
  const groups = Map.groupBy(clients, ({ workload, username }) => `${workload.namespace}/${username}`)
  const named = [...groups.values()].map((group) => {
    const { workload, username, hasOtherCredentials } = group[0] as Client
    const { namespace } = workload
    const hasSeveralUsers = clients.some(
      (other) => other.workload === workload && other.username !== username,
    )
    // Usernames are shared by the whole server, and another database's application may have the same name.
    const hasNamesake = request.clients.some(
      (other) =>
        other.workload.name === workload.name && other.workload !== workload && !clients.includes(other),
    )
    let wanted = workload.name
    if (hasSeveralUsers) wanted = `${workload.name}-${username}`
    else if (hasOtherCredentials || hasNamesake) wanted = withSuffix(workload.name, request.name)
    const name = nameEntry(toLabel(wanted, 'app'))
    const login = nameLogin(`${namespace}/${name}-login`).slice(namespace.length + 1)
    return { namespace, username, clients: group, name, login }
  })
  return Map.groupBy(named, ({ username }) => username)
}

/** Shortens the name rather than lose the suffix. */
function withSuffix(name: string, suffix: string): string {
  const ending = `-${suffix.slice(-MAX_LABEL / 2)}`
  return `${name.slice(0, MAX_LABEL - ending.length)}${ending}`
}

export const deliveryOf = ({ namespace, login }: Pick<ClientGroup, 'namespace' | 'login'>): string =>
  `${namespace}/${login}`

export const titlesOf = ({ clients }: Pick<ClientGroup, 'clients'>): readonly string[] =>
  distinct(clients.map(({ workload }) => titleOf(workload)))

/** Why the group cannot take a new username from a Secret, as a clause. A client that a person moves can take one. */
export function findFixedUsername({ clients }: ClientGroup): string | undefined {
  const client = clients.find(
    ({ changes }) => changes.fixedUsername !== undefined && changes.manual.length === 0,
  )
  return (
    client &&
    `${titleOf(client.workload)} cannot take the username from a Secret: ${client.changes.fixedUsername}`
  )
}

/** One for each distinct way in which the clients log in. `fallback` is the database of a client that names none. */
export function connectionsOf(
  { clients }: Pick<ClientGroup, 'clients'>,
  fallback: string,
): readonly Connection[] {
  const all = clients.flatMap(({ connections, databases }) => {
    const named = connections.map(({ database, options }) => ({
      database: database ?? databases[0] ?? fallback,
      options,
    }))
    const others = databases.filter((name) => !named.some(({ database }) => database === name))
    return [...named, ...others.map((database) => ({ database, options: undefined }))]
  })
  return all.length > 0 ? distinctBy(all, JSON.stringify) : [{ database: fallback, options: undefined }]
}

export const addressesOf = ({ clients }: Pick<ClientGroup, 'clients'>): readonly string[] =>
  distinct(clients.flatMap(({ workload }) => workload.pods.flatMap(({ addresses }) => addresses)))
