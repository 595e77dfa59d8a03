/**
 * Converts the accounts of one HelmRelease: derives each account Secret from the "legacy password", the plaintext that
 * the old chart keeps in its own Secret, so that clients keep their passwords. Both steps of a conversion (`hook.ts`
 * and `job.ts`) run it. `migrated-secret.ts` defines the states of an account Secret.
 */
import { ok, type Result } from '../../src/core/result.ts'
import { decodeData } from '../../src/core/text.ts'
import type { StoredSecret } from '../../src/k8s/objects.ts'
import { legacyNameOf, readLegacySecrets } from '../../src/platform/accounts/legacy.ts'
import { readExistingSecret } from '../../src/platform/sync/existing-secrets.ts'
import { listConvertibleAccounts, type ReleaseToConvert } from './accounts.ts'
import { lastAppliedNotes, legacyPassword, passwordsInValues, secretsOfUser } from './find-plaintext.ts'
import { matches } from './matches.ts'
import { type AccountState, stateOf, storePassword, type WriteTarget } from './migrated-secret.ts'
import type { ConvertServices } from './services.ts'
import { quoteAll, quoteName, type Skip, skip, skipUser } from './skip-causes.ts'

interface ConvertedAccount {
  readonly username: string
  readonly secret: string
  /** The account Secret was created, was a seed that got the legacy password, or was left alone. */
  readonly result: 'converted' | 'replaced' | 'unchanged'
}

export interface Converted {
  readonly accounts: readonly ConvertedAccount[]
  readonly skips: readonly Skip[]
  /** Warnings that do not prevent conversion. They contain names, never values. */
  readonly notes: readonly string[]
}

/**
 * The result for one release, filled in account by account. `checked` holds passwords, and is kept apart from the
 * report so that it is not printed by mistake.
 */
interface Conversion {
  readonly report: { readonly accounts: ConvertedAccount[]; readonly skips: Skip[]; readonly notes: string[] }
  /**
   * By username, the legacy password (base64, or empty) that the account Secret was made from or compared
   * with. Excludes accounts that were minted since.
   */
  readonly checked: Map<string, string>
}

export const countAccounts = ({ accounts }: Converted, ...results: ConvertedAccount['result'][]): number =>
  accounts.filter(({ result }) => results.includes(result)).length

/**
 * Converts the legacy password of each tenant account that has no account Secret, or only a seed. Accounts
 * converted earlier are compared with their current legacy password. The legacy Secret and the values stay
 * unchanged. After a failure, the next run continues from what was written.
 */
export async function convertRelease(
  services: ConvertServices,
  target: WriteTarget,
): Promise<Result<Conversion>> {
  const { accounts, skips, notes: doubts = [] } = await listConvertibleAccounts(target)
  const found: AccountState[] = []
  for (const account of accounts) {
    const existing = await readExistingSecret(services, target, account, {})
    if (!existing.ok) return existing
    found.push({ account, state: stateOf(existing.value, account) })
  }
  const hasMigrated = found.some(({ state }) => state.is === 'issued' && state.migrated !== undefined)
  const legacy =
    found.some(needsPassword) || hasMigrated ? await readLegacySecrets(services.kube, target) : ok([])
  if (!legacy.ok) return legacy
  const states = found.map((each) => skipIfAmbiguous(target, legacy.value, each))
  const { skipped = [], issued = [] } = Object.groupBy(states, ({ state }) => state.is)
  const todo = states.filter(needsPassword)

  const notes = [...doubts, ...lastAppliedNotes(target, todo.length > 0 ? legacy.value : [])]
  const conversion: Conversion = { report: { accounts: [], skips: [...skips], notes }, checked: new Map() }
  for (const each of [...skipped, ...issued]) await reportUnwritten(target, legacy.value, each, conversion)
  const written = await convertAccounts(services, target, legacy.value, todo, conversion)
  if (!written.ok) return written
  return target.dryRun ? ok(conversion) : followChanges(services, target, written.value, conversion)
}

const needsPassword = ({ state }: AccountState): boolean => state.is === 'absent' || state.is === 'seed'

function skipIfAmbiguous(
  target: ReleaseToConvert,
  legacy: readonly StoredSecret[],
  found: AccountState,
): AccountState {
  const { username } = found.account
  const names = secretsOfUser(target, legacy, username).map(({ metadata }) => metadata.name)
  if (names.length <= 1) return found
  return {
    ...found,
    state: { is: 'skipped', skip: skipUser('PasswordAmbiguous', username, quoteAll(names)) },
  }
}

