import type { Failure } from '../core/failure.ts'
import { fail, ok, type Result } from '../core/result.ts'
import { toTimestamp } from '../core/text.ts'
import {
  changedSecret,
  type Holder,
  holdsValue,
  newSecret,
  storedValueIn,
} from '../credentials/account-secret.ts'
import { credentialNameOf } from '../credentials/naming.ts'
import { type AccountRecord, addEntry, type HistoryEntry } from '../credentials/record.ts'
import type { NamedAccount } from '../credentials/release-accounts.ts'
import type { StoredSecret } from '../k8s/objects.ts'
import { accountSecretOf } from '../sync/carry-out.ts'
import { readHolder } from '../sync/holders.ts'
import { type Skip, skip } from './causes.ts'
import type { Convertible, ConvertOptions, ConvertServices } from './releases.ts'

/** The state of an account's Secret. */
export type SecretState =
  | { readonly is: 'absent' }
  /** A seed that was never minted: nobody knows its password. */
  | { readonly is: 'unissued'; readonly secret: StoredSecret; readonly history: readonly HistoryEntry[] }
  /** Just written by this run. */
  | MigratedSecret
  /** Already issued, and left alone. `migrated` is the stored value, if it came from a conversion. */
  | { readonly is: 'settled'; readonly migrated: string | undefined }
  | { readonly is: 'held'; readonly skip: Skip }

export interface MigratedSecret {
  readonly is: 'written'
  readonly secret: StoredSecret
  readonly stored: string
  /** The history before this write. */
  readonly history: readonly HistoryEntry[]
}

type Written = MigratedSecret | Extract<SecretState, { is: 'settled' | 'held' }>

/** Limits the retries after a race, for example with a mint. */
const MAX_TRIES = 5

export async function readSecretState(
  services: ConvertServices,
  of: Convertible,
  account: NamedAccount,
  { signal }: Pick<ConvertOptions, 'signal'>,
): Promise<Result<SecretState>> {
  const holder = await readHolder(services, of, account, signal === undefined ? {} : { signal })
  return holder.ok ? ok(stateOf(holder.value, account)) : holder
}

function stateOf(holder: Holder, { username }: NamedAccount): SecretState {
  if (holder.is === 'absent') return { is: 'absent' }
  const { secret } = holder
  const held = (cause: Skip['cause'], why?: string): SecretState => ({
    is: 'held',
    skip: skip(
      cause,
      `Secret ${JSON.stringify(secret.metadata.name)} for user ${JSON.stringify(username)}`,
      why,
    ),
  })
  if (holder.is === 'foreign') return held('SecretForeign', holder.why)
  if (secret.metadata.deletionTimestamp !== undefined) return held('SecretTerminating')
  if (holder.is === 'leftover') return held('SecretLeftover')
  const { origin, history } = holder.record
  const isIssued = origin !== 'NotIssued' || history.some(({ operation }) => operation !== 'Create')
  if (isIssued) return { is: 'settled', migrated: migratedIn(secret, holder.record) }
  return secret.immutable === true ? held('SecretImmutable') : { is: 'unissued', secret, history }
}

/** An unreadable value becomes the empty string, which matches no password. */
const migratedIn = (secret: StoredSecret, { origin, history }: AccountRecord): string | undefined =>
  origin === 'Migrated' && history[0]?.operation === 'Migrate' ? (storedValueIn(secret) ?? '') : undefined

interface Order {
  readonly account: NamedAccount
  readonly state: SecretState
  readonly stored: string
}

/**
 * Writes the account Secret with a precondition. After a lost race it reads again, and a concurrent mint
 * wins. A refusal that affects only this account returns `held`; any other failure is passed on.
 */
export async function writeMigrated(
  services: ConvertServices,
  of: Convertible,
  order: Order,
  options: ConvertOptions,
  triesLeft = MAX_TRIES,
): Promise<Result<Written>> {
  const { account, state } = order
  if (state.is === 'settled' || state.is === 'held') return ok(state)
  const history = state.is === 'absent' ? [] : state.history
  const written = await writeOnce(services, of, { ...order, state, history }, options)
  if (written.ok) {
    // An admission plug-in that alters this value would alter them all, so this is fatal.
    return holdsValue(written.value, order.stored)
      ? ok({ is: 'written', secret: written.value, stored: order.stored, history })
      : altered(account, options)
  }
  const { failure } = written
  if (isRace(failure) && triesLeft > 1) {
    const again = await findAgain(services, of, order, options)
    if (!again.ok) return again
    return writeMigrated(services, of, { ...order, state: again.value }, options, triesLeft - 1)
  }
  const about = `Secret ${JSON.stringify(account.secretName)} for user ${JSON.stringify(account.username)}`
  return affectsOneAccount(failure)
    ? ok({ is: 'held', skip: skip('WriteRefused', about, whyRefused(failure)) })
    : written
}

const altered = ({ name, secretName: secret }: NamedAccount, { dryRun = false }: ConvertOptions) =>
  fail({ reason: 'value_altered', name: credentialNameOf(name), secret, dryRun })

interface Writing extends Order {
  readonly state: Exclude<SecretState, { is: 'settled' | 'held' }>
  readonly history: readonly HistoryEntry[]
}

/** We may overwrite our own write, as long as the Secret still has that value. */
async function findAgain(
  services: ConvertServices,
  of: Convertible,
  { account, state }: Order,
  { signal }: ConvertOptions,
): Promise<Result<SecretState>> {
  const holder = await readHolder(services, of, account, signal === undefined ? {} : { signal })
  if (!holder.ok) return holder
  const { value } = holder
  const isAsWritten = state.is === 'written' && value.is === 'ours' && holdsValue(value.secret, state.stored)
  return ok(isAsWritten ? { ...state, secret: value.secret } : stateOf(value, account))
}

async function writeOnce(
  { kube, deps }: ConvertServices,
  of: Convertible,
  { account, state, stored, history }: Writing,
  { by, ...options }: ConvertOptions,
): Promise<Result<StoredSecret>> {
  const target = accountSecretOf(of, account)
  const entry: HistoryEntry = { operation: 'Migrate', at: toTimestamp(deps.now()), by }
  const record: AccountRecord = { origin: 'Migrated', history: addEntry(history, entry) }
  return state.is === 'absent'
    ? kube.createSecret(newSecret(target, stored, record), options)
    : kube.updateSecret(changedSecret(target, state.secret, stored, record), options)
}

const isRace = ({ reason }: Failure): boolean =>
  reason === 'kube_exists' || reason === 'kube_conflict' || reason === 'kube_absent'

const OF_ONE_ACCOUNT: ReadonlySet<Failure['reason']> = new Set([
  'kube_exists',
  'kube_conflict',
  'kube_absent',
  'kube_forbidden',
  'kube_quota_exceeded',
  'kube_namespace_terminating',
  'kube_immutable',
  'kube_invalid',
])

const affectsOneAccount = ({ reason }: Failure): boolean => OF_ONE_ACCOUNT.has(reason)

function whyRefused(failure: Failure): string {
  switch (failure.reason) {
    case 'kube_quota_exceeded':
      return `resource quota ${JSON.stringify(failure.quota)} has no room`
    case 'kube_namespace_terminating':
      return `namespace ${JSON.stringify(failure.namespace)} is being terminated`
    case 'kube_forbidden':
      return 'forbidden by RBAC or an admission policy'
    case 'kube_invalid':
      return 'a policy or the API server rejects it as invalid'
    default:
      return 'another writer keeps changing it'
  }
}
