/**
 * Chooses the mint and revoke buttons on the page of an account. Minting is not offered for an account that a Login
 * uses, for the old user of an import, after the end date, after a deleted AccountSet has locked the user, or under the name
 * of a team member, who mints under the team's name. `trial.ts` then checks the user's permissions.
 */
import { hasPassword } from '../../client/password-state.ts'
import { isOldUser } from '../../core/imported.ts'
import { hasPersonsName, hasTeamsName } from '../teams/people.ts'
import { isAbandoned, type Judged } from './judged.ts'
import { belongsToLogin, hasEnded } from './summary.ts'

/** The labels of an account's buttons. A button without a label is not offered. */
export interface Offers {
  readonly mint?: string | undefined
  readonly revoke?: string | undefined
}

export function chooseOffers(account: Judged): Offers {
  const { credential, now } = account
  const isMintable =
    !belongsToLogin(credential) &&
    !hasPersonsName(credential) &&
    !isOldUser(credential) &&
    !isAbandoned(account) &&
    !hasEnded(credential, now)
  if (!hasTeamsName(credential)) return { mint: isMintable ? 'Mint…' : undefined, revoke: 'Revoke…' }
  return {
    mint: isMintable ? 'Mint my password…' : undefined,
    revoke: hasPassword(credential) ? 'Revoke my password…' : undefined,
  }
}
