/**
 * Decides whether somebody can still use an account. The plugins, `mintonce access`, `doctor` and the web UI all ask this
 * function, so that they cannot disagree. Doubt counts as access: `Ended` needs evidence from the engine.
 */
import { findExpiry } from '../core/expired.ts'
import { SESSIONS_STAY } from '../core/kept-sessions.ts'
import { ENDED_BY_DELETION } from '../core/stale-password.ts'
import { describeUnchecked, UNLISTED_REPLICAS } from '../core/unchecked-replicas.ts'
import type { Credential } from './api.ts'
import { findApplied } from './applied.ts'
import { isPlaintext } from './password-state.ts'

/** How long an expiry may take before it counts as overdue. On Knative, a CronJob has to start first. */
export const EXPIRY_SLACK_MS = 180_000

/** What each reason implies. A reason belongs to exactly one outcome. */
const OUTCOMES = {
  NoPassword: { password: 'None' },

  Applied: { password: 'Works' },
  SetElsewhere: { password: 'Works' },

  NotApplied: { password: 'MayWork' },
  NotReported: { password: 'MayWork' },
  RevocationNotApplied: { password: 'MayWork' },
  RevocationNotReported: { password: 'MayWork' },
  UncheckedReplica: { password: 'MayWork' },
  ChangedOutside: { password: 'MayWork' },
  PlaintextInSecret: { password: 'MayWork' },
  Stale: { password: 'MayWork' },
  Expiring: { password: 'MayWork' },
  Overdue: { password: 'MayWork' },

  RevocationUnfinished: { password: 'Ended', sessions: 'MayRemain' },
  SessionsKept: { password: 'Ended', sessions: 'MayRemain' },
  UnlistedReplicas: { password: 'Ended', sessions: 'MayRemain' },
  SessionsNotManaged: { password: 'Ended', sessions: 'MayRemain' },

  Revoked: { password: 'Ended', sessions: 'Ended' },
  Expired: { password: 'Ended', sessions: 'Ended' },
  LockedByDeletion: { password: 'Ended', sessions: 'Ended' },
} as const

export type VerdictReason = keyof typeof OUTCOMES

export interface Verdict {
  readonly password: 'None' | 'Works' | 'MayWork' | 'Ended'
  /** Only for a password that has ended. */
  readonly sessions?: 'Ended' | 'MayRemain'
  readonly reason: VerdictReason
  /** Explains the reason, and says what to do if anything is in doubt. It starts in lowercase, and has no period. */
  readonly message: string
  /** The earliest known time at which the password has ended, or will. */
  readonly end?: string
}

export interface Circumstances {
  readonly now: number
  /** For a member: their team's own Credential, which alone has `lockedAt` after the AccountSet was deleted. */
  readonly team?: Pick<Credential, 'status'> | undefined
}

type Finding = readonly [VerdictReason, string]

export function judgeAccess(credential: Credential, { now, team }: Circumstances): Verdict {
  // An AccountSet that reports on the account exists again, and has yet to remove the annotation.
  const isReported = findApplied(credential)?.status === 'True'
  const lockedAt = isReported ? undefined : (credential.status.lockedAt ?? team?.status.lockedAt)
  const [reason, message] = lockedAt ? judgeLocked(credential) : judgeReported(credential, now)
  const end = reason === 'NoPassword' ? undefined : findEnd(credential, lockedAt)
  return { ...OUTCOMES[reason], reason, message, ...(end && { end }) }
}

/** Whether somebody may be able to log in, or may still be connected. */
export const mayHaveAccess = ({ password, sessions }: Verdict): boolean =>
  password === 'Works' || password === 'MayWork' || sessions === 'MayRemain'

/** Whether the doubt about sessions comes from the setup, so that no revocation can remove it. */
export const neverEndsSessions = ({ reason }: Verdict): boolean =>
  reason === 'SessionsKept' || reason === 'UnlistedReplicas' || reason === 'SessionsNotManaged'

const NO_PASSWORD: Finding = ['NoPassword', 'no password has been minted']

/** A team's own Credential has no user. When a member reads it by name, it shows their account instead. */
const isWholeTeam = ({ spec }: Credential): boolean => spec.team !== undefined && spec.person === undefined

function judgeLocked(credential: Credential): Finding {
  if (isWholeTeam(credential) || credential.status.history.length === 0) return NO_PASSWORD
  return ['LockedByDeletion', 'the operator locked the user when its AccountSet was deleted']
}

