import type { Deps } from '../core/deps.ts'
import { ok, type Result } from '../core/result.ts'
import { fromBase64, fromUtf8 } from '../core/text.ts'
import type { NamedAccount } from '../credentials/release-accounts.ts'
import type { CredentialRules } from '../definitions/rules.ts'
import { deriveStored } from '../formats/derive.ts'
import type { StoredSecret } from '../k8s/objects.ts'
import { type CauseName, type Skip, skip } from './causes.ts'
import { encodedIn, isInValues, otherPasswordIn, readLegacySecret } from './legacy-secret.ts'
import { type MigratedSecret, type SecretState, writeMigrated } from './migrated-secret.ts'
import type { Note } from './notes.ts'
import type { ConvertedAccount, Convertible, ConvertOptions, ConvertServices } from './releases.ts'

export interface Found {
  readonly account: NamedAccount
  readonly state: SecretState
}

/** The result for one account, or for several that are skipped for the same cause. */
export interface Outcome {
  readonly converted?: ConvertedAccount
  readonly skips?: readonly Skip[]
  readonly note?: Note
  /** An entry of `Conversion.checked`. */
  readonly checked?: readonly [string, string]
}

interface Carried {
  readonly account: NamedAccount
  readonly encoded: string
  readonly written: MigratedSecret
}

/** Limits the retries for a password that keeps changing. */
const MAX_ROUNDS = 5

const OTHER_IN = {
  Secret: 'the legacy Secret has a different one',
  values: 'the legacy Secret has none, and the values have a different one, which cannot be converted',
} as const

const aboutUser = ({ username }: NamedAccount): string => `user ${JSON.stringify(username)}`

const accountOf = (
  { username, secretName }: NamedAccount,
  result: ConvertedAccount['result'],
): ConvertedAccount => ({ username, secret: secretName, result })

/**
 * Checks that an account converted earlier still matches its legacy password. An account that was minted
 * since is not compared.
 */
export async function settledOutcome(
  of: Convertible,
  legacy: StoredSecret | undefined,
  { account, state }: Found,
): Promise<Outcome> {
  if (state.is !== 'settled') return {}
  const converted = accountOf(account, 'unchanged')
  if (state.migrated === undefined) return { converted }
  const { username } = account
  const other = await otherPasswordIn(of, legacy, { username, stored: state.migrated })
  return other === undefined
    ? { converted, checked: [username, encodedIn(of, legacy, username)] }
    : { skips: [skip('PasswordChanged', aboutUser(account), OTHER_IN[other])] }
}

/** Stores the legacy passwords of accounts that have no account Secret, or only a seed. */
export async function convertPasswords(
  services: ConvertServices,
  of: Convertible,
  { todo, legacy }: { readonly todo: readonly Found[]; readonly legacy: StoredSecret | undefined },
  options: ConvertOptions,
): Promise<Result<readonly Outcome[]>> {
  if (legacy === undefined) return ok(withoutLegacySecret(of, todo))
  const carried: Carried[] = []
  const outcomes: Outcome[] = []
  for (const each of todo) {
    const one = await carryOne(services, of, { ...each, legacy }, options)
    if (!one.ok) return one
    const { carried: written, ...outcome } = one.value
    outcomes.push(outcome)
    if (written !== undefined) carried.push(written)
  }
  const settled = options.dryRun ? ok({ carried, skips: [] }) : await settle(services, of, carried, options)
  if (!settled.ok) return settled
  const checked = settled.value.carried.map(
    ({ account, encoded }): Outcome => ({ checked: [account.username, encoded] }),
  )
  return ok([...outcomes, ...checked, { skips: settled.value.skips }])
}

/** A seeded account without a legacy password never had one, so there is nothing to convert. */
const neverHadPassword = (of: Convertible, { account, state }: Found): boolean =>
  state.is === 'unissued' && !isInValues(of, account.username)

const leftSeed = (account: NamedAccount): Outcome => ({
  converted: accountOf(account, 'unchanged'),
  checked: [account.username, ''],
})

function withoutLegacySecret(of: Convertible, todo: readonly Found[]): readonly Outcome[] {
  const seeds = todo.filter((each) => neverHadPassword(of, each)).map(({ account }) => leftSeed(account))
  const missing = todo.filter((each) => !neverHadPassword(of, each))
  if (missing.length === 0) return seeds
  const usernames = missing.map(({ account }) => JSON.stringify(account.username)).join(', ')
  const about = `Secret ${JSON.stringify(of.rules.legacy.secretName(of.release.metadata.name))}`
  return [...seeds, { skips: [skip('CredentialsMissing', about, `users ${usernames}`)] }]
}

