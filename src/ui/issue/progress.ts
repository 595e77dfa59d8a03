/** Tracks a new password or a revocation until the engine has applied it. */

import { findApplied, findObstacle, lacksAccountSet } from '../../client/applied.ts'
import type { Credential, Issued } from '../../client/client.ts'
import type { Labelled } from '../tone.ts'

export interface Progress extends Labelled {
  readonly detail?: string | undefined
  /** The change is known not to have taken effect. */
  readonly isIneffective?: true
}

interface Change {
  readonly verb: 'mint' | 'revoke'
  /** The account before the change. */
  readonly shown: Credential
  readonly issued: Pick<Issued['status'], 'id' | 'issuedAt' | 'applied' | 'conditions'>
}

const WAITING: Progress = { tone: 'waiting', label: 'Waiting for the database' }
const NO_EFFECT: Progress = { tone: 'bad', label: 'Stored, but it has no effect', isIneffective: true }
const NOT_APPLIED: Progress = { tone: 'bad', label: 'Not applied', isIneffective: true }
const STILL_WORKS: Progress = {
  ...NOT_APPLIED,
  label: 'Not applied: assume that the old password still works',
}

/** Describes whether the engine has applied the change. `current` is undefined if the account can no longer be read. */
export function describeProgress({ verb, shown, issued }: Change, current: Credential | undefined): Progress {
  // The Credential cannot show this. The dialog has a warning with the cause.
  if (issued.applied === false) return NO_EFFECT
  if (!current) return { tone: 'neutral', label: 'Stored, but the account can no longer be read' }
  const isOldRead = current.metadata.resourceVersion === shown.metadata.resourceVersion
  const obstacle = findObstacle({ status: issued })
  if (isOldRead) return obstacle ? { ...STILL_WORKS, detail: obstacle.message } : WAITING

  const { id, at, by, origin, overdue } = current.status.password
  const isOurs = at === issued.issuedAt && id === issued.id
  const isStillRevoked = verb === 'revoke' && origin === 'Revoked'
  if (!isOurs && !isStillRevoked) {
    const label = origin === 'Revoked' ? 'Revoked afterward' : 'Replaced afterward'
    return { tone: 'bad', label, detail: by && `by ${by}` }
  }
  if (overdue) return { tone: 'bad', label: 'The password has expired' }

  const applied = findApplied(current)
  const { status, reason, message: detail } = applied ?? {}
  if (status === 'True') return { ...describeApplied(verb, current), detail }
  if (status !== 'False')
    return { tone: 'neutral', label: 'Stored, but the engine does not report its status', detail }
  if (obstacle || lacksAccountSet(applied)) return { ...STILL_WORKS, detail }
  return { ...(reason === 'Pending' ? WAITING : NOT_APPLIED), detail }
}

function describeApplied(verb: Change['verb'], { status }: Credential): Labelled {
  if (verb === 'mint') return { tone: 'good', label: 'The password works' }
  if (status.hasUnlistedReplicas)
    return { tone: 'waiting', label: 'Revoked on the primary, but sessions may survive on a replica' }
  return status.keepsSessions
    ? { tone: 'waiting', label: 'The old password is rejected, but open sessions stay' }
    : { tone: 'good', label: 'The old password is rejected' }
}