function judgeReported(credential: Credential, now: number): Finding {
  const { password, uncheckedReplicas, staysLocked } = credential.status
  const applied = findApplied(credential)
  const isStale = applied?.reason === 'Stale'
  if (isWholeTeam(credential)) return NO_PASSWORD
  if (uncheckedReplicas && (password.origin === 'Revoked' || isStale || staysLocked))
    return ['UncheckedReplica', toClause(describeUnchecked(uncheckedReplicas))]
  if (staysLocked)
    return [
      'RevocationUnfinished',
      `the user is locked, but its revocation is unfinished: ${applied?.message}`,
    ]
  if (password.setElsewhere)
    return [
      'SetElsewhere',
      'the user has a password that its Secret does not have. Mint or revoke to replace it',
    ]
  if (isStale) return judgeStale(credential, applied.message)
  // A database keeps its password when somebody removes the value from the Secret.
  if (password.origin === 'NotIssued')
    return password.changedOutside ? ['ChangedOutside', password.message ?? 'revoke it'] : NO_PASSWORD
  return password.origin === 'Revoked' ? judgeRevoked(credential, now) : judgeLive(credential, now)
}

/** The password in the Secret has ended. After a restore, the user may have a newer one, which is reported only for an entry. */
function judgeStale(credential: Credential, message: string): Finding {
  if (message.includes(ENDED_BY_DELETION))
    return judgeSessions(credential, [
      'LockedByDeletion',
      'the password was revoked when its AccountSet was deleted',
    ])
  return credential.spec.person === undefined
    ? judgeSessions(credential, [
        'Revoked',
        'the password was revoked, and a restore has brought back its Secret',
      ])
    : ['Stale', 'the Secret is from a backup, and the user may have a newer password. Revoke it']
}

function judgeRevoked(credential: Credential, now: number): Finding {
  const applied = findApplied(credential)
  const expiredAt = findExpiry(credential)
  if (isPlaintext(credential))
    return [
      'PlaintextInSecret',
      'revoking has stored another plaintext password in the account Secret, which works for whoever may read it',
    ]
  if (applied?.status === 'True')
    return judgeSessions(
      credential,
      expiredAt ? ['Expired', 'the password has expired'] : ['Revoked', 'the password is revoked'],
    )
  if (applied?.reason === 'Pending' && isRecent(expiredAt, now)) return EXPIRING
  const reason = applied?.status === 'False' ? 'RevocationNotApplied' : 'RevocationNotReported'
  return [reason, `the revocation is not confirmed: ${applied?.message ?? NOT_REPORTED}`]
}

/** Qualifies an ended password if its sessions may have survived. */
function judgeSessions({ spec, status }: Credential, ended: Finding): Finding {
  if (spec.accountSet === undefined)
    return [
      'SessionsNotManaged',
      'only an AccountSet terminates sessions: see "Open sessions" in docs/operations/leaked-passwords.md',
    ]
  if (status.keepsSessions) return ['SessionsKept', SESSIONS_STAY]
  return status.hasUnlistedReplicas ? ['UnlistedReplicas', toClause(UNLISTED_REPLICAS)] : ended
}

/** Any origin other than `NotIssued` and `Revoked` is a password that somebody knows, even one that a later version adds. */
function judgeLive(credential: Credential, now: number): Finding {
  const { overdue, expiresAt, message } = credential.status.password
  const applied = findApplied(credential)
  if (overdue) return isRecent(expiresAt, now) ? EXPIRING : ['Overdue', message ?? 'revoke it']
  if (applied?.status === 'True') return ['Applied', message ?? 'the password works']
  return [applied?.status === 'False' ? 'NotApplied' : 'NotReported', applied?.message ?? NOT_REPORTED]
}

const EXPIRING: Finding = ['Expiring', 'the password has just expired, and is being revoked']
const NOT_REPORTED = 'the engine does not report its status'

const isRecent = (time: string | undefined, now: number): boolean =>
  time !== undefined && now - Date.parse(time) < EXPIRY_SLACK_MS

const toClause = (sentence: string): string =>
  `${sentence.charAt(0).toLowerCase()}${sentence.slice(1).replace(/\.$/, '')}`

/** The times are in UTC with one format, so they sort as text. */
function findEnd(credential: Credential, lockedAt: string | undefined): string | undefined {
  const { origin, at, expiresAt } = credential.status.password
  const ofPassword = origin === 'Revoked' ? (findExpiry(credential) ?? at) : expiresAt
  return [ofPassword, lockedAt].filter((time) => time !== undefined).toSorted()[0]
}
