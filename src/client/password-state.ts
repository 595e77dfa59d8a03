/** What a Credential tells about the origin of its password. For whether it works, see `verdict.ts`. */
import type { Credential } from './api.ts'

/** Whether somebody may know a password of the account. That is assumed for an origin that a later version adds. */
export function hasPassword({ status: { password } }: Credential): boolean {
  return password.origin === 'NotIssued' ? password.setElsewhere === true : password.origin !== 'Revoked'
}

export const isPlaintext = ({ spec }: Credential): boolean => spec.format === 'plaintext'

/** When the current password was set. Undefined if there is no password or the time was not recorded. */
export const findBirth = (credential: Credential): string | undefined =>
  hasPassword(credential) ? credential.status.password.at : undefined

/** Who minted the current password. */
export const findMinter = ({ status: { password } }: Credential): string | undefined =>
  password.origin === 'Minted' ? password.by : undefined

/** The reason given for the last operation. Undefined if the password was changed externally afterward. */
export const findReason = ({ status: { password, history } }: Credential): string | undefined =>
  password.at === undefined ? undefined : history[0]?.reason
