/**
 * import.json: the parts of the plan that `verify`, `prepare` and `finish` need. It refers to Secrets and does not
 * contain passwords.
 */
import { isObject, own, parseJson } from '../../src/core/json.ts'
import { read } from '../../src/core/shape.ts'
import { isDnsLabel, isDnsSubdomain } from '../../src/k8s/names.ts'
import type { KeyRef } from '../../src/k8s/pods/spec.ts'
import { ImportError } from './findings.ts'
import type { ReleaseRef } from './helm/releases.ts'
import { type Connection, changesUsername, type Retirement, STRATEGIES, type Strategy } from './plan.ts'

export const PLAN_FILE = 'import.json'
const FORMAT_VERSION = 1

/**
 * A difference between the old and the new user that the plan intends. `verify` prints these, and does not fail for
 * them.
 */
export type IntendedDifference = 'admin-powers' | 'query-cancellation'

export interface StoredApplication {
  readonly namespace: string
  /** The name of its Login, and of that Login's Secret. */
  readonly login: string
  /** The name of its entry in the AccountSet. */
  readonly entry: string
  readonly oldUsername: string
  readonly strategy: Strategy
  /** Its workloads, each as KIND/NAME. */
  readonly workloads: readonly string[]
  readonly connections: readonly Connection[]
  readonly intendedDifferences: readonly IntendedDifference[]
}

/** A key that had the old password at the time of the import. */
export interface PasswordSource extends KeyRef {
  readonly namespace: string
  readonly isWholeValue: boolean
}

export interface StoredUser {
  readonly username: string
  /** How the user's old password is revoked. Undefined for an admin user. */
  readonly retirement?: Retirement | undefined
  readonly passwordSources: readonly PasswordSource[]
  /** The addresses of the sessions that belonged to no client. */
  readonly outsideAddresses: readonly string[]
}

export interface StoredPlan {
  readonly accountSet: { readonly namespace: string; readonly name: string }
  readonly applications: readonly StoredApplication[]
  readonly users: readonly StoredUser[]
  /**
   * The revisions of the Helm releases at the time of the import. They have the old password, also after an upgrade has
   * deleted its Secret.
   */
  readonly helmRevisions: readonly ReleaseRef[]
}

/**
 * Returns the text of import.json. Special characters are escaped, so that any text in it stays on its line and cannot
 * control a terminal.
 */
export const serializePlan = (plan: StoredPlan): string =>
  `${JSON.stringify({ formatVersion: FORMAT_VERSION, ...plan }, undefined, 2).replace(
    /[\u007f-\u009f\u2028-\u202e\u2066-\u2069\ufeff]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )}\n`

const NAME = { namespace: String, name: String }
const STORED = {
  formatVersion: Number,
  accountSet: NAME,
  applications: [
    {
      namespace: String,
      login: String,
      entry: String,
      oldUsername: String,
      strategy: String,
      workloads: [String],
      connections: [{ database: String, options: String }],
      intendedDifferences: [String],
    },
  ],
  users: [
    {
      username: String,
      retirement: { username: String, by: String, entry: String, advice: String },
      passwordSources: [{ ...NAME, kind: String, key: String, isWholeValue: Boolean }],
      outsideAddresses: [String],
    },
  ],
  helmRevisions: [{ ...NAME, storageNamespace: String, revision: Number }],
}

/** Parses import.json, and throws if it is damaged or from a newer version. `path` is only used in messages. */
export function parsePlan(text: string, path: string): StoredPlan {
  const damaged = (damage: string) =>
    new ImportError(`${path} is damaged: ${damage}. Restore the file as import wrote it`)
  const json = parseJson(text)
  const { formatVersion, ...stored } = read(STORED, json)
  if (formatVersion !== undefined && formatVersion > FORMAT_VERSION)
    throw new ImportError(`${path} was written by a newer version of mintonce: use that version`)
  if (formatVersion !== FORMAT_VERSION) throw damaged('it is not JSON with a formatVersion')

  const users = stored.users.map((user) => ({
    ...user,
    retirement: user.retirement.by || user.retirement.username ? user.retirement : undefined,
  }))
  const plan = { ...stored, users } as StoredPlan
  const damage = findWrongType(json, stored, '') ?? findDamage(plan)
  if (damage !== undefined) throw damaged(damage)
  return plan
}

/**
 * Describes the first field that has the wrong type or is a missing list. `read` replaces such a value with an empty
 * one, which would turn off a check.
 */
function findWrongType(json: unknown, typed: unknown, field: string): string | undefined {
  const damage = `${field} is not valid`
  if (Array.isArray(typed)) {
    if (!Array.isArray(json)) return damage
    return typed.map((item, index) => findWrongType(json[index], item, `${field}[${index}]`)).find(Boolean)
  }
  if (json === undefined) return undefined
  if (!isObject(typed)) return json === typed ? undefined : damage
  if (!isObject(json)) return damage
  return Object.entries(typed)
    .map(([key, value]) => findWrongType(own(json, key), value, field ? `${field}.${key}` : key))
    .find(Boolean)
}

function findDamage({ accountSet, applications, users }: StoredPlan): string | undefined {
  if (!isDnsLabel(accountSet.namespace) || !isDnsSubdomain(accountSet.name)) return 'accountSet is not valid'
  const application = applications.findIndex(
    ({ namespace, login, entry, oldUsername, strategy, connections }) =>
      !isDnsLabel(namespace) ||
      ![login, entry].every(isDnsSubdomain) ||
      !STRATEGIES.includes(strategy) ||
      connections.length === 0 ||
      !users.some(({ username }) => username === oldUsername),
  )
  if (application >= 0) return `applications[${application}] is not valid`
  const user = users.findIndex(({ username, retirement }) => {
    const strategies = applications.flatMap((each) => (each.oldUsername === username ? each.strategy : []))
    // Any other way to revoke a kept user's password would lock its application out.
    const isKept = !strategies.every(changesUsername)
    return (
      strategies.length === 0 ||
      isKept !== (retirement?.by === 'rotation') ||
      (retirement !== undefined && !isValidRetirement(retirement, username))
    )
  })
  return user >= 0 ? `users[${user}] is not valid` : undefined
}

function isValidRetirement(retirement: Retirement, username: string): boolean {
  if (retirement.username !== username) return false
  return retirement.by === 'revoke'
    ? isDnsSubdomain(retirement.entry)
    : ['rotation', 'lock', 'source'].includes(retirement.by)
}
