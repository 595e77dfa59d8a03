/** Words the progress of a new password or a revocation. `client/applied.ts` follows the change, and the verdict decides its outcome. */

import {
  findApplied,
  findBlocker,
  isAppliedByRemoval,
  isSuperseded,
  judgeCondition,
  lacksAccountSet,
} from '../../client/applied.ts'
import type { Credential, Issued } from '../../client/client.ts'
import { type Circumstances, judgeAccess, type Verdict, type VerdictReason } from '../../client/verdict.ts'
import { isAbandoned, type Judged, judge } from '../accounts/judged.ts'
import { hasExpired, hasLivePassword } from '../accounts/summary.ts'
import type { Live } from '../poll.ts'
import type { Labelled } from '../tone.ts'
import type { IssueRequest } from './request.ts'

/**
 * How far a change has come. Two stages mean that a revocation is applied, but leaves access: `partial` through sessions,
 * and `plaintext` through the account Secret.
 */
export type Stage =
  'waiting' | 'applied' | 'partial' | 'plaintext' | 'unconfirmed' | 'ineffective' | 'superseded'

export interface Progress extends Labelled {
  readonly stage: Stage
  readonly detail?: string | undefined
  /** The time to count down to. Only set while the new password works, or may still come to. */
  readonly expiresAt?: string | undefined
}

interface Change extends IssueRequest {
  readonly issued: Issued['status']
}

const WAITING: Progress = { stage: 'waiting', tone: 'waiting', label: 'Waiting for the database' }
const WORKS: Progress = { stage: 'applied', tone: 'good', label: 'The password works' }
const EXPIRED: Progress = { stage: 'superseded', tone: 'bad', label: 'The password has expired' }
const ineffective = (label: string): Progress => ({ stage: 'ineffective', tone: 'bad', label })
const unconfirmed = (label: string): Progress => ({ stage: 'unconfirmed', tone: 'neutral', label })
const STILL_WORKS = ineffective('Not applied: assume that the old password still works')
const REJECTED: Progress = { stage: 'applied', tone: 'good', label: 'The old password is rejected' }
const partial = (label: string): Progress => ({ stage: 'partial', tone: 'waiting', label })
const SESSIONS_STAY = partial('The old password is rejected, but open sessions stay')

/** The outcomes of a revocation that the engine has applied. */
const AFTER_REVOCATION: Partial<Record<VerdictReason, Progress>> = {
  Revoked: REJECTED,
  Expired: REJECTED,
  SessionsKept: SESSIONS_STAY,
  SessionsNotManaged: SESSIONS_STAY,
  UnlistedReplicas: partial('Revoked on the primary, but sessions may survive on a replica'),
  PlaintextInSecret: {
    stage: 'plaintext',
    tone: 'waiting',
    label: 'The old password is rejected, but the one in the Secret works',
  },
}

export function describeProgress(
  change: Change,
  { value: current, failure }: Pick<Live<Credential>, 'value' | 'failure'>,
  circumstances: Circumstances,
): Progress {
  const { verb, shown, issued } = change
  const account = current && judge(current, circumstances)
  if (account && isAbandoned(account)) {
    const locked: Progress = verb === 'mint' ? ineffective('The user is locked') : REJECTED
    return { ...locked, detail: account.verdict.message }
  }
  // The Credential cannot show this. The dialog has a warning with the cause.
  if (issued.applied === false) return ineffective('Stored, but it has no effect')
  if (failure?.code === 404 && !current && isAppliedByRemoval(issued))
    return describeRevoked(judgeAsRevoked(shown, issued, circumstances.now))
  if (!account) return unconfirmed('Stored, but the account can no longer be read')

  if (account.credential.metadata.resourceVersion === shown.metadata.resourceVersion) {
    const blocker = findBlocker({ status: issued })
    return blocker ? { ...STILL_WORKS, detail: blocker.message } : { ...WAITING, expiresAt: issued.expiresAt }
  }
  const progress = describeNewRead(change, account)
  const isRunning = verb === 'mint' && progress.stage !== 'superseded' && hasLivePassword(account)
  return isRunning ? { ...progress, expiresAt: account.verdict.end } : progress
}

function describeNewRead({ verb, issued }: Change, account: Judged): Progress {
  const { credential: current } = account
  const { by, origin } = current.status.password
  if (verb === 'mint' && hasExpired(current)) return EXPIRED
  if (isSuperseded(issued, current)) {
    const label = origin === 'Revoked' ? 'Revoked afterward' : 'Replaced afterward'
    return { stage: 'superseded', tone: 'bad', label, detail: by && `by ${by}` }
  }

  const applied = findApplied(current)
  const isSlotTaken = verb === 'revoke' && origin !== 'Revoked'
  const detail = isSlotTaken ? 'Another job has taken the slot since.' : applied?.message
  const condition = judgeCondition(applied, issued.accountSet)
  if (condition === 'applied') return { ...describeApplied(verb, account), detail }
  if (condition === 'unreported')
    return { ...unconfirmed('Stored, but the engine does not report its status'), detail }
  if (findBlocker({ status: issued }) || lacksAccountSet(applied)) return { ...STILL_WORKS, detail }
  // The failure of another operator may be about the previous password. It is shown for as long as it lasts.
  const hasFailed = condition === 'failed' || (applied?.status === 'False' && applied.reason !== 'Pending')
  return { ...(hasFailed ? ineffective('Not applied') : WAITING), detail }
}

function describeApplied(verb: Change['verb'], { credential, verdict, now }: Judged): Progress {
  if (verb === 'mint') return verdict.reason === 'Applied' ? WORKS : WAITING
  const isRevoked = credential.status.password.origin === 'Revoked'
  return describeRevoked(isRevoked ? verdict : judgeAsRevoked(credential, credential.status, now))
}

const describeRevoked = ({ reason }: Verdict): Progress => AFTER_REVOCATION[reason] ?? WAITING

/**
 * Judges an account as if its revocation were applied. No Credential shows that state before the request, after the
 * account's removal, or once another job has taken the slot.
 */
export function judgeAsRevoked(
  credential: Credential,
  { keepsSessions, hasUnlistedReplicas }: Pick<Issued['status'], 'keepsSessions' | 'hasUnlistedReplicas'>,
  now: number,
): Verdict {
  const status = {
    password: { origin: 'Revoked' },
    history: [],
    conditions: [{ type: 'Applied', status: 'True', reason: 'Applied', message: '' }],
    ...(keepsSessions && { keepsSessions }),
    ...(hasUnlistedReplicas && { hasUnlistedReplicas }),
  } as const
  return judgeAccess({ ...credential, status }, { now })
}
