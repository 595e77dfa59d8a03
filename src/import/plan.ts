/** What `import` proposes, and the parts of that decision that all kinds of server share. */
import type { AccountSpec, ServerSpec } from '../operator/account-set.ts'
import type { Client } from './cluster/clients.ts'
import type { Workload } from './cluster/workloads.ts'

/** An entry of `spec.accounts`, with the comments that stand above it. */
export interface Entry {
  readonly account: AccountSpec
  readonly comments: readonly string[]
}

/** The workloads of one namespace that log in as one user. They share a Login. */
export interface Application {
  readonly namespace: string
  /** Their present user. */
  readonly username: string
  readonly clients: readonly Client[]
  /** The name of its entry. */
  readonly name: string
  /** The name of its Login, and of that Login's Secret. */
  readonly login: string
}

/** How an old password is revoked. */
export type Retirement = { readonly username: string } & (
  | { readonly by: 'revoke'; readonly entry: string; readonly waits: boolean }
  /** With `dualPassword`, a revoke would end the new sessions too. */
  | { readonly by: 'rotation'; readonly application: Application }
  | { readonly by: 'sql'; readonly statement: string }
)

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
  /** What an administrator must run first. */
  readonly preparations: readonly string[]
  readonly handover?: Handover | undefined
  readonly retirements: readonly Retirement[]
  /** What the user should know before the first step, as sentences. */
  readonly warnings: readonly string[]
}

export interface Request {
  readonly server: ServerSpec
  readonly databases: readonly [string, ...string[]]
  readonly clients: readonly Client[]
}

/** Leaves room for the endings that entries, users and Logins get. MySQL allows 32 characters. */
const MAX_LABEL = 24

export function toLabel(text: string, fallback: string): string {
  const label = text.toLowerCase().replace(/[^a-z0-9]+/g, '-')
  return label.slice(0, MAX_LABEL).replace(/^-|-$/g, '') || fallback
}

export type Namer = (wanted: string) => string

/** Hands out each name once. With two users, an entry also takes NAME-a and NAME-b. */
export function createNamer(takenNames: readonly string[] = []): Namer {
  const taken = new Set(takenNames)
  const formsOf = (name: string) => [name, `${name}-a`, `${name}-b`]
  return (wanted) => {
    let name = wanted
    for (let number = 2; formsOf(name).some((form) => taken.has(form)); number++) name = `${wanted}-${number}`
    for (const form of formsOf(name)) taken.add(form)
    return name
  }
}

/** Each is named after its first workload, and also after its user if that workload has several. */
export function toApplications(clients: readonly Client[], nameEntry: Namer): readonly Application[] {
  const nameLogin = createNamer(clients.flatMap(({ workload }) => workload.secrets))
  const groups = Map.groupBy(clients, ({ workload, username }) => `${workload.namespace}/${username}`)
  return [...groups.values()].map((group) => {
    const { workload, username } = group[0] as Client
    const hasSeveralUsers = clients.some(
      (other) => other.workload === workload && other.username !== username,
    )
    const name = nameEntry(toLabel(hasSeveralUsers ? `${workload.name}-${username}` : workload.name, 'app'))
    return {
      namespace: workload.namespace,
      username,
      clients: group,
      name,
      login: nameLogin(`${name}-login`),
    }
  })
}

export const deliveryOf = ({ namespace, login }: Application): string => `${namespace}/${login}`

export const titleOf = ({ namespace, kind, name }: Workload): string => `${namespace}/${kind}/${name}`

export const titlesOf = ({ clients }: Application): readonly string[] =>
  clients.map(({ workload }) => titleOf(workload))
