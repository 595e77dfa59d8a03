/** The dialog's messages about whose password changes. Under a team's name, it is only the caller's own. */
import type { Credential } from '../../client/client.ts'
import { findMinter, hasPassword, isPlaintext, mayHaveAccess } from '../../client/password-state.ts'
import { findExpiry } from '../../core/expired.ts'
import { visible } from '../../core/text.ts'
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
    unconfirmed: `The revocation of ${name} is stored, but not confirmed`,
    ineffective: `The revocation of ${name} has not taken effect`,
    superseded: `${name} has changed since the revocation`,
  }[stage]
}

export function describeLoss(verb: Verb, shown: Credential, now: number): string {
  const loss = describeOldPassword(verb, shown, now)
  return hasTeamsName(shown) ? `${loss} Other team members are not affected.` : loss
}

function describeOldPassword(verb: Verb, shown: Credential, now: number): string {
  const user = visible(shown.spec.user)
  if (!hasPassword(shown)) return describeNoPassword(shown, user)
  const [minter, { at }] = [findMinter(shown), shown.status.password]
  const origin =
    minter && at ? `that ${visible(minter)} minted ${relative(at, now)}` : 'that was set elsewhere'
  return `This ${verb === 'mint' ? 'replaces' : 'revokes'} the password ${origin}. It will stop working for user ${user} once the database applies the change.`
}

function describeNoPassword(shown: Credential, user: string): string {
  if (mayHaveAccess(shown))
    return `The database has not confirmed the ${findExpiry(shown) ? 'expiry' : 'last revocation'}. The old password for user ${user} may still work.`
  if (isPlaintext(shown) && shown.status.password.origin === 'Revoked')
    return `The password for user ${user} ${findExpiry(shown) ? 'has expired' : 'was revoked'}, but the one in the account Secret is still valid.`
  return `User ${user} has no known valid password.`
}
