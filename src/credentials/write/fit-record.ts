/**
 * Shortens the history in an account Secret when its annotations would exceed the size limit of Kubernetes. `issue.ts`
 * calls this before every write. The oldest entries are dropped first.
 */
import { fail, ok, type Result } from '../../core/result.ts'
import { utf8 } from '../../core/text.ts'
import type { Secret } from '../../k8s/objects.ts'
import type { AccountRecord } from '../secret/record.ts'
import { withoutReplacedIds, withReplacedIds } from '../secret/replaced-ids.ts'

/**
 * The size limit for all annotation keys and values together (`k8s.io/apimachinery/pkg/api/validation`,
 * TotalAnnotationSizeLimitB).
 */
const MAX_ANNOTATION_BYTES = 256 * 1024

/**
 * Builds the Secret with as much history as other tools' annotations leave room for. Minting must record who received
 * the password. Revoking may drop even its own entry, so it always fits if minting did.
 */
export function fitRecord(
  name: string,
  { origin, history }: AccountRecord,
  secretWith: (record: AccountRecord) => Secret,
): Result<{ readonly secret: Secret; readonly warnings: readonly string[] }> {
  const whole = secretWith({ origin, history })
  if (fits(whole)) return ok({ secret: whole, warnings: [] })

  const largest = sizesOf(whole).reduce((a, b) => (b.bytes > a.bytes ? b : a))
  const message = `the annotations of Secret "${whole.metadata.name}" are full: shorten or remove "${largest.key}" (${largest.bytes} of ${MAX_ANNOTATION_BYTES} bytes)`
  for (let length = history.length - 1; length >= (origin === 'Revoked' ? 0 : 1); length -= 1) {
    const secret = secretWith({ origin, history: history.slice(0, length) })
    if (fits(secret)) return ok({ secret, warnings: [`the history was shortened because ${message}`] })
  }
  return fail({ reason: 'account_invalid', name, causes: [{ reason: 'FieldValueTooLong', message }] })
}

/** Like `fitRecord`, for a slot. Its replaced ids get only the room that the whole history leaves. */
export function fitSlotRecord(
  name: string,
  { origin, history }: AccountRecord,
  secretWith: (record: AccountRecord) => Secret,
  before: AccountRecord,
): ReturnType<typeof fitRecord> {
  const secret = secretWith({ origin, history: withReplacedIds(history, before.history) })
  if (fits(secret)) return ok({ secret, warnings: [] })
  return fitRecord(name, { origin, history: withoutReplacedIds(history) }, secretWith)
}

const sizesOf = ({ metadata }: Secret) =>
  Object.entries(metadata.annotations ?? {}).map(([key, value]) => ({ key, bytes: utf8(key + value).length }))

const fits = (secret: Secret): boolean =>
  sizesOf(secret).reduce((sum, { bytes }) => sum + bytes, 0) <= MAX_ANNOTATION_BYTES
