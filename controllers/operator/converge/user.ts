/**
 * Converges one user: under its mutex, reads it, plans and runs the steps until none is left. It runs without the mutex if
 * the server has no named locks, or if the holder is not the admin user. The first lock of a revocation (`lock.ts`) and the
 * follow-up on unchecked replicas (`unchecked-replicas.ts`) write outside this loop.
 */
import { isDeepStrictEqual } from 'node:util'
import { settleAll } from '../../core/settle.ts'
import { type DesiredUser, isRevoked } from '../../databases/desired-user.ts'
import { Rejection, rejectionOf } from '../../databases/errors.ts'
import type { FoundUser } from '../../databases/found-user.ts'
import { reread, type Sweep } from './context.ts'
import { changeDespiteSessions } from './lock.ts'
import { ABANDONED_SECONDS, type Mutex, withMutex } from './mutex.ts'
import { checkSpec, type StepCheck } from './outdated-spec.ts'
import { plan } from './plan.ts'
import type { Plan, UserStep } from './plan-types.ts'
import type { Planned } from './repairs.ts'
import { finishRevoke } from './revoke.ts'
import { snapshotSessions } from './sessions.ts'
import { withoutStalePasswords } from './stale-passwords.ts'
import { findUser } from './together.ts'

/** What a sweep knows about one user. Each phase passes it on to the next. */
export interface SweptUser {
  /** The desired state, with the password and the Secret version that were read last. */
  readonly desired: DesiredUser
  /** The user as it was last read from the server. Undefined if it does not exist. */
  readonly found: FoundUser | undefined
  /** The latest plan. After `convergeUser`, it has no steps, or is absent if a rejection interrupted the work. */
  readonly plan?: Plan
  readonly rejection?: Rejection | undefined
}

/**
 * The limit on rounds of reading, planning and writing. It allows for each phase of the plan, and for a Secret that
 * changes meanwhile.
 */
const MAX_ROUNDS = 10
/** The timeout for a read from Kubernetes. It expires well before another operator would consider the mutex abandoned. */
const REREAD_MS = (ABANDONED_SECONDS - 5) * 1000

interface Latest {
  desired: DesiredUser
  found: FoundUser | undefined
}

/** Brings one user to its desired state. A `Rejection` is returned in the result, and an `Outage` of the primary thrown. */
export async function convergeUser(sweep: Sweep, seen: SweptUser): Promise<SweptUser> {
  const latest = { desired: seen.desired, found: seen.found }
  try {
    return await withMutex(sweep, latest.desired.username, (mutex) => runRounds(sweep, latest, mutex))
  } catch (error) {
    if (error instanceof Rejection) return { ...latest, rejection: error }
    throw error
  }
}

