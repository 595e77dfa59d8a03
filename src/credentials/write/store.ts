/**
 * Writes the account Secret that `issue.ts` has built, and determines whether the write took effect. The write creates
 * the Secret, updates it, or *replaces* a leftover by deleting it first and then creating the new Secret.
 */
import type { Failure, KubeFailure } from '../../core/failure.ts'
import { textAt } from '../../core/json.ts'
import { EXPIRES_LABEL } from '../../core/labels.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import type { Kube, WriteOptions } from '../../k8s/kube.ts'
import type { Secret, StoredSecret } from '../../k8s/objects.ts'
import { readExpiryTime } from '../secret/expiry-time.ts'
import { readRecord } from '../secret/record.ts'

/** One conditional write, with what is needed to determine its outcome. */
export interface Intent {
  /** The Credential's name, for messages. */
  readonly credential: string
  readonly namespace: string
  readonly secretName: string
  /** The key of `data` that holds the stored value. */
  readonly key: string
  readonly write:
    | { readonly kind: 'create'; readonly secret: Secret }
    | { readonly kind: 'update'; readonly secret: StoredSecret }
    | { readonly kind: 'replace'; readonly leftover: StoredSecret; readonly secret: Secret }
  /** The object that was read, if there was one. */
  readonly before: StoredSecret | undefined
}

type Writer = Pick<Kube, 'getSecret' | 'createSecret' | 'updateSecret' | 'deleteSecret'>

/**
 * Writes once and never retries, because a retry could overwrite another newly minted password. Fails with
 * `credential_changed` (another write won), `write_refused` (nothing was stored), `value_altered` (a different value
 * was stored) or `outcome_unknown`.
 */
export async function store(
  kube: Writer,
  intent: Intent,
  options: WriteOptions,
): Promise<Result<StoredSecret>> {
  const { write } = intent
  if (write.kind === 'replace') {
    const cleared = await clearLeftover(kube, intent, write.leftover, options)
    if (!cleared.ok || options.dryRun) return cleared
  }
  const written =
    write.kind === 'update'
      ? await kube.updateSecret(write.secret, options)
      : await kube.createSecret(write.secret, options)

  const stored = written.ok ? written : await settle(kube, intent, written.failure, options)
  if (!stored.ok) return stored
  // An admission plugin could leave the caller with a password that does not work or never expires.
  const isIntact = holdsOurValue(intent, stored.value) && holdsOurExpiryTime(write.secret, stored.value)
  return isIntact ? stored : altered(intent, options)
}

/** Deletes exactly the object that was read. */
async function clearLeftover(
  kube: Writer,
  intent: Intent,
  leftover: StoredSecret,
  options: WriteOptions,
): Promise<Result<StoredSecret>> {
  const { uid, resourceVersion } = leftover.metadata
  const deleted = await kube.deleteSecret(
    intent.namespace,
    intent.secretName,
    { uid, resourceVersion },
    options,
  )
  if (deleted.ok || deleted.failure.reason === 'kube_absent') return ok(leftover)
  if (deleted.failure.reason === 'kube_conflict') {
    return changed(intent, await kube.getSecret(intent.namespace, intent.secretName))
  }
  if (options.dryRun || isCertain(deleted.failure)) return rejected(intent, deleted.failure, false)
  return fail({ reason: 'outcome_unknown', name: intent.credential, leftoverDeleted: true })
}

/** Reads the Secret after a failed write, because the write may have succeeded and only its response been lost. */
async function settle(
  kube: Writer,
  intent: Intent,
  failure: Failure,
  options: WriteOptions,
): Promise<Result<StoredSecret>> {
  const leftoverDeleted = intent.write.kind === 'replace'
  const conflict = failure.reason === 'kube_conflict' || failure.reason === 'kube_exists'
  const storedNothing = options.dryRun || isCertain(failure)
  if (!conflict && storedNothing) return rejected(intent, failure, leftoverDeleted)

  // This read has no signal, because the outcome is needed even after a disconnect or a timeout.
  const now = await kube.getSecret(intent.namespace, intent.secretName)
  if (options.dryRun) return changed(intent, now)
  if (now.ok && now.value !== undefined && isWhatWeWrote(intent, now.value)) return ok(now.value)
  // A conflict alone proves nothing: if a proxy repeats the write, the second copy conflicts with the first.
  const hasLostRace = conflict && now.ok && !recordsOurWrite(intent, now.value)
  return hasLostRace ? changed(intent, now) : unknownOutcome(intent)
}

