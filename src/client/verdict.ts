/**
 * Decides whether somebody can still use an account. The plugins, `mintonce access`, `doctor` and the web UI all ask this
 * function, so that they cannot disagree. Doubt counts as access: `Ended` needs evidence from the engine.
 */
import { findExpiry, findExpiryInHistory } from '../core/expired.ts'
import { LEFT_SESSIONS_OPEN, SESSIONS_STAY } from '../core/kept-sessions.ts'
import { ENDED_BY_DELETION } from '../core/stale-password.ts'
import { parseTimestamp } from '../core/text.ts'
import { describeUnchecked, UNLISTED_REPLICAS } from '../core/unchecked-replicas.ts'
import type { Condition, Credential } from './api.ts'
import { findApplied, lacksAccountSet } from './applied.ts'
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
  RevocationUnfinished: { password: 'MayWork' },
  UncheckedReplica: { password: 'MayWork' },
  ChangedOutside: { password: 'MayWork' },
  PlaintextInSecret: { password: 'MayWork' },
  Stale: { password: 'MayWork' },
  Expiring: { password: 'MayWork' },
  Overdue: { password: 'MayWork' },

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
type SessionFacts = Pick<Credential['status'], 'keepsSessions' | 'hasUnlistedReplicas'>

export function judgeAccess(credential: Credential, { now, team }: Circumstances): Verdict {
  const lockedAt = findLock(credential, team)
  const verdict = toVerdict(lockedAt ? judgeLocked(credential) : judgeReported(credential, now))
  const end = findEnd(credential, verdict, lockedAt)
  return end ? { ...verdict, end } : verdict
}

/** Returns `judgeAccess` for the Credentials of one list, in which it finds each member's team. */
export function judgeAmong(listed: readonly Credential[], now: number): (credential: Credential) => Verdict {
  const keyOf = ({ metadata, spec }: Credential) => `${metadata.namespace}/${spec.team}`
  const teams = new Map(listed.filter(isWholeTeam).map((team) => [keyOf(team), team]))
  return (credential) => judgeAccess(credential, { now, team: teams.get(keyOf(credential)) })
}

/**
 * The verdict on any revocation that the AccountSet applies, if it cannot terminate all sessions. This is for a caller
 * whose revocation no Credential shows, because the account was removed or has a new password.
 */
export function judgeKeptSessions(facts: SessionFacts): Verdict | undefined {
  const finding = findKeptSessions(facts)
  return finding && toVerdict(finding)
}

export const mayLogIn = ({ password }: Verdict): boolean => password === 'Works' || password === 'MayWork'

/** Whether somebody may be able to log in, or may still be connected. */
export const mayHaveAccess = (verdict: Verdict): boolean =>
  mayLogIn(verdict) || verdict.sessions === 'MayRemain'

/** Whether the doubt about sessions comes from the setup, rather than from a revocation that has gone wrong. */
export const neverEndsSessions = ({ reason }: Verdict): boolean =>
  reason === 'SessionsKept' || reason === 'UnlistedReplicas' || reason === 'SessionsNotManaged'

const toVerdict = ([reason, message]: Finding): Verdict => ({ ...OUTCOMES[reason], reason, message })

const NO_PASSWORD: Finding = ['NoPassword', 'no password has been minted']

/** A team's own Credential has no user. When a member reads it by name, it shows their account instead. */
const isWholeTeam = ({ spec }: Credential): boolean => spec.team !== undefined && spec.person === undefined

/** When the deletion of the AccountSet locked the user, unless something has happened since that could unlock it. */
function findLock(credential: Credential, team: Circumstances['team']): string | undefined {
  const lockedAt = credential.status.lockedAt ?? team?.status.lockedAt
  if (lockedAt === undefined) return undefined
  const applied = findApplied(credential)
  // An AccountSet that reports on the account exists again, and has yet to remove the annotation.
  if (applied?.status === 'True' || applied?.reason === 'Stale' || applied?.reason === 'Failed')
    return undefined
  // A later password starts to work as soon as the AccountSet returns, unless it was revoked before that.
  const hasLaterMint = credential.status.history.some(
    ({ operation, at }) => operation === 'Mint' && at > lockedAt,
  )
  return hasLaterMint && !lacksAccountSet(applied) ? undefined : lockedAt
}

/** The operator records a lock only if it has terminated all sessions too. */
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
  // The lock ends no password. A replica may not have it, and the other password of a dual pair works again afterward.
  if (staysLocked)
    return [
      'RevocationUnfinished',
      `the user is locked on the primary until a revocation has finished: ${toReport(applied)}`,
    ]
  if (password.setElsewhere)
    return [
      'SetElsewhere',
      'the user has a password that its Secret does not have. Mint or revoke to replace it',
    ]
  if (isStale) return judgeStale(credential, applied.message)
  if (password.origin === 'NotIssued') return judgeEmpty(credential, now)
  return password.origin === 'Revoked' ? judgeRevoked(credential, now) : judgeLive(credential, now)
}