async function carryOne(
  services: ConvertServices,
  of: Convertible,
  { account, state, legacy }: Found & { readonly legacy: StoredSecret },
  options: ConvertOptions,
): Promise<Result<Outcome & { readonly carried?: Carried }>> {
  const { username } = account
  const encoded = encodedIn(of, legacy, username)
  if (encoded === '' && neverHadPassword(of, { account, state })) return ok(leftSeed(account))
  const kept = await keepPassword(of.rules, username, encoded, services.deps)
  if (kept.is === 'left') return ok({ skips: [skip(kept.cause, aboutUser(account), kept.why)] })
  const written = await writeMigrated(services, of, { account, state, stored: kept.stored }, options)
  if (!written.ok) return written
  if (written.value.is === 'held') return ok({ skips: [written.value.skip] })
  if (written.value.is === 'settled') {
    return ok(await settledOutcome(of, legacy, { account, state: written.value }))
  }
  return ok({
    carried: { account, encoded, written: written.value },
    converted: accountOf(account, state.is === 'unissued' ? 'replaced' : 'converted'),
    ...(kept.endsInNewline ? { note: { is: 'EndsInNewline', username } } : {}),
  })
}

interface Settled {
  readonly carried: readonly Carried[]
  readonly skips: readonly Skip[]
}

/**
 * Reads the legacy Secret again, and converts any password that changed in the meantime. If a password has
 * disappeared, the stored value stays.
 */
async function settle(
  services: ConvertServices,
  of: Convertible,
  carried: readonly Carried[],
  options: ConvertOptions,
  roundsLeft = MAX_ROUNDS,
): Promise<Result<Settled>> {
  if (carried.length === 0) return ok({ carried, skips: [] })
  const now = await readLegacySecret(services, of, options)
  if (!now.ok) return now
  const newOf = ({ account }: Carried) => encodedIn(of, now.value, account.username)
  const isChanged = (each: Carried) => newOf(each) !== '' && newOf(each) !== each.encoded
  const changed = carried.filter(isChanged)
  if (changed.length === 0) return ok({ carried, skips: [] })
  if (roundsLeft <= 1) {
    return ok({ carried, skips: changed.map(({ account }) => skip('PasswordChanging', aboutUser(account))) })
  }
  const again: Carried[] = []
  const left: Carried[] = carried.filter((each) => !isChanged(each))
  const skips: Skip[] = []
  for (const each of changed) {
    const rewritten = await carryAgain(services, of, { ...each, encoded: newOf(each) }, options)
    if (!rewritten.ok) return rewritten
    if ('written' in rewritten.value) again.push(rewritten.value)
    else {
      left.push(each)
      skips.push(...rewritten.value.skips)
    }
  }
  const rest = await settle(services, of, again, options, roundsLeft - 1)
  return rest.ok
    ? ok({ carried: [...left, ...rest.value.carried], skips: [...skips, ...rest.value.skips] })
    : rest
}

/** Reports no skip if another writer, such as a mint, has changed the account Secret. */
async function carryAgain(
  services: ConvertServices,
  of: Convertible,
  each: Carried,
  options: ConvertOptions,
): Promise<Result<Carried | { readonly skips: readonly Skip[] }>> {
  const { account, encoded, written: state } = each
  const kept = await keepPassword(of.rules, account.username, encoded, services.deps)
  if (kept.is === 'left') return ok({ skips: [skip(kept.cause, aboutUser(account), kept.why)] })
  const written = await writeMigrated(services, of, { account, state, stored: kept.stored }, options)
  if (!written.ok) return written
  return ok(written.value.is === 'written' ? { ...each, written: written.value } : { skips: [] })
}

export type Kept =
  | {
      readonly is: 'stored'
      readonly stored: string
      /** The trailing line break may be unintended. */
      readonly endsInNewline: boolean
    }
  | { readonly is: 'left'; readonly cause: CauseName; readonly why?: string }

/**
 * Derives the stored value from a legacy password (`encoded` is its base64), without trimming it. Skips a
 * password that the engine would read differently: one that is not UTF-8, contains a NUL, does not fit the
 * format, or looks like a stored value.
 */
export async function keepPassword(
  { format, valuesPath }: Pick<CredentialRules, 'format' | 'valuesPath'>,
  username: string,
  encoded: string,
  deps: Pick<Deps, 'randomBytes'>,
): Promise<Kept> {
  const bytes = fromBase64(encoded)
  if (bytes?.length === 0) return { is: 'left', cause: 'PasswordMissing' }
  const password = bytes === undefined ? undefined : fromUtf8(bytes)
  if (password === undefined) return { is: 'left', cause: 'PasswordUnreadable' }
  if (password.includes('\0')) return unconvertible('it holds a NUL byte')
  if (format.takenForStored?.test(password)) return { is: 'left', cause: 'PasswordLooksStored' }
  try {
    const stored = await deriveStored(format, { username, password }, deps, { valuesPath, isChosen: true })
    if (stored.ok) return { is: 'stored', stored: stored.value, endsInNewline: /[\r\n]$/.test(password) }
    return unconvertible(`${format.name} does not accept its characters or its length`)
  } catch (error) {
    // The format cannot encode this password. Its message never quotes it.
    if (error instanceof TypeError) return unconvertible(error.message)
    throw error
  }
}

const unconvertible = (why: string): Kept => ({ is: 'left', cause: 'PasswordUnconvertible', why })
