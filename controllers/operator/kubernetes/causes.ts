/** Classifies a watched change, to decide whether the reconciliation that it causes may have to lock a user. */

import { type AccountSet, TAKE_OVER } from '../../../src/k8s/crds/account-set.ts'
import { lastRevokeOf } from '../../databases/desired-user.ts'
import type { AccountSecret } from './account-secret.ts'

export type Cause = 'spec' | 'password' | 'revocation'

/**
 * Classifies a change of an account Secret. It is a revocation if the Secret is deleted or its newest revocation has changed,
 * even if a new password has already followed. An expiry is recorded as a revocation. Any other change is `password`.
 */
export function causeOfSecret(before: AccountSecret | undefined, after: AccountSecret | undefined): Cause {
  if (after === undefined || after.isDeleted) return 'revocation'
  return lastRevokeOf(after.password) === (before && lastRevokeOf(before.password))
    ? 'password'
    : 'revocation'
}

/** Identifies what an AccountSet asks of the operator. */
export const requestOf = ({ metadata: { uid, generation, annotations } }: AccountSet): string =>
  [uid, generation, annotations?.[TAKE_OVER]].join()

/** Classifies a change of an AccountSet. Removing an account or a team, or changing its end date, counts as a revocation. */
export function causeOfSpec(before: AccountSet | undefined, after: AccountSet): Cause {
  const keysOf = ({ spec }: AccountSet) =>
    [...(spec.accounts ?? []), ...(spec.teams ?? [])].map(({ name, notAfter }) => `${name} ${notAfter}`)
  const unchanged = new Set(keysOf(after))
  return before && keysOf(before).some((key) => !unchanged.has(key)) ? 'revocation' : 'spec'
}