/** A database keeps its password when somebody removes the value from the Secret. An AccountSet checks that for an entry. */
function judgeEmpty(credential: Credential, now: number): Finding {
  const { spec, status } = credential
  const isEntry = spec.accountSet !== undefined && spec.person === undefined
  if (!status.password.changedOutside || (isEntry && findApplied(credential)?.reason === 'NoPassword'))
    return NO_PASSWORD
  return status.password.overdue
    ? judgeLive(credential, now)
    : ['ChangedOutside', status.password.message ?? 'revoke it']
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
  return [reason, `the revocation is not confirmed: ${toReport(applied)}`]
}

/** Qualifies an ended password if its sessions may have survived. */
function judgeSessions(credential: Credential, ended: Finding): Finding {
  if (credential.spec.accountSet === undefined)
    return [
      'SessionsNotManaged',
      'only an AccountSet terminates sessions: see "Open sessions" in docs/operations/leaked-passwords.md',
    ]
  const kept = findKeptSessions(credential.status)
  if (kept) return kept
  // MySQL and MariaDB cannot tell a replica from another reader of the binary log, so only the message has that doubt.
  if (findApplied(credential)?.message.includes(UNLISTED_REPLICAS)) return UNLISTED
  return isOnlyRetired(credential) ? RETIRED : ended
}

function findKeptSessions({ keepsSessions, hasUnlistedReplicas }: SessionFacts): Finding | undefined {
  if (keepsSessions) return ['SessionsKept', SESSIONS_STAY]
  return hasUnlistedReplicas && UNLISTED
}

const UNLISTED: Finding = [
  'UnlistedReplicas',
  `the revocation does not reach every server. ${UNLISTED_REPLICAS}`,
]

const RETIRED: Finding = [
  'SessionsKept',
  'a rotation has retired this dual password, which keeps its sessions. To terminate them, run "mintonce rotate --leaked"',
]

/** Whether a Login has retired a dual password, and nobody had revoked it before. */
const isOnlyRetired = (credential: Credential): boolean =>
  findApplied(credential)?.message.includes(LEFT_SESSIONS_OPEN) === true &&
  credential.status.history.find(({ isRetirement }) => !isRetirement)?.operation !== 'Revoke'

/** Any origin other than `NotIssued` and `Revoked` is a password that somebody knows, even one that a later version adds. */
function judgeLive(credential: Credential, now: number): Finding {
  const { overdue, expiresAt, message } = credential.status.password
  const applied = findApplied(credential)
  if (overdue) return isRecent(expiresAt, now) ? EXPIRING : ['Overdue', message ?? 'revoke it']
  if (applied?.status === 'True') return ['Applied', message ?? 'the password works']
  return [applied?.status === 'False' ? 'NotApplied' : 'NotReported', toReport(applied)]
}

const EXPIRING: Finding = ['Expiring', 'the password has just expired, and is being revoked']

const toReport = (applied: Condition | undefined): string =>
  applied?.message.replace(/\.$/, '') ?? 'the engine does not report its status'

const isRecent = (time: string | undefined, now: number): boolean =>
  now - (parseTimestamp(time ?? '') ?? 0) < EXPIRY_SLACK_MS

const toClause = (sentence: string): string =>
  `${sentence.charAt(0).toLowerCase()}${sentence.slice(1).replace(/\.$/, '')}`

/** With these reasons, the times in the Credential are not those of the password that may work. */
const WITHOUT_END: readonly VerdictReason[] = ['NoPassword', 'SetElsewhere', 'Stale', 'PlaintextInSecret']

/** The times are in UTC with one format, so they compare as text. */
function findEnd(credential: Credential, verdict: Verdict, lockedAt: string | undefined): string | undefined {
  if (WITHOUT_END.includes(verdict.reason)) return undefined
  const { origin, expiresAt, overdue } = credential.status.password
  const hasEndedEarly = verdict.password === 'Ended' && !overdue
  const times = origin === 'Revoked' ? listEndings(credential) : [hasEndedEarly ? undefined : expiresAt]
  return [...times, lockedAt].filter((time) => time !== undefined).toSorted()[0]
}

/** The times of everything that has ended a revoked password. A revocation can be repeated, or follow an end date. */
function listEndings(credential: Credential): readonly (string | undefined)[] {
  const { notAfter } = credential.spec
  const { password, history } = credential.status
  const mint = history.find(({ operation }) => operation === 'Mint')
  const revocations = history.slice(0, mint && history.indexOf(mint))
  return [
    findExpiry(credential) ?? password.at,
    ...revocations.map(({ at }, index) => findExpiryInHistory(history, index) ?? at),
    mint && notAfter && mint.at <= notAfter ? notAfter : undefined,
  ]
}
