/** The dialog's messages about whose password changes. Under a team's name, it is only the caller's own. */
import type { Credential } from '../../client/client.ts'
import { visible } from '../../core/text.ts'
import { findMinter, hasPassword, isPlaintext, mayHaveAccess } from '../accounts/summary.ts'
import { hasTeamsName } from '../teams/people.ts'
import { relative } from '../time.ts'

type Verb = 'mint' | 'revoke'

export function titleBefore(verb: Verb, shown: Credential): string {
  const { name } = shown.metadata
  if (hasTeamsName(shown)) return `${verb === 'mint' ? 'Mint' : 'Revoke'} your password for ${name}`
  return verb === 'mint' ? `Mint a password for ${name}` : `Revoke the password of ${name}`
}

export function titleAfter(verb: Verb, shown: Credential): string {
  const { name } = shown.metadata
  if (verb === 'mint') return `Your password for ${name}`
  return hasTeamsName(shown) ? `You have revoked your password for ${name}` : `You have revoked ${name}`
}

export function describeLoss(verb: Verb, shown: Credential, now: number): string {
  const loss = describeOldPassword(verb, shown, now)
  return hasTeamsName(shown) ? `${loss} The other people in the team keep their passwords.` : loss
}

function describeOldPassword(verb: Verb, shown: Credential, now: number): string {
  const user = visible(shown.spec.user)
  if (!hasPassword(shown)) return describeNoPassword(shown, user)
  const [minter, { at }] = [findMinter(shown), shown.status.password]
  const origin =
    minter && at ? `that ${visible(minter)} minted ${relative(at, now)}` : 'that was set elsewhere'
  return `This ${verb === 'mint' ? 'replaces' : 'ends'} the password ${origin}. It stops working for the user ${user} once the database has applied the change.`
}

function describeNoPassword(shown: Credential, user: string): string {
  if (mayHaveAccess(shown))
    return `The database has not confirmed the last revoke, so the old password of the user ${user} may still work.`
  if (isPlaintext(shown) && shown.status.password.origin === 'Revoked')
    return `The password of the user ${user} is revoked, but the one in the account’s Secret logs in.`
  return `mintonce knows of no password that works for the user ${user}.`
}
