/** Words the progress of a new password or a revocation. `client/applied.ts` judges it, as it does for the plugins. */

import {
  findApplied,
  findBlocker,
  isAppliedByRemoval,
  isSuperseded,
  judgeCondition,
  lacksAccountSet,
} from '../../client/applied.ts'
import type { Credential, Issued } from '../../client/client.ts'
import { findExpiry } from '../../core/expired.ts'
import type { Live } from '../poll.ts'
import type { Labelled } from '../tone.ts'
import type { IssueRequest } from './request.ts'

/** How far a change has come. `partial` means that it is applied, but sessions may have survived. */
export type Stage = 'waiting' | 'applied' | 'partial' | 'unconfirmed' | 'ineffective' | 'superseded'

export interface Progress extends Labelled {
  readonly stage: Stage
  readonly detail?: string | undefined
}

interface Change extends IssueRequest {
  readonly issued: Issued['status']
}

const WAITING: Progress = { stage: 'waiting', tone: 'waiting', label: 'Waiting for the database' }
const EXPIRED: Progress = { stage: 'superseded', tone: 'bad', label: 'The password has expired' }
const ineffective = (label: string): Progress => ({ stage: 'ineffective', tone: 'bad', label })
const unconfirmed = (label: string): Progress => ({ stage: 'unconfirmed', tone: 'neutral', label })
const STILL_WORKS = ineffective('Not applied: assume that the old password still works')

export function describeProgress(
  change: Change,
  live: Pick<Live<Credential>, 'value' | 'failure'>,
): Progress {
  const { verb, shown, issued } = change
  const { value: current, failure } = live
  // The Credential cannot show this. The dialog has a warning with the cause.
  if (issued.applied === false) return ineffective('Stored, but it has no effect')
  if (failure?.code === 404 && !current && isAppliedByRemoval(issued)) return describeApplied(verb, issued)
  if (!current) return unconfirmed('Stored, but the account can no longer be read')
  const isOldRead = current.metadata.resourceVersion === shown.metadata.resourceVersion
  const blocker = findBlocker({ status: issued })
  if (isOldRead) return blocker ? { ...STILL_WORKS, detail: blocker.message } : WAITING
  return describeNewRead(change, current)
}

function describeNewRead({ verb, issued }: Change, current: Credential): Progress {
  const { by, origin, overdue } = current.status.password
  if (verb === 'mint' && (overdue || findExpiry(current))) return EXPIRED
  if (isSuperseded(issued, current)) {
    const label = origin === 'Revoked' ? 'Revoked afterward' : 'Replaced afterward'
    return { stage: 'superseded', tone: 'bad', label, detail: by && `by ${by}` }
  }

  const applied = findApplied(current)
  const isSlotTaken = verb === 'revoke' && origin !== 'Revoked'
  const detail = isSlotTaken ? 'Another job has taken the slot since.' : applied?.message
  const verdict = judgeCondition(applied, issued.accountSet)
  if (verdict === 'applied') return { ...describeApplied(verb, current.status), detail }
  if (verdict === 'unreported')
    return { ...unconfirmed('Stored, but the engine does not report its status'), detail }
  if (findBlocker({ status: issued }) || lacksAccountSet(applied)) return { ...STILL_WORKS, detail }
  // The failure of another operator may be about the previous password. It is shown for as long as it lasts.
  const hasFailed = verdict === 'failed' || (applied?.status === 'False' && applied.reason !== 'Pending')
  return { ...(hasFailed ? ineffective('Not applied') : WAITING), detail }
}

function describeApplied(
  verb: Change['verb'],
  { hasUnlistedReplicas, keepsSessions }: Pick<Issued['status'], 'hasUnlistedReplicas' | 'keepsSessions'>,
): Progress {
  const partial = (label: string): Progress => ({ stage: 'partial', tone: 'waiting', label })
  if (verb === 'mint') return { stage: 'applied', tone: 'good', label: 'The password works' }
  if (hasUnlistedReplicas) return partial('Revoked on the primary, but sessions may survive on a replica')
  if (keepsSessions) return partial('The old password is rejected, but open sessions stay')
  return { stage: 'applied', tone: 'good', label: 'The old password is rejected' }
}
