/** The plan that `import` proposes, and the planning logic shared by all kinds of server. */
import type { AccountSpec, ServerSpec } from '../../src/k8s/crds/account-set.ts'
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
 * How an application moves to mintonce:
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

/** The name that `--app-name` gives to an application. */
export interface AppName {
  /** Selects the application, as USER or NAMESPACE/USER. Undefined stands for the only application. */
  readonly selector: string | undefined
  readonly name: string
}

/** An entry of `spec.accounts`, with the comments that stand above it. */
export interface Entry {
  readonly account: AccountSpec
  readonly comments: readonly string[]
  /** Whether the entry is only a suggestion, and is written as a comment. */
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
  /** Whether the name is neither that of its workload nor one from `--app-name`. */
  readonly hasGeneratedName?: boolean
}

export interface Application extends ClientGroup {
  readonly strategy: Strategy
  /**
   * Why it does not get the usual strategy of its engine, as a clause. If `--strategy new` forces `alternate`, this is
   * why it would otherwise keep its user.
   */
  readonly reason?: string | undefined
  /** The edits to its clients that would allow the usual strategy, from `describeEdits`. */
  readonly remedy?: string | undefined
  /** Whether its current user is an admin user, whose powers it is meant to lose. */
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
  /** Why they stay, as one or more sentences. */
  readonly reason: string
}

export interface Handover {
  readonly administrator: string
  readonly owner: string
  readonly sql: string
  /** The user that must run it. */
  readonly runsAs: string
  /** Whether running the SQL is one of the steps. False if no application needs it yet. */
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
  /** The name of the AccountSet. */
  readonly name: string
  readonly server: ServerSpec
  readonly databases: readonly [string, ...string[]]
  /** The clients to plan for, without those that are excluded for a reason that has nothing to do with the engine. */
  readonly clients: readonly Client[]
  readonly choiceFor: (username: string) => StrategyChoice | undefined
  readonly appNames: readonly AppName[]
  /** The ids in `--accept`. */
  readonly accepted: ReadonlySet<string>
  /** By username, the controllers that also set a password. */
  readonly passwordManagers: ReadonlyMap<string, PasswordManager>
  /** By username, the addresses of sessions that belong to no client. The user has not accepted them. */
  readonly outsideAddresses: ReadonlyMap<string, readonly string[]>
  /** NAMESPACE/NAME of the Logins and Secrets that a new Login must not replace. */
  readonly takenLogins: ReadonlySet<string>
}

export const deliveryOf = ({ namespace, login }: Pick<ClientGroup, 'namespace' | 'login'>): string =>
  `${namespace}/${login}`

export const titlesOf = ({ clients }: Pick<ClientGroup, 'clients'>): readonly string[] =>
  distinct(clients.map(({ workload }) => titleOf(workload)))

/** What keeps one workload from getting a new user. */
export interface ClientProblem {
  readonly title: string
  /** Why it cannot get a new user, as a clause. */
  readonly reason: string
  /** The edit that removes the problem, as an imperative clause. */
  readonly edit: string
}

/**
 * Returns a problem for each client that cannot take the username from a Secret. A client that must be moved manually
 * does not count, because the person who moves it can change the username too.
 */
export const findFixedUsernames = ({ clients }: ClientGroup): readonly ClientProblem[] =>
  clients
    .filter(({ changes }) => changes.fixedUsername !== undefined && changes.manual.length === 0)
    .map(({ workload, changes }) => ({
      title: titleOf(workload),
      reason: `${titleOf(workload)} cannot take the username from a Secret: ${changes.fixedUsername}`,
      edit: changes.usernameEdit ?? 'take the username only from a dedicated variable, such as DB_USER',
    }))

/**
 * Describes the edits that remove the problems, as sentences without the last period. It lists every edit, so that the
 * next run finds no further problem.
 */
export function describeEdits(problems: readonly ClientProblem[]): string {
  const edits = [...Map.groupBy(problems, ({ title }) => title)].map(
    ([title, own]) => `In ${title}, ${own.map(({ edit }) => edit).join(', and ')}.`,
  )
  return `${edits.join(' ')} Then import again`
}

/**
 * Returns one connection for each distinct way in which the clients log in. `fallback` is the database of a client that
 * names none.
 */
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
