/** The dialog's messages about whose password changes. Under a team's name, it is only the caller's own. */
import type { Credential } from '../../client/client.ts'
import { findMinter } from '../../client/password-state.ts'
import { mayHaveAccess } from '../../client/verdict.ts'
import { findExpiry } from '../../core/expired.ts'
import { visible } from '../../core/text.ts'
import type { Judged } from '../accounts/judged.ts'
import { hasLivePassword } from '../accounts/summary.ts'
import { hasTeamsName } from '../teams/people.ts'
import { relative } from '../time.ts'
import type { Stage } from './progress.ts'
import type { Verb } from './request.ts'

export function titleBefore(verb: Verb, shown: Credential): string {
  const { name } = shown.metadata
  if (hasTeamsName(shown)) return `${verb === 'mint' ? 'Mint' : 'Revoke'} your password for ${name}`
  return verb === 'mint' ? `Mint a password for ${name}` : `Revoke the password for ${name}`
}

/** Returns the title of the result. It calls a password revoked only once the database has confirmed that. */
export function titleAfter(verb: Verb, shown: Credential, stage: Stage): string {
  const { name } = shown.metadata
  if (verb === 'mint') return `Your password for ${name}`
  const password = `${hasTeamsName(shown) ? 'your' : 'the'} password for ${name}`
  return {
    waiting: `Revoking ${password}…`,
    applied: `Revoked ${password}`,
    partial: `Sessions of ${name} may survive the revocation`,
    plaintext: `The Secret of ${name} has a new password that works`,
    unconfirmed: `The revocation of ${name} is stored, but not confirmed`,
    ineffective: `The revocation of ${name} has not taken effect`,
    superseded: `${name} has changed since the revocation`,
  }[stage]
}

export function describeLoss(verb: Verb, shown: Judged): string {
  const loss = describeOldPassword(verb, shown)
  return hasTeamsName(shown.credential) ? `${loss} Other team members are not affected.` : loss
}

function describeOldPassword(verb: Verb, account: Judged): string {
  const { credential: shown, now } = account
  const user = visible(shown.spec.user)
  if (!hasLivePassword(account)) return describeNoPassword(account, user)
  const [minter, { at }] = [findMinter(shown), shown.status.password]
  const origin =
    minter && at ? `that ${visible(minter)} minted ${relative(at, now)}` : 'that was set elsewhere'
  return `This ${verb === 'mint' ? 'replaces' : 'revokes'} the password ${origin}. It will stop working for user ${user} once the database applies the change.`
}

function describeNoPassword({ credential, verdict }: Judged, user: string): string {
  const hasExpired = findExpiry(credential) !== undefined
  if (verdict.reason === 'PlaintextInSecret')
    return `The password for user ${user} ${hasExpired ? 'has expired' : 'was revoked'}, but the one in the account Secret is still valid.`
  if (verdict.sessions === 'MayRemain')
    return `User ${user} has no known valid password, but may still have open sessions.`
  if (!mayHaveAccess(verdict)) return `User ${user} has no known valid password.`
  const doubt = `The old password for user ${user} may still work.`
  return credential.status.password.origin === 'Revoked'
    ? `The database has not confirmed the ${hasExpired ? 'expiry' : 'last revocation'}. ${doubt}`
    : doubt
}
