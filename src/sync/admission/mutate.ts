import { isObject, isSameJson, own } from '../../core/json.ts'
import { applicationOf } from '../../credentials/application.ts'
import { type NamedAccount, nameAccounts } from '../../credentials/release-accounts.ts'
import { resolveDeclared } from '../../definitions/resolve.ts'
import type { CallOptions } from '../../k8s/kube.ts'
import { type ReadSecrets, readHolders } from '../holders.ts'
import { referencesTo, strangersAmong, valuesFromOf, wired } from '../values-from.ts'
import { READING } from './create.ts'
import { inlinePasswords } from './inline-passwords.ts'
import { readAhead } from './read-ahead.ts'
import { type AdmissionServices, changesValues, definitionWarning, type Served, servedBy } from './served.ts'
import { ALLOWED, allowed, type PatchOperation, type Review, refused, type Verdict } from './verdict.ts'

/**
 * The mutating webhook. Drops passwords from a HelmRelease's values, and adds its account Secrets to
 * `valuesFrom`. Writes nothing itself.
 */
export async function mutate(
  services: AdmissionServices,
  review: Review,
  options: CallOptions,
): Promise<Verdict> {
  if (review.operation === 'DELETE') return ALLOWED
  if (changesWiring(review)) return mutateBy(services, review, { ...options, isFresh: true })
  // Cached rules are enough to confirm that no patch is needed. A patch requires fresh ones.
  const verdict = await mutateBy(services, review, { ...options, isFresh: false })
  const isRight = verdict.is !== 'allowed' || verdict.patch.length === 0
  return isRight ? verdict : mutateBy(services, review, { ...options, isFresh: true })
}

async function mutateBy(
  services: AdmissionServices,
  review: Review,
  { isFresh, ...options }: CallOptions & { readonly isFresh: boolean },
): Promise<Verdict> {
  const [served, ahead] = await Promise.all([
    servedBy(services, review.object, { ...options, isFresh }),
    readAhead(services, review, ({ valuesPath }) => isFresh && valuesPath !== undefined, options),
  ])
  if (!served.ok) {
    return changesValues(review)
      ? refused({ is: 'failed', what: READING, failure: served.failure })
      : allowed({ warnings: [definitionWarning(served.failure)] })
  }
  if (served.value === undefined) return ALLOWED
  const [passwords, wiring] = await Promise.all([
    inlinePasswords(services, review, served.value, options),
    wiringOf(services, review, served.value, { ...options, known: ahead }),
  ])
  return allowed({
    patch: [...passwords.patch, ...wiring.paths],
    warnings: [...passwords.warnings, ...wiring.warnings],
  })
}

/** Whether a write changes the values, `valuesFrom` or the application labels. */
const changesWiring = (review: Review): boolean =>
  changesValues(review) ||
  !isSameJson(own(review.object?.spec, 'valuesFrom'), own(review.oldObject?.spec, 'valuesFrom')) ||
  !isSameJson(
    review.object && applicationOf(review.object),
    review.oldObject && applicationOf(review.oldObject),
  )

interface Wiring {
  readonly paths: readonly PatchOperation[]
  readonly warnings: readonly string[]
}

type ReadOptions = CallOptions & { readonly known: ReadSecrets }

const UNCHANGED: Wiring = { paths: [], warnings: [] }

async function wiringOf(
  services: AdmissionServices,
  review: Review,
  served: Served,
  options: ReadOptions,
): Promise<Wiring> {
  const { release, rules } = served
  const current = valuesFromOf(release)
  if (rules.valuesPath === undefined || current === undefined || !isObject(release.spec)) return UNCHANGED
  const { name } = release.metadata
  if (name === '') return { paths: [], warnings: [UNNAMED] }
  const declared = await resolveDeclared(rules, release)
  // The accounts are unknown. Validation refuses the write, unless the problem already existed.
  if (declared.causes.length > 0) return UNCHANGED
  const { accounts } = nameAccounts(declared, name)
  const value = wired(current, await referencesTo(accounts, rules.valuesPath), name)
  const op = own(release.spec, 'valuesFrom') === undefined ? 'add' : 'replace'
  const missing = changesWiring(review) ? missingOf(services, review, served, { accounts, options }) : []
  return {
    paths: value === current ? [] : [{ op, path: '/spec/valuesFrom', value }],
    warnings: [...strangersAmong(current, value, rules.valuesPath), ...(await missing)],
  }
}

/** Warns of existing accounts without a Secret. New accounts get theirs during validation. */
async function missingOf(
  services: AdmissionServices,
  { oldObject }: Review,
  { release, rules }: Served,
  { accounts, options }: { readonly accounts: readonly NamedAccount[]; readonly options: ReadOptions },
): Promise<readonly string[]> {
  if (oldObject === undefined) return []
  const before = nameAccounts(await resolveDeclared(rules, oldObject), release.metadata.name)
  const known = new Set(before.accounts.map(({ username }) => username))
  const old = accounts.filter(({ username }) => known.has(username))
  const held = await readHolders(services, { release }, old, options)
  return [...held].flatMap(([{ username, secretName }, holder]) =>
    holder.ok && holder.value.is === 'absent'
      ? [
          `user ${JSON.stringify(username)} has no Secret ${JSON.stringify(secretName)}, and Flux waits for it: mint its password, or convert the one it has`,
        ]
      : [],
  )
}

const UNNAMED =
  'spec.valuesFrom does not name the account Secrets, because the name has not been generated yet: update the object once it exists'