/** Whether our write was stored, and another has replaced it since. */
function recordsOurWrite({ write }: Intent, now: Secret | undefined): boolean {
  const historyOf = (secret: Secret | undefined) => readRecord(secret?.metadata.annotations)?.history ?? []
  const ourId = historyOf(write.secret)[0]?.wrote?.id
  return ourId !== undefined && historyOf(now).some(({ wrote }) => wrote?.id === ourId)
}

/** Reports a lost race, and names the winner if the Secret can be read. */
function changed(
  { credential, secretName, before, key }: Intent,
  now: Result<StoredSecret | undefined>,
): Result<never> {
  if (now.ok && now.value?.metadata.deletionTimestamp !== undefined) {
    return fail({ reason: 'secret_terminating', name: credential, secret: secretName })
  }
  const message = now.ok
    ? describeChange(credential, now.value, before, key)
    : `credential ${credential} changed: read it again`
  return fail({ reason: 'credential_changed', name: credential, message, fields: [], isLostRace: true })
}

const holdsOurValue = ({ key, write }: Intent, { data }: Secret): boolean =>
  textAt(data, key) === textAt(write.secret.data, key)

function holdsOurExpiryTime(sent: Secret, stored: Secret): boolean {
  const label = ({ metadata }: Secret) => textAt(metadata.labels, EXPIRES_LABEL)
  const expiresAt = label(sent) && readExpiryTime(sent)
  return !expiresAt || (label(stored) === label(sent) && readExpiryTime(stored) === expiresAt)
}

const isWhatWeWrote = (intent: Intent, now: StoredSecret): boolean =>
  holdsOurValue(intent, now) &&
  (intent.write.kind !== 'update' || now.metadata.uid === intent.write.secret.metadata.uid)

/**
 * Whether the failure proves that nothing was stored: a 4xx response, a failed admission webhook, or a request that was
 * never sent.
 */
const isCertain = (failure: Failure): boolean => {
  if (failure.reason === 'kube_unreachable') return !failure.sent
  if (failure.reason === 'kube_error') return failure.webhook !== undefined
  return failure.reason !== 'kube_timeout'
}

const rejected = (intent: Intent, cause: Failure, leftoverDeleted: boolean): Result<never> =>
  fail({ reason: 'write_refused', name: intent.credential, cause: cause as KubeFailure, leftoverDeleted })

const altered = (
  { credential: name, secretName: secret }: Intent,
  { dryRun = false }: WriteOptions,
): Result<never> => fail({ reason: 'value_altered', name, secret, dryRun })

const unknownOutcome = (intent: Intent): Result<never> =>
  fail({
    reason: 'outcome_unknown',
    name: intent.credential,
    leftoverDeleted: intent.write.kind === 'replace',
  })

const WORDS = { Mint: 'password issued', Revoke: 'password revoked', Migrate: 'password migrated' }

/**
 * Explains a failed precondition by naming who changed the credential. `before` is the Secret as read earlier
 * in the request; if its value is unchanged, only metadata changed.
 */
export function describeChange(
  name: string,
  now: Secret | undefined,
  before?: Secret,
  key = 'password',
): string {
  if (now === undefined) return `credential ${name} no longer exists`
  const newest = readRecord(now.metadata.annotations)?.history[0]
  const holdsTheSame = before !== undefined && textAt(now.data, key) === textAt(before.data, key)
  if (newest === undefined || holdsTheSame) return `credential ${name} changed: read it again`
  const { operation, by, at } = newest
  if (operation === 'Create') return `credential ${name} created at ${at}`
  return `credential ${name} changed: ${textAt(WORDS, operation) ?? operation} by ${by} at ${at}`
}
