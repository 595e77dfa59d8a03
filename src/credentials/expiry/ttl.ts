/** Determines the TTL of a new password: the requested value, within the limit of the account. */
import { fail, ok, type Result } from '../../core/result.ts'
import { type Account, secretWithRules, type Target } from '../account.ts'
import { readEndDate } from '../secret/end-date.ts'
import { MAX_TTL, readMaxTtl } from '../secret/expiry-time.ts'
import type { Expiry } from './expiry.ts'

/**
 * The TTL of a new password, in seconds. Undefined means no limit other than the account's end date. Fails if nothing
 * would revoke it in time.
 */
export async function grantTtl(
  expiry: Expiry,
  target: Target,
  account: Account,
  { requested, signal }: { readonly requested: number | undefined; readonly signal: AbortSignal },
): Promise<Result<number | undefined>> {
  const ttl = chooseTtl(target.name, account, requested)
  if (!ttl.ok || (ttl.value ?? readEndDate(secretWithRules(account))) === undefined) return ttl
  const checked = await expiry.check(target, signal)
  return checked.ok ? ttl : checked
}

function chooseTtl(
  name: string,
  account: Account,
  requested: number | undefined,
): Result<number | undefined> {
  const rules = secretWithRules(account)
  const limit = rules ? readMaxTtl(rules) : {}
  const reason = 'FieldValueInvalid'
  if (limit.problem)
    return fail({ reason: 'account_invalid', name, causes: [{ reason, message: limit.problem }] })
  if (requested && limit.seconds && requested > limit.seconds) {
    const message = `must be at most ${limit.seconds}, the account's ${MAX_TTL}: ask for less, or leave it out`
    const causes = [{ reason, field: 'spec.expirationSeconds', message }]
    return fail({ reason: 'request_invalid', name, causes })
  }
  const seconds = requested ?? limit.seconds
  if (seconds && account.declaration.kind === 'CredentialTemplate') {
    const why =
      'the platform manages the record of a CredentialTemplate account, which has no field for an expiry time'
    return fail({ reason: 'expiry_unavailable', name, why })
  }
  return ok(seconds)
}
