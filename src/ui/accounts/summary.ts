/** The account summary that the web UI shows in the table and in the detail view. */
import { findApplied, lacksAccountSet } from '../../client/applied.ts'
import type { Credential } from '../../client/client.ts'
import { isWholeTeam } from '../teams/people.ts'
import type { Labelled } from '../tone.ts'

/** Whether somebody may know a password of the account. That is assumed for an origin that a later version adds. */
export function hasPassword({ status: { password } }: Credential): boolean {
  return password.origin === 'NotIssued' ? password.setElsewhere === true : password.origin !== 'Revoked'
}

/** Whether somebody may be able to log in. A revoked password still counts until the engine has confirmed the revocation. */
export function mayHaveAccess(credential: Credential): boolean {
  const isRevoked = credential.status.password.origin === 'Revoked'
  return isRevoked ? findApplied(credential)?.status !== 'True' : hasPassword(credential)
}

export function describeState(credential: Credential): Labelled {
  if (isWholeTeam(credential)) return { tone: 'neutral', label: 'Team' }
  const { origin, overdue, changedOutside } = credential.status.password
  if (overdue) return { tone: 'bad', label: 'Overdue' }
  if (changedOutside) return { tone: 'bad', label: 'Changed outside' }
  if (origin === 'Minted') return { tone: 'good', label: 'Minted' }
  if (origin === 'Revoked') return { tone: 'neutral', label: 'Revoked' }
  if (!hasPassword(credential)) return { tone: 'neutral', label: 'Not minted' }
  const isChosen = origin === 'Migrated' || origin === 'NotIssued'
  return { tone: 'waiting', label: isChosen ? 'Set elsewhere' : origin }
}

/** Describes whether the engine accepts a password for this account, as far as the engine reports it. */
export function describeWorks(credential: Credential): Labelled {
  const applied = findApplied(credential)
  const isRevoked = credential.status.password.origin === 'Revoked'
  // Only some engines expire a password on their own.
  if (credential.status.password.overdue) return { tone: 'waiting', label: 'May still work' }
  if (applied?.status === 'True' && isRevoked && isPlaintext(credential))
    return { tone: 'waiting', label: 'In the Secret' }
  if (applied?.reason === 'UnlistedReplicas') return { tone: 'waiting', label: 'Sessions may survive' }
  if (applied?.status === 'True')
    return isRevoked ? { tone: 'neutral', label: 'Rejected' } : { tone: 'good', label: 'Works' }
  if (applied?.status === 'False') {
    if (applied.reason !== 'Pending' && !lacksAccountSet(applied))
      return { tone: 'bad', label: 'Not applied' }
    return { tone: 'waiting', label: isRevoked ? 'May still work' : 'Pending' }
  }
  if (isWholeTeam(credential)) return { tone: 'neutral', label: 'Per person' }
  return { tone: 'neutral', label: hasPassword(credential) || isRevoked ? 'Not reported' : 'No password' }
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

/** Shortens a username for a narrow column: `system:serviceaccount:ci:deploy` becomes `ci:deploy`. */
export const shortenUser = (username: string): string => username.replace(/^system:serviceaccount:/, '')
