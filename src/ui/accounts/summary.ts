/** The account summary that the web UI shows in the table and in the detail view. */
import { findApplied, lacksAccountSet } from '../../client/applied.ts'
import type { Credential } from '../../client/client.ts'
import { hasPassword, isPlaintext } from '../../client/password-state.ts'
import { findExpiry } from '../../core/expired.ts'
import { isWholeTeam } from '../teams/people.ts'
import { secondsUntil } from '../time.ts'
import type { Labelled } from '../tone.ts'

export function describeState(credential: Credential): Labelled {
  if (isWholeTeam(credential)) return { tone: 'neutral', label: 'Team' }
  const { origin, overdue, changedOutside } = credential.status.password
  if (findExpiry(credential)) return { tone: 'neutral', label: 'Expired' }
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
  if (credential.status.lockedAt) return { tone: 'neutral', label: 'Locked' }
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
    if (isRevoked) return { tone: 'waiting', label: 'May still work' }
    // The engine may have applied the password long ago. An AccountSet that is missing, for example, reports nothing.
    return { tone: 'waiting', label: hasPassword(credential) ? 'May work' : 'Pending' }
  }
  if (isWholeTeam(credential)) return { tone: 'neutral', label: 'Per person' }
  return { tone: 'neutral', label: hasPassword(credential) || isRevoked ? 'Not reported' : 'No password' }
}

/** When the password expires, or has expired. */
export const findEnd = (credential: Credential): string | undefined =>
  findExpiry(credential) ?? credential.status.password.expiresAt

/** Whether the end date of the account or its team has passed. */
export const hasEnded = ({ spec: { notAfter } }: Credential, now: number): boolean =>
  notAfter !== undefined && secondsUntil(notAfter, now) <= 0

const LOGIN_CONTROLLER = /^system:serviceaccount:[^:]+:mintonce-logins$/

/** Whether a Login uses the account. With `--consent rbac`, the account names none, and only its history shows that. */
export const belongsToLogin = ({ spec, status }: Credential): boolean =>
  spec.deliverTo !== undefined ||
  LOGIN_CONTROLLER.test(status.history.find(({ operation }) => operation === 'Mint')?.by ?? '')

/** Shortens a username for a narrow column: `system:serviceaccount:ci:deploy` becomes `ci:deploy`. */
export const shortenUser = (username: string): string => username.replace(/^system:serviceaccount:/, '')
