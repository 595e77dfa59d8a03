/**
 * Mints or revokes the password of an account that has already been found: checks that the write is allowed, generates
 * a password, derives the value to store, writes the Secret through `store.ts` and emits the Event. `handlers/issue.ts`
 * calls this after the access review. Password expiry also uses it to revoke.
 */
import type { Deps } from '../../core/deps.ts'
import type { Warning } from '../../core/notice.ts'
import { type Failed, fail, ok, type Result } from '../../core/result.ts'
import { toTimestamp } from '../../core/text.ts'
import { timeLimit } from '../../core/time-limit.ts'
import { deriveStored } from '../../formats/derive.ts'
import type { Kube } from '../../k8s/kube.ts'
import type { KubeEvent, Secret, StoredSecret } from '../../k8s/objects.ts'
import { type Account, secretWithRules, type Target } from '../account.ts'
import { foreignEvent, issuedEvent, leftoverEvent } from '../events.ts'
import { SECRET_SUFFIX } from '../naming.ts'
import { generatePassword } from '../password.ts'
import { type ExistingSecret, isKnown } from '../secret/account-secret.ts'
import { type Consent, checkConsent, readDeliverTo } from '../secret/consent.ts'
import { readEndDate } from '../secret/end-date.ts'
import { earlierOf, hasPassed, withExpiryLabel } from '../secret/expiry-time.ts'
import { passwordId } from '../secret/origin.ts'
import { requiresReason } from '../secret/reason.ts'
import {
  type AccountRecord,
  addEntry,
  describeWrite,
  type HistoryEntry,
  type Written,
} from '../secret/record.ts'
import { readPerson } from '../team/secrets.ts'
import { fitRecord, fitSlotRecord } from './fit-record.ts'
import { endOldValues } from './old-values.ts'
import { type CallerPreconditions, checkPreconditions } from './preconditions.ts'
import { type Intent, store } from './store.ts'

export interface IssueOptions extends Consent {
  /** Whether to mint or revoke. Revoking stores the value of a password that is never shown. */
  readonly operation: 'Mint' | 'Revoke'
  readonly preconditions: CallerPreconditions
  readonly dryRun: boolean
  /** The TTL of a minted password. */
  readonly ttlSeconds?: number | undefined
  /** The caller's name, for the record. */
  readonly by: string
  readonly impersonator?: string
  readonly reason?: string | undefined
  /** Fires when the caller disconnects or time runs out. Prevents the write. */
  readonly signal: AbortSignal
  /** Fires when the time for the whole request is over. Interrupts a write in progress. */
  readonly writeSignal: AbortSignal
}

export interface IssueResult {
  readonly username: string
  /** The minted password. Undefined for a revocation or a dry run. */
  readonly password: string | undefined
  /** The id of the new password. Undefined for a dry run, or if there was nothing to revoke. */
  readonly id: string | undefined
  readonly issuedAt: string
  readonly expiresAt: string | undefined
  readonly warnings: readonly Warning[]
  /** The Secret as it was written, or the team's if nothing was. */
  readonly secret: StoredSecret
  /** True if a team member sent a revoke request but does not have an account yet. */
  readonly hadNothingToRevoke?: true
}

export interface IssueServices {
  readonly kube: Kube
  readonly deps: Pick<Deps, 'randomBytes'>
  /** Records an Event. It is best effort, and does not delay the response. */
  readonly emit: (event: KubeEvent) => void
}

/** Replaces an account's password with one conditional write, and returns the new password. */
export async function issue(
  services: IssueServices,
  target: Target,
  account: Account,
  options: IssueOptions,
): Promise<Result<IssueResult>> {
  const { name } = target
  const { username, declaration, existing, member } = account
  const writable = checkWritable(account, name, options)
  if (!writable.ok) {
    if (existing.is === 'foreign' && !options.dryRun)
      services.emit(foreignEvent(declaration, existing.secret.metadata.name, existing.why))
    return writable
  }
  const consent = checkConsent(existing, name, options, account.templateConsent)
  if (!consent.ok) return consent
  const notAfter = readEndDate(secretWithRules(account))
  if (options.operation === 'Mint' && notAfter && hasPassed(notAfter, services.kube.serverNow()))
    return fail({ reason: 'end_date_passed', name, notAfter })
  if (lacksReason(account, options)) return askForReason(name)
  if (options.operation === 'Revoke' && member && !member.secret) {
    const nothing = { password: undefined, id: undefined, expiresAt: undefined, warnings: [] }
    const issuedAt = toTimestamp(services.kube.serverNow())
    return ok({ ...nothing, username, issuedAt, secret: member.teamSecret, hadNothingToRevoke: true })
  }

  const issued = await writePassword(services, target, account, options)
  return issued.ok ? ok({ ...issued.value, warnings: [...consent.value, ...issued.value.warnings] }) : issued
}

