/** The input of one sweep and the state that its steps share, with a helper that rereads a user's Secret. */

import { timeLimit, whenAborted } from '../../../src/core/time-limit.ts'
import { listDatabasesOf } from '../../databases/access.ts'
import type { Connection } from '../../databases/connection.ts'
import type { ReconcileOptions } from '../../databases/database.ts'
import type { DesiredUser } from '../../databases/desired-user.ts'
import type { Endpoint } from '../../databases/endpoint.ts'
import { Rejection } from '../../databases/errors.ts'
import type { OwnershipMarker } from '../../databases/ownership-marker.ts'
import { type BlockedInput, type BlockedUsers, trackBlockedUsers } from './blocked.ts'
import type { CertificateCheck } from './certificate-expiry.ts'
import { createSpecReread, type SpecReread } from './outdated-spec.ts'
import { trackPace } from './pace.ts'
import type { Target } from './privileges.ts'
import { type RepairTracker, trackRepairs } from './repairs.ts'
import type { Hosts } from './sessions.ts'
import type { Pace } from './together.ts'

/** What `hold.ts` remembers between the sweeps of an AccountSet. Losing it costs only a query. */
interface HoldMemory {
  /** No marker is known or suspected to lack this cluster. */
  isRecorded?: boolean
  /** A user whose marker has named this cluster as the holder. */
  witness?: string | undefined
}

export interface SweepInput extends ReconcileOptions, BlockedInput {
  readonly endpoint: Endpoint
  /** Identifies the AccountSet in ownership markers. */
  readonly owner: string
  /** The primary's wait timers (see `waits.ts`). */
  readonly setbacks: Hosts['setbacks']
  readonly findReplicas: Hosts['replicas']
  readonly checkCertificates: CertificateCheck
  /**
   * The users that this sweep has locked and not changed since, each with the marker that it had then. Their passwords and
   * sessions remain, even if the marker records a finished revocation. A sweep that starts again gets the same map.
   */
  readonly justLocked: Map<string, OwnershipMarker | undefined>
  readonly holdMemory: HoldMemory
  /**
   * Called when the sweep has tried to lock every revoked user. With `hasLockout`, one of them has a dual password, and its
   * application cannot log in until the revocation has finished.
   */
  readonly onLocked: (hasLockout: boolean) => void
}

/** The context that `beginSweep` builds and every step of the sweep receives. */
export interface Sweep extends Hosts, Pick<SweepInput, 'justLocked' | 'checkCertificates' | 'clientTrust'> {
  readonly server: Target
  readonly owner: string
  /** The current time in milliseconds, by the API server's clock. */
  readonly now: () => number
  /** Whether the AccountSet lists any replicas. Unlike calling `replicas`, reading this does not connect to them. */
  readonly listsReplicas: boolean
  readonly hasOnlyIdleReplicas: boolean
  /** Checks the admin user's privileges. The primary is queried at most once per sweep. */
  readonly checkAdminUser: Connection['checkAdminUser']
  readonly repairs: RepairTracker
  readonly isSpecCurrent: SpecReread
  readonly blocked: Omit<BlockedUsers, 'primary'>
  readonly pace: Pace
}

export const listDatabases = ({ endpoint, primary }: SweepInput): readonly string[] =>
  listDatabasesOf(endpoint, primary.lowersDatabaseNames)

export function beginSweep(input: SweepInput): Sweep {
  const { endpoint, owner, findReplicas, clusterNow = Date.now } = input
  const { primary: timed, pace } = trackPace(input)
  const { primary, ...blocked } = trackBlockedUsers({ ...input, primary: timed })
  const { engine, createDatabase, owners, warning } = endpoint
  const [database] = listDatabases(input)
  const server = { engine, database, createDatabase, owners, warning }
  return {
    server,
    owner,
    now: clusterNow,
    primary,
    setbacks: input.setbacks,
    justLocked: input.justLocked,
    checkCertificates: input.checkCertificates,
    clientTrust: input.clientTrust,
    listsReplicas: endpoint.replicas.length > 0,
    hasOnlyIdleReplicas: endpoint.hasOnlyIdleReplicas === true,
    replicas: once(findReplicas),
    checkAdminUser: once(primary.checkAdminUser),
    repairs: trackRepairs(input),
    isSpecCurrent: createSpecReread(input),
    blocked,
    pace,
  }
}

/** Returns a function that makes the call at most once, and always returns its result. */
export function once<T>(call: () => Promise<T>): () => Promise<T> {
  let answer: Promise<T> | undefined
  return () => {
    answer ??= call()
    return answer
  }
}

/**
 * Returns the user with the current contents of its Secret. Throws a `Rejection` if the Secret is gone or cannot be read
 * within `milliseconds`.
 */
export async function reread(user: DesiredUser, milliseconds: number): Promise<DesiredUser> {
  const limit = timeLimit(milliseconds)
  const current = await Promise.race([user.reread(), whenAborted(limit.signal)])
    .catch(() => {
      throw new Rejection(
        'Pending',
        'The operator could not read the Secret again. Check the Kubernetes API.',
      )
    })
    .finally(limit.clear)
  if (current === undefined)
    throw new Rejection('Pending', 'The Secret is gone, so the operator left the user as it is.')
  return { ...user, password: current.password, secretVersion: current.secretVersion }
}
