/**
 * Classifies an account Secret for a conversion, and stores in it the value derived from a legacy password, the
 * plaintext that the old chart kept. Such a Secret gets the origin `Migrated`. A minted password is never overwritten.
 */
import type { Deps } from '../../src/core/deps.ts'
import type { Failure } from '../../src/core/failure.ts'
import { fail, ok, type Result } from '../../src/core/result.ts'
import { decodeData, toTimestamp } from '../../src/core/text.ts'
import { toCredentialName } from '../../src/credentials/naming.ts'
import type { ExistingSecret } from '../../src/credentials/secret/account-secret.ts'
import { type AccountRecord, addEntry, type HistoryEntry } from '../../src/credentials/secret/record.ts'
import type { CredentialRules } from '../../src/definitions/rules.ts'
import { deriveStored } from '../../src/formats/derive.ts'
import type { StoredSecret } from '../../src/k8s/objects.ts'
import type { NamedAccount } from '../../src/platform/accounts/release-accounts.ts'
import {
  changedSecret,
  holdsValue,
  newSecret,
  readStoredValue,
} from '../../src/platform/accounts/release-secret.ts'
import { accountSecretOf, isRace } from '../../src/platform/sync/carry-out.ts'
import { readExistingSecret } from '../../src/platform/sync/existing-secrets.ts'
import type { ReleaseToConvert } from './accounts.ts'
import type { ConvertServices } from './services.ts'
import { type CauseName, quoteName, type Skip, skip, skipUser } from './skip-causes.ts'

interface Replaceable {
  readonly secret: StoredSecret
  /** The history before this run. */
  readonly history: readonly HistoryEntry[]
}

/** The state of an account's Secret. */
export type SecretState =
  | { readonly is: 'absent' }
  /** Never minted: nobody knows its password. */
  | ({ readonly is: 'seed' } & Replaceable)
  /** Just written by this run. */
  | ({ readonly is: 'written'; readonly stored: string } & Replaceable)
  /** Left alone. `migrated` is the stored value, if it came from a conversion. */
  | { readonly is: 'issued'; readonly migrated: string | undefined }
  | { readonly is: 'skipped'; readonly skip: Skip }

export interface AccountState {
  readonly account: NamedAccount
  readonly state: SecretState
}

export interface WriteTarget extends ReleaseToConvert {
  /** The username to record in the history. */
  readonly by: string
  readonly dryRun: boolean
}

export function stateOf(existing: ExistingSecret, account: NamedAccount): SecretState {
  if (existing.is === 'absent') return { is: 'absent' }
  const { secret } = existing
  if (existing.is === 'foreign') return skipped('SecretForeign', account, existing.why)
  if (secret.metadata.deletionTimestamp !== undefined) return skipped('SecretTerminating', account)
  if (existing.is === 'leftover') return skipped('SecretLeftover', account)
  const { origin, history } = existing.record
  // A sync refills an emptied Secret with a seed, also after a conversion. The legacy password is then needed again.
  const wasNeverIssued = history.every(({ operation }) => operation === 'Create' || operation === 'Migrate')
  if (origin === 'NotIssued' && wasNeverIssued) {
    return secret.immutable === true ? skipped('SecretImmutable', account) : { is: 'seed', secret, history }
  }
  const isMigrated = origin === 'Migrated' && history[0]?.operation === 'Migrate'
  // An unreadable value becomes the empty string, which matches no password.
  return { is: 'issued', migrated: isMigrated ? (readStoredValue(secret) ?? '') : undefined }
}

const skipped = (cause: CauseName, { secretName, username }: NamedAccount, why?: string): SecretState => ({
  is: 'skipped',
  skip: skip(cause, `Secret ${quoteName(secretName)} for user ${quoteName(username)}`, why),
})

/** Stores a legacy password, given in base64, in the account Secret. Returns the Secret's new state. */
export async function storePassword(
  services: ConvertServices,
  target: WriteTarget,
  found: AccountState,
  encoded: string,
): Promise<Result<SecretState>> {
  const stored = await deriveFromLegacy(target.rules, found.account.username, encoded, services.deps)
  return typeof stored === 'string'
    ? write(services, target, found, stored)
    : ok({ is: 'skipped', skip: stored })
}

