/**
 * Tells a repair from an ordinary write. A write is a repair if the server has already held the desired state that it
 * establishes. This process knows that from its baselines, and a new process from the status.
 */
import { isDeepStrictEqual } from 'node:util'
import type { Drift } from '../account-set.ts'
import { isRevoked, type Occasion, versionOf, type WantedUser } from '../database.ts'
import type { FoundUser } from '../servers/connection.ts'
import { Refusal } from '../servers/errors.ts'
import type { Plan, Step } from './plan.ts'

export interface Planned {
  readonly wanted: WantedUser
  readonly found: FoundUser | undefined
  readonly plan: Plan
  readonly hasSessions?: boolean
}

export type RepairTracker = ReturnType<typeof trackRepairs>

const rightsOf = ({ access, role, memberOf, privileges, additionalDatabases }: WantedUser) => ({
  access,
  role,
  memberOf,
  privileges,
  additionalDatabases,
})

export function trackRepairs({ observer, generation }: Pick<Occasion, 'observer' | 'generation'>) {
  const baselineOf = ({ username }: WantedUser) => observer?.baselines.get(username)
  const appliedVersionOf = (user: WantedUser) => (observer?.trustsStatus ? user.appliedVersion : undefined)
  const isAppliedInStatus = (user: WantedUser) => appliedVersionOf(user) === versionOf(user)

  /** Whether the server has had this user before. */
  const hasExisted = (user: WantedUser): boolean =>
    baselineOf(user) !== undefined || appliedVersionOf(user) !== undefined

  const hadPassword = (user: WantedUser): boolean =>
    user.wasRevoked || isAppliedInStatus(user) || isDeepStrictEqual(baselineOf(user)?.password, user.password)

  /** What an access level stands for can change without the spec, so the status counts only if the marker agrees. */
  function hadRights({ wanted, plan }: Planned): boolean {
    const rights = baselineOf(wanted)?.rights
    const areUnchanged = isDeepStrictEqual(rights?.wanted, rightsOf(wanted))
    const markerAgrees = !plan.steps.some((step) => step.do === 'note' || step.do === 'takeAway')
    if (markerAgrees) return areUnchanged || isAppliedInStatus(wanted)
    return areUnchanged && rights?.generation === generation
  }

  function findDrift(planned: Planned): Drift | undefined {
    const { wanted, found, plan } = planned
    if (found === undefined) return hasExisted(wanted) ? 'Dropped' : undefined
    if (plan.isForRights) return hadRights(planned) ? describeRights(plan) : undefined
    if (plan.steps[0]?.do === 'lock' && isMarkedAsLocked(found)) return 'Unlocked'
    return hadPassword(wanted) ? describeLogin(planned, found) : undefined
  }

  return {
    hasExisted,

    /** Rejects if the plan is a repair for an outdated spec. A revoke never waits for this. */
    async requireCurrentSpec(planned: Planned): Promise<void> {
      if (observer === undefined || isRevoked(planned.wanted) || findDrift(planned) === undefined) return
      if (!(await observer.isSpecCurrent())) throw new Refusal('Pending', 'The AccountSet has just changed.')
    },

    /** Call it after each step of a plan has succeeded. The first one that is more than bookkeeping counts. */
    recordWrite(planned: Planned, step: Step): void {
      const { wanted, found, plan } = planned
      const isBookkeeping = step.do === 'note' && step.note.owner === found?.note?.owner
      if (isBookkeeping || step !== (plan.steps.find((each) => each.do !== 'note') ?? step)) return
      const change = findDrift(planned)
      if (change !== undefined) observer?.onRepair({ username: wanted.username, change })
    },

    /** Call it for a plan without steps. */
    recordState({ wanted, found, plan }: Planned): void {
      const { username, password, isRemoved } = wanted
      const isWaiting = [...(plan.accounts?.values() ?? [])].some(({ state }) => state !== undefined)
      if (isRemoved && isRevoked(wanted)) observer?.baselines.delete(username)
      else if (found !== undefined && !plan.refusal && !plan.withholdsPassword && !isWaiting) {
        const rights = plan.hasRights ? { wanted: rightsOf(wanted), generation } : baselineOf(wanted)?.rights
        observer?.baselines.set(username, { password, rights })
      }
    },
  }
}

/** The marker records a finished revoke and no later password, whichever revoke is wanted now. */
const isMarkedAsLocked = ({ note, unfit }: FoundUser): boolean =>
  note?.revokeId !== undefined && note.passwordId === undefined && !note.passwords && unfit !== 'otherHost'

const describeRights = ({ steps }: Plan): Drift =>
  steps.some((step) => step.do === 'grant' || step.do === 'takeAway') ? 'Privileges' : 'Role'

function describeLogin({ wanted, plan, hasSessions }: Planned, found: FoundUser): Drift | undefined {
  const [step] = plan.steps
  if (step === undefined || step.do === 'copySettings') return undefined
  if (step.do === 'note') return 'Marker'
  if (step.do === 'removeLifetime') return 'Expiry'
  if (isRevoked(wanted)) {
    if (step.do === 'lock') return 'Unlocked'
    if (hasSessions) return 'Session'
    return found.verifiers?.length ? 'Password' : 'Marker'
  }
  if (!keepsVerifiers(step, found)) return 'Password'
  return found.isLocked ? 'Locked' : 'Expiry'
}

/** Whether the step gives the user the passwords that it has already, as far as the server shows them. */
function keepsVerifiers(step: Step, { note, verifier, verifiers }: FoundUser): boolean {
  if (step.do === 'setPasswords') return isDeepStrictEqual(step.verifiers.toSorted(), verifiers)
  if (step.do !== 'setPassword') return step.do === 'unlock'
  const isSame = verifiers
    ? isDeepStrictEqual(verifiers, [step.verifier])
    : (verifier ?? step.verifier) === step.verifier
  return isSame && note?.passwordId === step.note.passwordId
}