async function writePassword(
  { kube, deps, emit }: IssueServices,
  { namespace, name }: Target,
  account: Account,
  options: IssueOptions,
): Promise<Result<IssueResult>> {
  const { username, format, valuesPath, declaration, existing, key, member } = account
  const secretName = member?.secretName ?? `${name}${SECRET_SUFFIX}`
  const password = generatePassword(deps)
  const hashing = { randomBytes: deps.randomBytes, signal: options.signal }
  const isDiscarded = options.operation === 'Revoke'
  const stored = await deriveStored(
    format,
    { username, password },
    { ...hashing, isDiscarded },
    { valuesPath },
  )
  if (!stored.ok) return options.signal.aborted ? fail({ reason: 'caller_gone' }) : stored

  const entry = newEntry(options, account, kube.serverNow(), describeWrite(account, format, stored.value))
  const { at: issuedAt, expiresAt } = entry
  const fitted = buildSecret(name, account, stored.value, entry)
  if (!fitted.ok) return fitted
  const cleaned = await endOldValues(fitted.value.secret, account, options.operation, hashing).catch(
    (error) => {
      if (!options.signal.aborted) throw error
    },
  )
  if (!cleaned || options.signal.aborted) return fail({ reason: 'caller_gone' })

  const warnings = [...account.warnings, ...cleaned.warnings, ...fitted.value.warnings]
  if (options.operation === 'Revoke' && format.storesPlaintext && !options.dryRun)
    warnings.push(warnOfPlaintext(`${namespace}/${secretName}`))
  const write = chooseWrite(existing, cleaned.secret)
  const before = existing.is === 'absent' ? undefined : existing.secret
  const intent = { credential: name, namespace, secretName, key, write, before }
  const written = await store(kube, intent, {
    dryRun: options.dryRun,
    signal: options.writeSignal,
    replaces: before,
  })
  if (!written.ok) return member && write.kind === 'create' ? explainFirstMint(written) : written

  const result = { username, issuedAt, expiresAt, warnings, secret: written.value }
  if (options.dryRun) return ok({ ...result, password: undefined, id: undefined })
  if (write.kind !== 'update' && (await isGone(kube, declaration, options.writeSignal))) {
    const message = `${declaration.kind} "${declaration.name}" was deleted during this request, and the new Secret goes with it: try again`
    return fail({ reason: 'credential_changed', name, message, fields: [] })
  }
  emit(issuedEvent(options.operation, account.regarding ?? declaration, { ...entry, username }))
  if (isKnown(existing)) emit(leftoverEvent(declaration, secretName))
  return ok({
    ...result,
    password: options.operation === 'Mint' ? password : undefined,
    id: passwordId(written.value),
  })
}

function buildSecret(name: string, account: Account, stored: string, entry: HistoryEntry) {
  const { existing } = account
  const record = buildRecord(existing, entry)
  const secretWith = (fitted: AccountRecord) =>
    withExpiryLabel(account.secretWith(stored, fitted), entry.expiresAt)
  return existing.is === 'ours' && readPerson(existing.secret)?.slot
    ? fitSlotRecord(name, record, secretWith, existing.record)
    : fitRecord(name, record, secretWith)
}

/**
 * Warns that revoking a plaintext account stores a valid password. Even this format needs a new value, because an
 * engine keeps its password when the key is empty.
 */
const warnOfPlaintext = (secret: string): string =>
  `this account uses the plaintext format, so revoking stored a new password that is valid. Anyone who can read Secret ${secret}, or a copy that an operator makes of it, still has access: to remove that access, disable the user in the engine`

/**
 * Whether the account requires a reason that the request lacks. Revocations, dry runs and Logins never require a
 * reason.
 */
function lacksReason(account: Account, { operation, reason, dryRun, deliverTo }: IssueOptions): boolean {
  if (operation === 'Revoke' || dryRun || deliverTo !== undefined || reason !== undefined) return false
  const rules = secretWithRules(account)
  return rules !== undefined && requiresReason(rules)
}

