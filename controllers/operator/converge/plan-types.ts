/** The input and the result of planning one user. */

import type { Change } from '../../databases/change.ts'
import type { DesiredUser } from '../../databases/desired-user.ts'
import type { FoundUser } from '../../databases/found-user.ts'
import type { OwnershipMarker } from '../../databases/ownership-marker.ts'
import type { AccountResult } from '../../databases/results.ts'
import type { Target } from './privileges.ts'

/**
 * The step that finishes a revocation after the lock (see `revoke.ts`). The marker records the revocation as unfinished
 * until the sessions are terminated, except those on unchecked replicas or with `server.allowOpenSessions`.
 */
export interface Finish {
  readonly do: 'finishRevoke'
  /** The change that marks the revocation as begun, and removes the revoked password if that is possible. */
  readonly removal: Extract<Change, { marker: OwnershipMarker }>
  /** The marker to write once the sessions have been terminated. */
  readonly finished: OwnershipMarker
  /** Stored code does not fail this revocation. It still prevents any later password from unlocking the user. */
  readonly acceptsStoredCode?: true
}

export type UserStep = Change | Finish

export interface PlanInput {
  readonly server: Target
  readonly owner: string
  readonly desired: Omit<DesiredUser, 'reread' | 'secretVersion' | 'countsSessions'>
  readonly found: FoundUser | undefined
  /** Whether the user is revoked but may still have sessions, in which case the revocation is repeated. */
  readonly hasSessions: boolean
  /** The current time in milliseconds, by the API server's clock. */
  readonly now: number
  /**
   * Plans without changing privileges, usually because the server rejected the change. A new password must not wait for a
   * missing privilege, because the old password may have leaked. It does wait for a removal: see `withholdsPassword`.
   */
  readonly skipsPrivileges?: boolean
}

export interface Plan {
  readonly steps: readonly UserStep[]
  /** The steps change only privileges. */
  readonly isForPrivileges?: true
  /** The user gets no new password, because it still has a privilege that it should have lost. */
  readonly withholdsPassword?: true
  /** The user's privileges were compared, and are as desired. */
  readonly hasPrivileges?: true
  /** Sessions with the user's name must not be terminated, because they may belong to an account at another host. */
  readonly sparesSessions?: true
  /** Why the user is `Failed` when no step is left. */
  readonly rejection?: string | undefined
  readonly warnings?: readonly string[]
  /** The user can log in with a password that its Secret does not have. */
  readonly hasOtherPassword?: true
  readonly hasStalePassword?: true
  readonly isEndedByDeletion?: true
  /** Why the user of a removed account was not locked: it does not exist, or this AccountSet does not own it. */
  readonly leftAlone?: string
  /** With `dualPassword`: the result for each account, keyed by Credential name. */
  readonly accounts?: ReadonlyMap<string, AccountResult>
}