/**
 * Derives the stored value without trimming the password. Skips a password that the engine would read
 * differently: one that is not UTF-8, contains a NUL, does not fit the format, or looks like a stored value.
 */
export async function deriveFromLegacy(
  { format, valuesPath }: Pick<CredentialRules, 'format' | 'valuesPath'>,
  username: string,
  encoded: string,
  deps: Pick<Deps, 'randomBytes'>,
): Promise<string | Skip> {
  const unconvertible = (why: string) => skipUser('PasswordUnconvertible', username, why)
  const password = decodeData(encoded)
  if (password === '') return skipUser('PasswordMissing', username)
  if (password === undefined) return skipUser('PasswordUnreadable', username)
  if (password.includes('\0')) return unconvertible('it holds a NUL byte')
  if (format.takenForStored?.test(password)) return skipUser('PasswordLooksStored', username)
  try {
    const stored = await deriveStored(format, { username, password }, deps, { valuesPath, isChosen: true })
    if (stored.ok) return stored.value
    return unconvertible(`${format.name} does not accept its characters or its length`)
  } catch (error) {
    // The format cannot encode this password. Its message never quotes it.
    if (error instanceof TypeError) return unconvertible(error.message)
    throw error
  }
}

const MAX_RACES = 5

/**
 * Writes the stored value to the account Secret, with a precondition. After a lost race it reads again, and a
 * concurrently minted password takes precedence. A rejection that affects only this account becomes a skip; any other
 * failure is propagated.
 */
async function write(
  services: ConvertServices,
  target: WriteTarget,
  { account, state }: AccountState,
  stored: string,
  attempt = 1,
): Promise<Result<SecretState>> {
  if (state.is === 'issued' || state.is === 'skipped') return ok(state)
  const { kube } = services
  const { by, dryRun } = target
  const history = state.is === 'absent' ? [] : state.history
  const entry: HistoryEntry = { operation: 'Migrate', at: toTimestamp(kube.serverNow()), by }
  const record: AccountRecord = { origin: 'Migrated', history: addEntry(history, entry) }
  const wanted = accountSecretOf(target, account)
  const written =
    state.is === 'absent'
      ? await kube.createSecret(newSecret(wanted, stored, record), { dryRun })
      : await kube.updateSecret(changedSecret(wanted, state.secret, stored, record), { dryRun })
  if (written.ok) {
    if (holdsValue(written.value, stored))
      return ok({ is: 'written', secret: written.value, stored, history })
    // An admission plugin that alters this value would alter them all, so this is fatal.
    const name = toCredentialName(account.name)
    return fail({ reason: 'value_altered', name, secret: account.secretName, dryRun })
  }
  if (!isRace(written.failure) || attempt === MAX_RACES) {
    const why = describeRejection(written.failure)
    return why === undefined ? written : ok(skipped('WriteRefused', account, why))
  }
  const read = await readExistingSecret(services, target, account, {})
  if (!read.ok) return read
  const existing = read.value
  // We may overwrite our own write, as long as the Secret still has that value.
  const isAsWritten =
    state.is === 'written' && existing.is === 'ours' && holdsValue(existing.secret, state.stored)
  const current = isAsWritten ? { ...state, secret: existing.secret } : stateOf(existing, account)
  return write(services, target, { account, state: current }, stored, attempt + 1)
}

/** Describes a failed write that affects only this account. Returns undefined for any other failure. */
function describeRejection(failure: Failure): string | undefined {
  switch (failure.reason) {
    case 'kube_quota_exceeded':
      return `resource quota ${quoteName(failure.quota)} has no room`
    case 'kube_namespace_terminating':
      return `namespace ${quoteName(failure.namespace)} is being terminated`
    case 'kube_forbidden':
      return 'forbidden by RBAC or an admission policy'
    case 'kube_invalid':
      return 'a policy or the API server rejects it as invalid'
    default:
      return isRace(failure) || failure.reason === 'kube_immutable'
        ? 'another writer keeps changing it'
        : undefined
  }
}
