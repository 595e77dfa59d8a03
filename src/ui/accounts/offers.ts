/**
 * Chooses the mint and revoke buttons on the page of an account. Minting is not offered for an account that a Login
 * uses, or under the name of a team member, who mints under the team's name. Permissions are not considered.
 */
import type { Credential } from '../../client/client.ts'
import { hasPersonsName, hasTeamsName } from '../teams/people.ts'
import { hasPassword } from './summary.ts'

/** The labels of an account's buttons. A button without a label is not offered. */
export interface Offers {
  readonly mint?: string | undefined
  readonly revoke?: string | undefined
}

export function chooseOffers(credential: Credential): Offers {
  if (hasTeamsName(credential))
    return { mint: 'Mint my password…', revoke: hasPassword(credential) ? 'Revoke my password…' : undefined }
  const belongsToLogin = credential.spec.deliverTo !== undefined
  const isMintable = !belongsToLogin && !hasPersonsName(credential)
  return { mint: isMintable ? 'Mint…' : undefined, revoke: 'Revoke…' }
}
