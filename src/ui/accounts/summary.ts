/** The account summary that the web UI shows in the table and in the detail view. */
import { findApplied, lacksAccountSet } from '../../client/applied.ts'
import type { Credential } from '../../client/client.ts'
import { hasPassword } from '../../client/password-state.ts'
import type { VerdictReason } from '../../client/verdict.ts'
import { findExpiry } from '../../core/expired.ts'
import { isWholeTeam } from '../teams/people.ts'
import { secondsUntil } from '../time.ts'
import type { Labelled } from '../tone.ts'
import { isAbandoned, type Judged } from './judged.ts'

/** Describes where the password came from. */
export function describeState({ credential, verdict }: Judged): Labelled {
  if (isWholeTeam(credential)) return { tone: 'neutral', label: 'Team' }
  const { origin, changedOutside } = credential.status.password
  if (verdict.reason === 'Overdue') return { tone: 'bad', label: 'Overdue' }
  if (hasExpired(credential)) return { tone: 'neutral', label: 'Expired' }
  if (changedOutside) return { tone: 'bad', label: 'Changed outside' }
  if (origin === 'Minted') return { tone: verdict.reason === 'Applied' ? 'good' : 'neutral', label: 'Minted' }
  if (origin === 'Revoked') return { tone: 'neutral', label: 'Revoked' }
  if (!hasPassword(credential)) return { tone: 'neutral', label: 'Not minted' }
  const isChosen = origin === 'Migrated' || origin === 'NotIssued'
  return { tone: 'waiting', label: isChosen ? 'Set elsewhere' : origin }
}

const WORKS: Labelled = { tone: 'good', label: 'Works' }
const MAY_STILL_WORK: Labelled = { tone: 'waiting', label: 'May still work' }
const SESSIONS_MAY_SURVIVE: Labelled = { tone: 'waiting', label: 'Sessions may survive' }
const REJECTED: Labelled = { tone: 'neutral', label: 'Rejected' }
const LOCKED: Labelled = { tone: 'neutral', label: 'Locked' }

/** For a doubt that is normal, or that every revocation in this setup leaves. */
const calm = ({ label }: Labelled): Labelled => ({ tone: 'neutral', label })

/** These labels are also in the CSV file, where scripts may depend on them. */
const LABELS: Readonly<Record<VerdictReason, Labelled>> = {
  NoPassword: { tone: 'neutral', label: 'No password' },
  Applied: WORKS,
  SetElsewhere: WORKS,
  NotApplied: { tone: 'waiting', label: 'May work' },
  NotReported: { tone: 'neutral', label: 'Not reported' },
  RevocationNotApplied: MAY_STILL_WORK,
  RevocationNotReported: calm(MAY_STILL_WORK),
  RevocationUnfinished: MAY_STILL_WORK,
  UncheckedReplica: MAY_STILL_WORK,
  ChangedOutside: MAY_STILL_WORK,
  PlaintextInSecret: { tone: 'waiting', label: 'In the Secret' },
  Stale: MAY_STILL_WORK,
  Expiring: calm(MAY_STILL_WORK),
  Overdue: MAY_STILL_WORK,
  SessionsKept: SESSIONS_MAY_SURVIVE,
  UnlistedReplicas: SESSIONS_MAY_SURVIVE,
  SessionsNotManaged: calm(SESSIONS_MAY_SURVIVE),
  Revoked: REJECTED,
  Expired: REJECTED,
  LockedByDeletion: LOCKED,
}

/** Labels the verdict on an account. Unless the verdict is certain, a failure that somebody must fix takes precedence. */
export function describeWorks(account: Judged): Labelled {
  const { credential, verdict } = account
  if (isAbandoned(account)) return LOCKED
  const isCertain = verdict.password === 'Works' || verdict.password === 'Ended'
  if (!isCertain && hasFailed(credential)) return { tone: 'bad', label: 'Not applied' }
  if (isWholeTeam(credential)) return { tone: 'neutral', label: 'Per person' }
  const isRetired = verdict.password === 'Ended' && credential.status.history[0]?.isRetirement
  return isRetired ? calm(LABELS[verdict.reason]) : LABELS[verdict.reason]
}

function hasFailed(credential: Credential): boolean {
  const applied = findApplied(credential)
  return applied?.status === 'False' && applied.reason !== 'Pending' && !lacksAccountSet(applied)
}

/** Explains the verdict. The engine's own words say more where the verdict only confirms them. */
export function explainVerdict({ credential, verdict }: Judged): string {
  const isConfirmation = ['NoPassword', 'Applied', 'Revoked', 'Expired'].includes(verdict.reason)
  return (isConfirmation && findApplied(credential)?.message) || verdict.message
}

/** Whether the account has a password that was neither revoked nor ended in another way. */
export const hasLivePassword = ({ credential, verdict }: Judged): boolean =>
  hasPassword(credential) && verdict.password !== 'Ended'

/** Whether the password's expiry time has passed, even if it has not been revoked yet. */
export const hasExpired = (credential: Credential): boolean =>
  credential.status.password.overdue === true || findExpiry(credential) !== undefined

/** When the password ends, or has ended. */
export const findEnd = ({ verdict }: Judged): string | undefined => verdict.end

/** The Credential's own message. The mint service starts it with "overdue" as soon as a password expires, which is no news. */
export function findMessage({ credential, verdict }: Judged): string | undefined {
  const { overdue, message } = credential.status.password
  return overdue && verdict.reason !== 'Overdue' ? message?.split('; ').slice(1).join('; ') : message
}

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