/**
 * Stores the legacy password of each account in `todo`, and reports the results. Returns the accounts whose Secret it
 * wrote.
 */
async function convertAccounts(
  services: ConvertServices,
  target: WriteTarget,
  legacy: readonly StoredSecret[],
  todo: readonly AccountState[],
  conversion: Conversion,
): Promise<Result<readonly AccountState[]>> {
  const { report, checked } = conversion
  const written: AccountState[] = []
  const missing: string[] = []
  for (const { account, state } of todo) {
    const { username, secretName: secret } = account
    const encoded = legacyPassword(target, legacy, username)
    // A seeded account without a legacy password never had one, so there is nothing to convert.
    if (encoded === '' && state.is === 'seed' && inValues(target, username) === undefined) {
      report.accounts.push({ username, secret, result: 'unchanged' })
      checked.set(username, '')
      continue
    }
    if (secretsOfUser(target, legacy, username).length === 0) {
      missing.push(quoteName(username))
      continue
    }
    const stored = await storePassword(services, target, { account, state }, encoded)
    if (!stored.ok) return stored
    if (stored.value.is !== 'written') {
      await reportUnwritten(target, legacy, { account, state: stored.value }, conversion)
      continue
    }
    written.push({ account, state: stored.value })
    report.accounts.push({ username, secret, result: state.is === 'seed' ? 'replaced' : 'converted' })
    checked.set(username, encoded)
    if (/[\r\n]$/.test(decodeData(encoded) ?? '')) report.notes.push(lineBreakNote(username))
  }
  if (missing.length > 0) {
    const about = `Secret ${quoteName(legacyNameOf(target))}`
    report.skips.push(skip('CredentialsMissing', about, `users ${missing.join(', ')}`))
  }
  return ok(written)
}

const lineBreakNote = (username: string): string =>
  `the password of user ${quoteName(username)} ends in a line break, which was kept as part of it: check that this is intended`

const inValues = ({ rules, release }: ReleaseToConvert, username: string) =>
  passwordsInValues(rules, release).find((each) => each.username === username)

/**
 * Adds an account whose Secret was not written to the report, as skipped or unchanged. An account that was converted
 * earlier is skipped if it no longer matches its legacy password. A minted one need not match.
 */
async function reportUnwritten(
  target: ReleaseToConvert,
  legacy: readonly StoredSecret[],
  { account: { username, secretName: secret }, state }: AccountState,
  { report, checked }: Conversion,
): Promise<void> {
  if (state.is === 'skipped') report.skips.push(state.skip)
  if (state.is !== 'issued') return
  if (state.migrated !== undefined) {
    const encoded = legacyPassword(target, legacy, username)
    const password = encoded === '' ? (inValues(target, username)?.password ?? '') : decodeData(encoded)
    const isUnchanged =
      password === '' ||
      (password !== undefined && (await matches(target.rules.format, state.migrated, { username, password })))
    if (!isUnchanged) {
      report.skips.push(skipUser('PasswordChanged', username, encoded === '' ? IN_VALUES : IN_SECRET))
      return
    }
    checked.set(username, encoded)
  }
  report.accounts.push({ username, secret, result: 'unchanged' })
}

const IN_SECRET = 'the legacy Secret has a different one'
const IN_VALUES = 'the legacy Secret has none, and the values have a different one, which cannot be converted'

const MAX_ROUNDS = 5

/**
 * Reads the legacy Secret again, and converts any password that changed in the meantime. If a password has
 * disappeared, the stored value stays.
 */
async function followChanges(
  services: ConvertServices,
  target: WriteTarget,
  written: readonly AccountState[],
  conversion: Conversion,
  round = 1,
): Promise<Result<Conversion>> {
  if (written.length === 0) return ok(conversion)
  const { report, checked } = conversion
  const legacy = await readLegacySecrets(services.kube, target)
  if (!legacy.ok) return legacy
  const rewritten: AccountState[] = []
  for (const { account, state } of written) {
    const encoded = legacyPassword(target, legacy.value, account.username)
    if (encoded === '' || encoded === checked.get(account.username)) continue
    if (round === MAX_ROUNDS) {
      report.skips.push(skipUser('PasswordChanging', account.username))
      continue
    }
    const stored = await storePassword(services, target, { account, state }, encoded)
    if (!stored.ok) return stored
    if (stored.value.is === 'skipped') report.skips.push(stored.value.skip)
    if (stored.value.is !== 'written') continue
    checked.set(account.username, encoded)
    rewritten.push({ account, state: stored.value })
  }
  return followChanges(services, target, rewritten, conversion, round + 1)
}