async function runRounds(sweep: Sweep, latest: Latest, mutex: Mutex): Promise<SweptUser> {
  const { server, owner, primary, justLocked } = sweep
  const { username } = latest.desired
  let privilegesRejection: Rejection | undefined
  let privilegesRounds = 0
  let hasSessions = false
  let hasFinishedRevoke = false

  async function readUser(round: number): Promise<void> {
    const hasExisted = latest.found !== undefined
    latest.found = await (round === 0 ? mutex.found : findUser(primary, username))
    // The sweep has followed only the renames that happened before it began.
    if (hasExisted && !latest.found && primary.followRenames)
      await rejectionOf(primary.followRenames(owner, [username]))
    // Never set a password that the admin user could not revoke.
    await sweep.checkAdminUser()
  }
  async function readSecret(): Promise<void> {
    latest.desired = await reread(latest.desired, REREAD_MS)
  }
  async function planNext(round: number, sessions?: Promise<boolean>): Promise<Plan> {
    // A user that this sweep has just locked keeps its password and sessions, so its revocation must run even if the marker
    // records it as finished. If the marker has changed since the lock, another operator replica has taken over.
    const isUntouched =
      justLocked.has(username) &&
      round === 0 &&
      isDeepStrictEqual(latest.found?.marker, justLocked.get(username))
    const now = sweep.now()
    const mustFinish = isUntouched && isRevoked(withoutStalePasswords({ ...latest, now }))
    hasSessions =
      mustFinish || (seemsRevoked(latest) && (await (sessions ?? hasSessionsToTerminate(sweep, username))))
    return plan({
      server,
      owner,
      ...latest,
      hasSessions,
      now,
      skipsPrivileges: privilegesRejection !== undefined,
    })
  }

  for (let round = 0; round < MAX_ROUNDS; round++) {
    // With the mutex, later rounds reread the Secret only if `dependsOnSecret`. Without it, another operator may have
    // applied a newer Secret meanwhile.
    const needsSecret = round === 0 || !mutex.isHeld
    const reading = readUser(round)
    // After a revocation, the plan will ask for the sessions, which can share the round trip of the user.
    const sessions = hasFinishedRevoke ? hasSessionsToTerminate(sweep, username) : undefined
    await settleAll([reading, needsSecret && readSecret(), sessions])
    let next = await planNext(round, sessions)
    if (!needsSecret && dependsOnSecret(next, latest.found)) {
      await readSecret()
      next = await planNext(round)
    }
    const planned = { ...latest, plan: next, hasSessions }
    if (next.steps.length === 0) {
      sweep.repairs.recordState(planned)
      return { ...latest, plan: next, rejection: privilegesRejection }
    }

    const checkStep = await checkSpec(sweep, planned, REREAD_MS)

    try {
      if (next.isForPrivileges && ++privilegesRounds > 2)
        throw new Rejection('Failed', PRIVILEGES_DO_NOT_STAY)
      hasFinishedRevoke = isRevoked(latest.desired) && next.steps.at(-1)?.do === 'finishRevoke'
      await runSteps(sweep, mutex, planned, checkStep)
    } catch (error) {
      if (!(next.isForPrivileges && error instanceof Rejection)) throw error
      // Later rounds plan without the privileges, so that a new password can still be set. The result has the rejection.
      privilegesRejection = error
    }
  }
  throw new Rejection('Pending', 'The user changes again after each write. Check what else manages it.')
}

/**
 * Whether the Secret must be reread before the plan runs. Changing the privileges of a locked user is harmless, because
 * the Secret is reread before the user is unlocked.
 */
function dependsOnSecret({ steps, isForPrivileges }: Plan, found: FoundUser | undefined): boolean {
  const isHarmless = isForPrivileges === true && found?.isLocked === true
  return steps.length > 0 && !isHarmless
}

/** Whether the user's revocation seems finished. */
function seemsRevoked({ desired, found }: Latest): boolean {
  const { password } = desired
  const isRecorded = password.is === 'revoked' ? found?.marker?.revokeId === password.id : found?.isLocked
  const staysDropped = found === undefined && desired.mayStayDropped
  return isRevoked(desired) && Boolean(isRecorded || staysDropped)
}

/** Whether the user has sessions that the admin user can terminate. */
async function hasSessionsToTerminate(sweep: Sweep, username: string): Promise<boolean> {
  if (!(await sweep.checkAdminUser()).canTerminateSessions) return false
  return (await snapshotSessions(sweep, [username])).sessions.length > 0
}

const PRIVILEGES_DO_NOT_STAY =
  "The server accepted the change to the user's privileges, but does not show it. Check the spelling and the length of each name."

async function runSteps(sweep: Sweep, mutex: Mutex, planned: Planned, checkStep: StepCheck): Promise<void> {
  for (const step of planned.plan.steps) {
    await checkStep(step)
    await runStep(sweep, mutex, planned.desired.username, step)
    sweep.justLocked.delete(planned.desired.username)
    sweep.repairs.recordWrite(planned, step)
  }
}

function runStep(sweep: Sweep, mutex: Mutex, username: string, step: UserStep): Promise<void> {
  if (step.do === 'finishRevoke') return finishRevoke(sweep, mutex, username, step)
  if (step.do === 'lock') return changeDespiteSessions(sweep, username, step)
  return sweep.primary.change(username, step)
}
