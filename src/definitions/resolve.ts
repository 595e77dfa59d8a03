/**
 * Determines which accounts a HelmRelease declares, by running the account sources of its ApplicationDefinition on its
 * `spec.values`. Minting, syncs, admission and conversion all start from this result. `rules.ts` defines the terms.
 */
import type { Cause, Failure } from '../core/failure.ts'
import { isObject, listAt, own, textAt } from '../core/json.ts'
import { cutBytes } from '../core/text.ts'
import type { HelmRelease } from '../k8s/objects.ts'
import { isAdministrator } from './administrators.ts'
import {
  type CredentialRules,
  countTenants,
  type Declared,
  MAX_ACCOUNTS,
  type Malformed,
  type Resolved,
  usernameProblem,
} from './rules.ts'
import { wrongType } from './values.ts'

/** The accounts that a release declares. Name collisions are not checked yet. */
export interface Declarations {
  readonly accounts: readonly Declared[]
  /** Invalid entries. They do not affect the others. */
  readonly malformed: readonly Malformed[]
  /** The usernames of platform accounts that the tenant declares too. They stay platform accounts. */
  readonly reserved?: readonly string[]
  /** The tenant's usernames that name the engine's built-in administrator, although no `Static` source does. */
  readonly administrators?: readonly string[]
  /** Problems that make the whole result unreliable. */
  readonly causes: readonly Cause[]
  /** The failure of a source, if the release is not at fault. It is also listed in `causes`. */
  readonly failure?: Failure
  /** Whether every source and every entry was resolved. */
  readonly complete: boolean
  /** The `valuesFrom` references, such as `Secret/cozystack-values`. mintonce does not read them. */
  readonly valuesFrom: readonly string[]
}

const MAX_SHOWN_BYTES = 80

/**
 * Returns the accounts that a release declares, merged from all sources. A repeated username is one account, and the
 * platform's claim to it wins.
 */
export async function resolveDeclared(rules: CredentialRules, release: HelmRelease): Promise<Declarations> {
  const { sources, schema } = rules
  const { namespace = '', name, labels = {} } = release.metadata
  const metadata = { namespace, name, labels }
  const values = own(release.spec, 'values') ?? {}
  const answers: readonly Resolved[] = isObject(values)
    ? await Promise.all(sources.map((source) => source.resolve({ values, schema, metadata })))
    : [wrongType('', 'a map', values)]

  const { byUsername, chosenByTenant, fixed } = merge(sources, answers)
  const all = [...byUsername.values()]
  const reserved = all.filter(({ username, owner }) => owner === 'platform' && chosenByTenant.has(username))
  const administrators = [...chosenByTenant].filter(
    (username) => !fixed.has(username) && isAdministrator(username, rules.format),
  )
  const badEntries = answers.flatMap((answer) => (answer.ok ? answer.value.malformed : []))
  const badNames = all.flatMap(({ username }) => malformedName(username))
  for (const { username = '' } of badNames) byUsername.delete(username)

  const failed = answers.filter((answer) => !answer.ok)
  const failure = failed.find((answer) => answer.failure)?.failure
  const causes = failed.map(({ cause }) => cause)
  if (countTenants(all) + badEntries.length > MAX_ACCOUNTS) causes.push(TOO_MANY)
  return {
    accounts: [...byUsername.values()],
    malformed: [...badEntries, ...badNames],
    causes,
    ...(reserved.length > 0 && { reserved: reserved.map(({ username }) => username) }),
    ...(administrators.length > 0 && { administrators }),
    ...(failure && { failure }),
    complete: causes.length + badEntries.length + badNames.length === 0,
    valuesFrom: referencesOf(release),
  }
}

/** Merges the sources' accounts. A username is chosen by the tenant or fixed by the definition, and can be both. */
function merge(sources: CredentialRules['sources'], answers: readonly Resolved[]) {
  const byUsername = new Map<string, Declared>()
  const chosenByTenant = new Set<string>()
  const fixed = new Set<string>()
  for (const [index, answer] of answers.entries()) {
    for (const account of answer.ok ? answer.value.accounts : []) {
      if (byUsername.get(account.username)?.owner !== 'platform') byUsername.set(account.username, account)
      const isChosen = account.owner === 'tenant' && sources[index]?.kind !== 'Static'
      const usernames = isChosen ? chosenByTenant : fixed
      usernames.add(account.username)
    }
  }
  return { byUsername, chosenByTenant, fixed }
}

const TOO_MANY: Cause = {
  reason: 'FieldValueTooMany',
  field: 'spec.values',
  message: `declares more than ${MAX_ACCOUNTS} accounts`,
}

function malformedName(username: string): readonly Malformed[] {
  const problem = usernameProblem(username)
  if (problem === undefined) return []
  const message = `the username ${JSON.stringify(cutBytes(username, MAX_SHOWN_BYTES))} ${problem}`
  return [{ username, cause: { reason: 'FieldValueInvalid', field: 'spec.values', message } }]
}

function referencesOf(release: HelmRelease): readonly string[] {
  return listAt(release.spec, 'valuesFrom').map(
    (reference) => `${textAt(reference, 'kind') ?? '?'}/${textAt(reference, 'name') ?? '?'}`,
  )
}
