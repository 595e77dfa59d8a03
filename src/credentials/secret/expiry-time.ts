/**
 * Reads the expiry time of a password and the maximum TTL of an account. The expiry time is part of the history entry.
 * A label repeats it, so that the API server can find overdue ones.
 */
import { textAt } from '../../core/json.ts'
import { EXPIRES_LABEL } from '../../core/labels.ts'
import { rememberLast } from '../../core/shape.ts'
import { cutBytes, parseDuration, parseTimestamp } from '../../core/text.ts'
import type { Secret } from '../../k8s/objects.ts'
import { hasAccountLabel } from './account-secret.ts'
import { DELIVER_TO, readDeliverTo } from './consent.ts'
import { declaredLocation } from './origin.ts'
import { readRecord } from './record.ts'
import { type Value, valueId, valuesAt } from './value-location.ts'

export const MAX_TTL = 'credentials.cozystack.io/max-ttl'

export const MIN_SECONDS = 10
/** The longest TTL, which is the same as for a TokenRequest. */
export const MAX_SECONDS = 2 ** 32

/** The expiry time of the password that the Secret accepts. A later write, by any version or from outside, cancels it. */
export function readExpiryTime(secret: Secret, record = readRecord(secret.metadata.annotations)) {
  const { operation, wrote, expiresAt } = record?.history[0] ?? {}
  if (operation !== 'Mint' || !wrote || !expiresAt) return undefined
  const isMinted = ({ text }: Value) => valueId(text) === wrote.id
  const written = valuesAt(secret.data, wrote)
  if (written.some(isMinted)) return expiresAt
  const declared = valuesAt(secret.data, declaredLocation(secret))
  // If the value was only removed, a database still has it.
  return declared.some(isMinted) || written.length + declared.length === 0 ? expiresAt : undefined
}

export const hasPassed = (expiresAt: string | undefined, now: number): boolean =>
  (parseTimestamp(expiresAt ?? '') ?? Number.POSITIVE_INFINITY) <= now

/** Returns the earlier of two expiry times. Undefined stands for never. */
export const earlierOf = (a: string | undefined, b: string | undefined): string | undefined =>
  hasPassed(b, parseTimestamp(a ?? '') ?? Number.MAX_VALUE) ? b : a

/** Sets or removes the label. The admission policy forbids both on a Secret that has lost its account label. */
export function withExpiryLabel(secret: Secret, expiresAt: string | undefined): Secret {
  if (!hasAccountLabel(secret)) return secret
  const { [EXPIRES_LABEL]: _old, ...others } = secret.metadata.labels ?? {}
  const time = parseTimestamp(expiresAt ?? '')
  const labels = time ? { ...others, [EXPIRES_LABEL]: String(time / 1000) } : others
  return { ...secret, metadata: { ...secret.metadata, labels } }
}

/**
 * Returns the maximum TTL in seconds, or what is wrong with its annotation. Returns neither if there is no annotation.
 */
export function readMaxTtl(secret: Secret): { readonly seconds?: number; readonly problem?: string } {
  const text = textAt(secret.metadata.annotations, MAX_TTL)
  if (text === undefined) return {}
  const seconds = toSeconds(text)
  if (!(seconds >= MIN_SECONDS && seconds <= MAX_SECONDS)) {
    const problem = `the annotation ${MAX_TTL} must be a duration of at least ${MIN_SECONDS}s in h, m and s, such as 30m or 720h, not ${JSON.stringify(cutBytes(text, 80))}`
    return { problem }
  }
  return readDeliverTo(secret) ? { problem: WITH_LOGIN } : { seconds }
}

/** The annotation has only the units of a Go duration, which exclude days. */
const toSeconds = rememberLast((text) =>
  text.includes('d') ? Number.NaN : Math.floor(parseDuration(text) / 1000),
)

const WITH_LOGIN = `the annotations ${MAX_TTL} and ${DELIVER_TO} do not combine, because expiry would lock the application out: remove one; a Login rotates by spec.rotation.schedule`

/**
 * Explains why the maximum TTL of the account is not in effect. It applies only to passwords that are minted after it
 * was set.
 */
export function describeLimit(
  secret: Secret,
  origin: string,
  issuedAt = '',
  expiresAt = '',
): string | undefined {
  const limit = readMaxTtl(secret)
  if (limit.problem) return limit.problem
  if (limit.seconds === undefined || origin === 'NotIssued' || origin === 'Revoked') return undefined
  const latest = (parseTimestamp(issuedAt) ?? 0) + limit.seconds * 1000
  return hasPassed(expiresAt, latest)
    ? undefined
    : `the current password will outlive ${MAX_TTL}, which applies only to new ones: mint again, or revoke`
}
