/**
 * Distinguishes repairs from ordinary writes. A write is a repair if it restores a desired state that the server had
 * before. A running operator knows that from each user's *baseline*, the desired state that it last saw applied. After a
 * restart, it relies on the status.
 */
import { isDeepStrictEqual } from 'node:util'
import type { Drift } from '../../../src/k8s/crds/account-set.ts'
import type { ReconcileOptions } from '../../databases/database.ts'
import { type DesiredUser, isRevoked, versionOf } from '../../databases/desired-user.ts'
import type { FoundUser } from '../../databases/found-user.ts'
import type { Plan, UserStep } from './plan-types.ts'

/** A plan, together with the state from which it was made. */
export interface Planned {
  readonly desired: DesiredUser
  readonly found: FoundUser | undefined
  readonly plan: Plan
  readonly hasSessions?: boolean
}

export type RepairTracker = ReturnType<typeof trackRepairs>

const privilegesOf = ({
  access,
  role,
  memberOf,
  privileges,
  additionalDatabases,
  missingDatabases,
}: DesiredUser) => ({
  access,
  role,
  memberOf,
  privileges,
  additionalDatabases,
  missingDatabases,
})

/** Creates the tracker that maintains the baselines during a sweep, and reports repairs to the `observer`. */
export function trackRepairs({ observer, generation }: Pick<ReconcileOptions, 'observer' | 'generation'>) {
  const baselineOf = ({ username }: DesiredUser) => observer?.baselines.get(username)
  // The version of the user's Secrets that the status shows as applied. It is ignored after `spec.server` has changed.
  const appliedVersionOf = (user: DesiredUser) => (observer?.trustsStatus ? user.appliedVersion : undefined)
  const isAppliedInStatus = (user: DesiredUser) => appliedVersionOf(user) === versionOf(user)

  /** Whether the server has had this user before. */
  const hasExisted = (user: DesiredUser): boolean =>
    baselineOf(user) !== undefined || appliedVersionOf(user) !== undefined

  /** An administrator may drop a revoked member's user. Creating it for the next password is then no repair. */
  const mayBeDropped = (user: DesiredUser): boolean =>
    user.identity !== undefined && baselineOf(user)?.password.is === 'revoked'

  /** Whether the desired password or revocation has been applied before. `wasRevoked` covers a user without a Secret. */
  const hadPassword = (user: DesiredUser): boolean =>
    user.wasRevoked || isAppliedInStatus(user) || isDeepStrictEqual(baselineOf(user)?.password, user.password)

  /**
   * Whether the desired privileges have been applied before. An access level can resolve to other privileges without a
   * change of the spec, so the status counts only if the marker already lists exactly the desired privileges.
   */
  function hadPrivileges({ desired, plan }: Planned): boolean {
    const privileges = baselineOf(desired)?.privileges
    const areUnchanged = isDeepStrictEqual(privileges?.desired, privilegesOf(desired))
    const markerAgrees = !plan.steps.some(
      (step) => step.do === 'writeMarker' || step.do === 'revokePrivileges',
    )
    if (markerAgrees) return areUnchanged || isAppliedInStatus(desired)
    // The marker disagrees, as after a restore. That is a repair only if this same generation was seen applied.
    return areUnchanged && privileges?.generation === generation
  }

  /** Returns the kind of outside change that the plan undoes, or undefined if the plan is not a repair. */
  function findDrift(planned: Planned): Drift | undefined {
    const { desired, found, plan } = planned
    if (found === undefined) return hasExisted(desired) && !mayBeDropped(desired) ? 'Dropped' : undefined
    if (plan.isForPrivileges) return hadPrivileges(planned) ? describePrivileges(plan) : undefined
    if (plan.steps[0]?.do === 'lock' && isMarkedAsLocked(found)) return 'Unlocked'
    return hadPassword(desired) ? describeLoginDrift(planned, found) : undefined
  }

  return {
    hasExisted,

    isRepair: (planned: Planned): boolean => findDrift(planned) !== undefined,

    /**
     * Reports a repair if the step is one. Call it after each successful step. A plan is reported only once, at its first
     * step that is more than bookkeeping.
     */
    recordWrite(planned: Planned, step: UserStep): void {
      const { desired, found, plan } = planned
      const isBookkeeping = step.do === 'writeMarker' && step.marker.owner === found?.marker?.owner
      if (isBookkeeping || step !== (plan.steps.find((each) => each.do !== 'writeMarker') ?? step)) return
      const change = findDrift(planned)
      if (change !== undefined) observer?.onRepair({ username: desired.username, change })
      // Without a baseline, the grants to the new user are no repairs either.
      if (step.do === 'create' && mayBeDropped(desired)) observer?.baselines.delete(desired.username)
    },

    /** Sets the baseline of an applied user, or deletes that of a removed one. Call it when the plan has no steps. */
    recordState({ desired, found, plan }: Planned): void {
      const { username, password, isRemoved } = desired
      // With `dualPassword`, an account's result has a `state` only if it is `Pending` or `Failed`.
      const isWaiting = [...(plan.accounts?.values() ?? [])].some(({ state }) => state !== undefined)
      if (isRemoved && isRevoked(desired)) observer?.baselines.delete(username)
      else if (found !== undefined && !plan.rejection && !plan.withholdsPassword && !isWaiting) {
        const privileges = plan.hasPrivileges
          ? { desired: privilegesOf(desired), generation }
          : baselineOf(desired)?.privileges
        observer?.baselines.set(username, { password, privileges })
      }
    },
  }
}

/**
 * Whether the marker records a finished revocation and no later password, regardless of which revocation is desired. An
 * account at another host does not mean that the operator's own was unlocked.
 */
const isMarkedAsLocked = ({ marker, ineligibility }: FoundUser): boolean =>
  marker?.revokeId !== undefined &&
  marker.passwordId === undefined &&
  !marker.passwords &&
  ineligibility !== 'otherHost'

const describePrivileges = ({ steps }: Plan): Drift =>
  steps.some((step) => step.do === 'grant' || step.do === 'revokePrivileges') ? 'Privileges' : 'Role'

/** Names the outside change that the plan undoes, for a user whose password or revocation has been applied before. */
function describeLoginDrift({ desired, plan, hasSessions }: Planned, found: FoundUser): Drift | undefined {
  const [step] = plan.steps
  if (step === undefined || step.do === 'copySettings' || step.do === 'allowPlaintext') return undefined
  if (step.do === 'writeMarker') return 'Marker'
  if (step.do === 'removeLifetime') return 'Expiry'
  if (isRevoked(desired)) {
    if (step.do === 'lock') return 'Unlocked'
    // A replica that is behind accepts new sessions without anybody having changed the user.
    if (hasSessions) return found.marker?.unchecked ? undefined : 'Session'
    return found.verifiers?.length ? 'Password' : 'Marker'
  }
  if (!keepsVerifiers(step, found)) return 'Password'
  return found.isLocked ? 'Locked' : 'Expiry'
}

/** Whether the step gives the user the passwords that it has already, as far as the server shows them. */
function keepsVerifiers(step: UserStep, { marker, verifier, verifiers }: FoundUser): boolean {
  if (step.do === 'setPasswords') return isDeepStrictEqual(step.verifiers.toSorted(), verifiers)
  if (step.do !== 'setPassword') return step.do === 'unlock'
  const isSame = verifiers
    ? isDeepStrictEqual(verifiers, [step.verifier])
    : (verifier ?? step.verifier) === step.verifier
  return isSame && marker?.passwordId === step.marker.passwordId
}