function askForReason(name: string): Result<never> {
  const message =
    'a reason is required to mint this password: provide one, for example with kubectl mint --reason "INC-2041"'
  const causes = [{ reason: 'FieldValueRequired', field: 'spec.reason', message }]
  return fail({ reason: 'request_invalid', name, causes })
}

/**
 * Marks a 403 on creating a person's Secret, so that the error gives the right advice. The permission to create a
 * person's Secret comes from other manifests than those of the mint service.
 */
function explainFirstMint({ failure }: Failed): Failed {
  if (failure.reason !== 'write_refused' || failure.cause.reason !== 'kube_forbidden') return fail(failure)
  return fail({ ...failure, cause: { ...failure.cause, isForPerson: true } })
}

const CONFIRM_MS = 2000

/**
 * Whether the object that declares the account has been deleted or recreated. Unlike an update, a create has no
 * precondition, and succeeds even if the Secret's owner was just deleted. A slow or failed read counts as "still
 * there", because the password is already stored.
 */
async function isGone(
  kube: Kube,
  { kind, namespace, name, uid }: Account['declaration'],
  writeSignal: AbortSignal,
): Promise<boolean> {
  const { signal, clear } = timeLimit(CONFIRM_MS, writeSignal)
  const read = chooseRead(kube, kind)
  const owner = await read(namespace, name, { signal }).finally(clear)
  return owner.ok && owner.value?.metadata.uid !== uid
}

function chooseRead(kube: Kube, kind: string) {
  if (kind === 'HelmRelease') return kube.getHelmRelease
  return kind === 'Secret' ? kube.getSecret : kube.getCredentialTemplate
}

/** Checks that we may write the Secret, and that the caller's preconditions hold. */
function checkWritable(
  { existing, member }: Account,
  credential: string,
  { operation, preconditions }: IssueOptions,
): Result<undefined> {
  // Until a member first mints a password, a get returns the version of the team's Secret.
  if (existing.is === 'absent') return checkPreconditions(member?.teamSecret, credential, preconditions)
  const { secret } = existing
  const { name, deletionTimestamp } = secret.metadata
  if (existing.is === 'foreign') {
    return fail({
      reason: 'secret_foreign',
      name: credential,
      secret: name,
      why: existing.why,
      advice: existing.advice,
    })
  }
  // A finalizer can keep a Secret, and so its password, for any length of time.
  if (deletionTimestamp !== undefined && !(operation === 'Revoke' && existing.is === 'ours')) {
    return fail({ reason: 'secret_terminating', name: credential, secret: name })
  }
  if (existing.is === 'ours' && secret.immutable === true) {
    return fail({ reason: 'secret_immutable', name: credential, secret: name })
  }
  return checkPreconditions(secret, credential, preconditions)
}

const namesLogin = (existing: ExistingSecret): boolean =>
  existing.is === 'ours' && readDeliverTo(existing.secret) !== undefined

function newEntry(
  { operation, by, impersonator, ttlSeconds, reason, deliverTo }: IssueOptions,
  account: Account,
  now: number,
  wrote: Written,
): HistoryEntry {
  const afterTtl = ttlSeconds ? toTimestamp(now + ttlSeconds * 1000) : undefined
  const expiresAt = operation === 'Mint' && earlierOf(afterTtl, readEndDate(secretWithRules(account)))
  return {
    operation,
    at: toTimestamp(now),
    by,
    ...(impersonator === undefined ? {} : { impersonator }),
    ...(expiresAt && { expiresAt }),
    ...(reason && { reason }),
    ...(operation === 'Revoke' && namesLogin(account.existing) && { isRetirement: deliverTo !== undefined }),
    wrote,
  }
}

/** Returns the record with the new entry. A leftover's history belongs to another account, so it is dropped. */
const buildRecord = (existing: ExistingSecret, entry: HistoryEntry): AccountRecord => ({
  origin: entry.operation === 'Mint' ? 'Minted' : 'Revoked',
  history: addEntry(existing.is === 'ours' ? existing.record.history : [], entry),
})

function chooseWrite(existing: ExistingSecret, secret: Secret): Intent['write'] {
  if (existing.is === 'leftover') return { kind: 'replace', leftover: existing.secret, secret }
  if (existing.is !== 'ours') return { kind: 'create', secret }
  const { uid, resourceVersion } = existing.secret.metadata
  return { kind: 'update', secret: { ...secret, metadata: { ...secret.metadata, uid, resourceVersion } } }
}
