/**
 * Tells an expired password from a revoked one. Expiry is stored as a revocation, so `status.password.origin` is
 * `Revoked` for both. Whatever shows a password to a person says "Expired" instead.
 */

/** The author of an expiry in the history. Kubernetes reserves the prefix `system:`. */
export const EXPIRY_AUTHOR = 'system:mintonce:expiry'

interface Entry {
  readonly at: string
  readonly by: string
  readonly expiresAt?: string
}

/** The fields of a Credential that show an expiry. */
interface Expirable {
  readonly spec?: { readonly notAfter?: string }
  readonly status: {
    readonly password: {
      readonly origin: string
      readonly at?: string
      readonly by?: string
      readonly setElsewhere?: boolean
    }
    readonly history: readonly Entry[]
  }
}

/**
 * The time at which a password expired, if this entry of the history records an expiry. The entry itself can be much
 * later, for example after an outage. An end date (`notAfter`) during the password's life has ended it earlier.
 */
export function findExpiryInHistory(
  history: readonly Entry[],
  index: number,
  notAfter?: string,
): string | undefined {
  const [entry, mint] = [history[index], history[index + 1]]
  if (entry?.by !== EXPIRY_AUTHOR) return undefined
  const expiresAt = mint?.expiresAt ?? entry.at
  // The times are in UTC with one format, so they compare as text.
  const hasEndedEarlier =
    mint !== undefined && notAfter !== undefined && mint.at <= notAfter && notAfter < expiresAt
  return hasEndedEarlier ? notAfter : expiresAt
}

/** The time at which the last password expired. Undefined if it has not ended, or somebody has revoked it. */
export function findExpiry({ spec, status: { password, history } }: Expirable): string | undefined {
  // The history has no entry for a password that the operator has ended at the account's end date.
  return password.by === EXPIRY_AUTHOR
    ? (findExpiryInHistory(history, 0, spec?.notAfter) ?? password.at)
    : undefined
}

/** The origin of the password as people read it. `NotIssued` would hide a password that the Secret does not have. */
export function describeOrigin(credential: Expirable): string {
  const { origin, setElsewhere } = credential.status.password
  if (origin === 'NotIssued' && setElsewhere) return 'SetElsewhere'
  return findExpiry(credential) ? 'Expired' : origin
}
