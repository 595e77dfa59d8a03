/** What the planner is given, and what it returns. */
import type { Login, WorkloadRestart } from '../../../src/k8s/crds/login.ts'
import type { Secret } from '../../../src/k8s/objects.ts'
import type { Accounts, LoginAccount } from '../accounts.ts'
import type { AdminSecretUse } from '../admin-secret.ts'
import type { Consumer } from '../consumers/consumers.ts'
import type { Delivery, PasswordRef } from '../secret/secret.ts'
import type { UserCredentials } from '../secret/user-credentials.ts'
import { type State, state } from '../status.ts'

/** What a reconciliation has read from the cluster, and what the process remembers from earlier ones. */
export interface ObservedState {
  readonly login: Login
  readonly secret: Secret | undefined
  readonly accounts: Accounts
  /** The AccountSets that have the Secret as their admin Secret. They are looked up only if it has no delivery record. */
  readonly adminUses?: readonly AdminSecretUse[]
  /** Undefined until the planner asks for the consumers with a `find-consumers` step. */
  readonly consumers?: readonly Consumer[]
  /** `consumers` is empty because the controller may not list them, which `restart: false` allows. */
  readonly isListDenied?: boolean
  /** A password that this process has minted but not yet delivered. It is still the current password of its account. */
  readonly held: (PasswordRef & UserCredentials & { readonly cause?: MintCause }) | undefined
  /** Identifies this process. */
  readonly controllerId: string
  readonly now: number
  /** How long this process has seen no change to the claim, the accounts' passwords or their `Applied` reasons. */
  readonly quietMs: number
  /**
   * This reconciliation has already rendered the Secret. If it still differs, a webhook is mutating it, and more writes
   * would not help.
   */
  readonly hasRendered?: boolean
  /**
   * By account: the distinct times at which the operator has counted its sessions, as this process has seen them since it
   * began to wait for sessions. Only the last `CHECKS_NEEDED` are kept.
   */
  readonly sessionChecks?: ReadonlyMap<string, ReadonlySet<string>> | undefined
  /** The id of the last delivery whose old passwords this process has seen revoked. */
  readonly retiredById?: string | undefined
  /** Whether the last health review in this process found pods that are locked out. */
  readonly hasSeenLockout?: boolean | undefined
  /**
   * The earliest time for the next mint. It is in the future while the controller backs off after several mints in a row.
   */
  readonly mayMintAt: number
}

/** The last delivery, when its password is still in the Secret and is not known to be replaced, revoked or stale. */
export interface IntactDelivery {
  readonly last: Delivery
  readonly secret: Secret
  readonly credentials: UserCredentials
  readonly active: LoginAccount
}

/**
 * Why a new password is needed. `accounts`: the active account has left the spec. `repair`: the Secret or the account has
 * lost the delivered password, or that password is stale. `restore`: a restore has made a retired password the active one.
 */
export type MintCause = 'first' | 'request' | 'schedule' | 'accounts' | 'repair' | 'restore'

/** Whether the delivery replaces a working password, and can therefore wait. A first delivery or a repair does not. */
export const isRotation = (cause: MintCause): boolean => cause !== 'first' && cause !== 'repair'

/** Whether the controller starts this rotation by itself, at a time when nobody may be watching. */
export const isUnattended = (cause: MintCause): boolean => cause === 'schedule' || cause === 'restore'

export type LoginStep =
  /** Ends the reconciliation and writes this state to the status. */
  | { readonly do: 'stop'; readonly state: State }
  /** Lists the consumers and asks the planner again. With `triesRestarts`, also tries each restart as a dry run. */
  | { readonly do: 'find-consumers'; readonly triesRestarts?: true }
  /** Writes the Secret with the same password. `record` and `abandon` are for the record, the claim or the session wait. */
  | { readonly do: 'record' | 'render' | 'abandon'; readonly secret: Secret }
  /** Writes `trial`, which has a dummy password, as a dry run. If that succeeds, mints and holds the password. */
  | {
      readonly do: 'mint'
      readonly account: LoginAccount
      readonly trial: Secret
      readonly cause: MintCause
    }
  /** Writes the Secret with a new password. */
  | {
      readonly do: 'deliver'
      readonly account: LoginAccount
      readonly secret: Secret
      readonly cause: MintCause
    }
  | {
      readonly do: 'restart'
      readonly workloads: readonly Consumer[]
      /** The id of the delivered password. */
      readonly id: string
      /** The value for `status.restarts`, which is written first. */
      readonly restarts: readonly WorkloadRestart[]
      /** By Argo Rollout: its new `spec.restartAt`. The other workloads get an annotation with `id`. */
      readonly times?: ReadonlyMap<string, number>
    }
  /** Revokes the account's password. `sessionTimeout` is a warning to emit if the account may still be in use. */
  | { readonly do: 'revoke'; readonly account: LoginAccount; readonly sessionTimeout?: string }
  /** Stores a value that nobody knows, as `revoke` does, for an account that has never had a password. */
  | { readonly do: 'prime'; readonly account: LoginAccount }
  /** Records that the rotation is complete. `spared` lists the old accounts that the controller may not revoke. */
  | { readonly do: 'finish'; readonly secret: Secret; readonly spared: readonly LoginAccount[] }

export const stopWith = (...args: Parameters<typeof state>): LoginStep => ({
  do: 'stop',
  state: state(...args),
})
