/** Applies the end dates in the spec (`notAfter`) to the desired users. `converge/end-date.ts` covers former dates. */
import { endDateOf } from '../../../src/credentials/secret/end-date.ts'
import { earlierOf, hasPassed } from '../../../src/credentials/secret/expiry-time.ts'
import { type AccountSet, listCredentials } from '../../../src/k8s/crds/account-set.ts'
import { indexExpired } from '../../../src/k8s/crds/expired-versions.ts'
import { type DesiredUser, isRevoked, versionOf } from '../../databases/desired-user.ts'
import { mapUnrevoked, toExpired } from '../../databases/end-date.ts'
import type { AccountSecret } from '../kubernetes/account-secret.ts'

function findEndDate({ metadata, spec }: AccountSet, user: Pick<DesiredUser, 'username' | 'identity'>) {
  const { username, identity } = user
  if (identity) return endDateOf(spec.teams?.find(({ name }) => name === identity.team))
  const limited = spec.accounts?.filter(({ notAfter }) => notAfter)
  return endDateOf(
    limited?.find((entry) =>
      listCredentials(metadata.name, entry).some((each) => each.username === username),
    ),
  )
}

interface Context {
  readonly set: AccountSet
  /** The current time by the API server's clock. */
  readonly now: number
  readonly isSpecCurrent: () => Promise<boolean>
}

/** Limits each user's passwords to its end date, or revokes them if that has passed. */
export function withEndDates(users: readonly DesiredUser[], context: Context): readonly DesiredUser[] {
  const expired = indexExpired(context.set.status)
  return users.map((user) => withEndDate(user, context, expired))
}

function withEndDate(
  user: DesiredUser,
  { set, now, isSpecCurrent }: Context,
  expired: ReadonlyMap<string, string>,
): DesiredUser {
  const notAfter = user.isRemoved ? undefined : findEndDate(set, user)
  if (notAfter === undefined) return user
  if (!hasPassed(notAfter, now)) {
    return mapUnrevoked({ ...user, notAfter }, (password) =>
      password.is === 'live' ? { ...password, expiresAt: earlierOf(password.expiresAt, notAfter) } : password,
    )
  }

  async function reread() {
    const current = await user.reread()
    // Another operator may have seen a later date, under which a new password was minted. Ending it would be final.
    const hasNewPassword = current && versionOf(current) !== versionOf(user) && !isRevoked(current)
    if (hasNewPassword && !(await isSpecCurrent())) throw new Error('the AccountSet has just changed')
    return current
  }
  // The Secret does not change at the end date. Without this, the revocation would count as a repair, and not as urgent.
  const isApplied =
    isRevoked(user) ||
    versionOf(user)
      .split(',')
      .some((version) => expired.has(version))
  const appliedVersion = isApplied ? user.appliedVersion : undefined
  return mapUnrevoked({ ...user, notAfter, appliedVersion, reread }, (password, credential) =>
    toExpired(password, credential, notAfter),
  )
}

/** Whether the end date of a listed account has passed, and the status does not report its password as expired yet. */
export const awaitsExpiry = (set: AccountSet, secret: AccountSecret, now: number): boolean =>
  secret.password.is !== 'revoked' &&
  hasPassed(findEndDate(set, { username: secret.username ?? '' }), now) &&
  !indexExpired(set.status).has(secret.version)
