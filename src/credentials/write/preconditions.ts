/** Checks `spec.preconditions` against the Secret that was read. The conditional write ensures that they still hold. */
import { fail, ok, type Result } from '../../core/result.ts'
import type { StoredSecret } from '../../k8s/objects.ts'
import { findPasswordId } from '../secret/password-ids.ts'
import { describeChange } from './store.ts'

/** The caller's conditions on the current Secret. */
export interface CallerPreconditions {
  readonly uid?: string
  readonly resourceVersion?: string
  /** The `status.id` of an earlier response. */
  readonly id?: string
}

/** Checks the caller's preconditions. Fails with `password_replaced` or `credential_changed`. */
export function checkPreconditions(
  secret: StoredSecret | undefined,
  name: string,
  { uid, resourceVersion, id }: CallerPreconditions,
): Result<undefined> {
  const checked = id === undefined ? ok(undefined) : checkId(secret, name, id)
  if (!checked.ok) return checked
  const fields: string[] = []
  if (uid !== undefined && uid !== secret?.metadata.uid) fields.push('uid')
  if (resourceVersion !== undefined && resourceVersion !== secret?.metadata.resourceVersion)
    fields.push('resourceVersion')
  if (fields.length === 0) return ok(undefined)
  return fail({ reason: 'credential_changed', name, message: describeChange(name, secret), fields })
}

/**
 * Checks that the id is that of the newest password. An id that is not in the record fails with `credential_changed`,
 * because a cleanup treats `password_replaced` as success.
 */
function checkId(secret: StoredSecret | undefined, name: string, id: string): Result<undefined> {
  const state = findPasswordId(secret, id)
  if (state === 'newest') return ok(undefined)
  if (state === 'replaced') return fail({ reason: 'password_replaced', name, id })
  const message = `credential ${name} has no record of the password ${id}, which may still work: check the name of the credential, and that you call as the user who minted. If both are right, the password is older than the record`
  return fail({ reason: 'credential_changed', name, message, fields: ['id'] })
}
