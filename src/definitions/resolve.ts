import type { Cause, Failure } from '../core/failure.ts'
import { isObject, own, textAt } from '../core/json.ts'
import { cutBytes } from '../core/text.ts'
import type { HelmRelease } from '../k8s/objects.ts'
import {
  type CredentialRules,
  countTenants,
  type Declared,
  MAX_ACCOUNTS,
  type SourceAnswer,
  usernameProblem,
} from './rules.ts'
import { misshapen } from './values.ts'

/** The accounts that a release declares. Name collisions are not checked yet. */
export interface Declarations {
  readonly accounts: readonly Declared[]
  /** Invalid entries. They do not affect the others. */
  readonly malformed: SourceAnswer['malformed']
  /** Platform usernames that the tenant declares too. They stay platform accounts. */
  readonly reserved?: readonly string[]
  /** Problems that make the whole result unreliable. */
  readonly causes: readonly Cause[]
  /** Set when a source failed through no fault of the release. It is also listed in `causes`. */
  readonly failure?: Failure
  /** Every source and every entry was resolved. */
  readonly complete: boolean
  /** The `valuesFrom` references, which we do not read, such as `Secret/cozystack-values`. */
  readonly valuesFrom: readonly string[]
}

const MAX_SHOWN_BYTES = 80

/** Merges all sources. A repeated username is one account, and the platform's claim to it wins. */
export async function resolveDeclared(rules: CredentialRules, release: HelmRelease): Promise<Declarations> {
  const answers = await answersOf(rules, release)
  const found = answers.flatMap((answer) => (answer.ok ? [answer.value] : []))
  const failed = answers.flatMap((answer) => (answer.ok ? [] : [answer.cause]))

  const accounts = unite(found.flatMap((answer) => answer.accounts))
  const entries = found.flatMap((answer) => answer.malformed)
  const misnamed = accounts.flatMap(({ username }) => malformedName(username))
  const causes = countTenants(accounts) + entries.length > MAX_ACCOUNTS ? [...failed, TOO_MANY] : failed
  const wrong = new Set(misnamed.map(({ username }) => username))
  return {
    accounts: accounts.filter(({ username }) => !wrong.has(username)),
    malformed: [...entries, ...misnamed],
    causes,
    ...reservedOf(rules, answers, accounts),
    ...failureOf(answers),
    complete: causes.length === 0 && entries.length === 0 && misnamed.length === 0,
    valuesFrom: referencesOf(release),
  }
}

type Answers = Awaited<ReturnType<typeof answersOf>>

/** Static sources are left out: a tenant cannot rename those accounts. */
function reservedOf(
  { sources }: CredentialRules,
  answers: Answers,
  united: readonly Declared[],
): Pick<Declarations, 'reserved'> {
  const written = new Set(
    answers
      .flatMap((answer, index) =>
        answer.ok && sources[index]?.kind !== 'Static' ? answer.value.accounts : [],
      )
      .flatMap(({ username, owner }) => (owner === 'tenant' ? username : [])),
  )
  const reserved = united.flatMap(({ username, owner }) =>
    owner === 'platform' && written.has(username) ? username : [],
  )
  return reserved.length === 0 ? {} : { reserved }
}

function failureOf(answers: Answers): Pick<Declarations, 'failure'> {
  const failure = answers
    .flatMap((answer) => (answer.ok ? [] : [answer.failure]))
    .find((each) => each !== undefined)
  return failure === undefined ? {} : { failure }
}

async function answersOf(
  { sources, schema }: CredentialRules,
  { metadata: { namespace = '', name, labels = {} }, spec }: HelmRelease,
): Promise<readonly Awaited<ReturnType<CredentialRules['sources'][number]['resolve']>>[]> {
  const values = own(spec, 'values') ?? {}
  if (!isObject(values)) return [misshapen('', 'a map', values)]
  const input = { values, schema, metadata: { namespace, name, labels } }
  return Promise.all(sources.map((source) => source.resolve(input)))
}

const TOO_MANY: Cause = {
  reason: 'FieldValueTooMany',
  field: 'spec.values',
  message: `declares more than ${MAX_ACCOUNTS} accounts`,
}

function unite(accounts: readonly Declared[]): readonly Declared[] {
  const byUsername = new Map<string, Declared>()
  for (const account of accounts) {
    if (byUsername.get(account.username)?.owner !== 'platform') byUsername.set(account.username, account)
  }
  return [...byUsername.values()]
}

function malformedName(username: string): Declarations['malformed'] {
  const problem = usernameProblem(username)
  if (problem === undefined) return []
  const message = `the username ${JSON.stringify(cutBytes(username, MAX_SHOWN_BYTES))} ${problem}`
  return [{ username, cause: { reason: 'FieldValueInvalid', field: 'spec.values', message } }]
}

function referencesOf(release: HelmRelease): readonly string[] {
  const references = own(release.spec, 'valuesFrom')
  if (!Array.isArray(references)) return []
  return references.map(
    (reference) => `${textAt(reference, 'kind') ?? '?'}/${textAt(reference, 'name') ?? '?'}`,
  )
}
