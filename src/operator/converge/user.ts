/** Puts one user right, under a mutex in the database. Apart from the early lock of a revoke, every write starts here. */
import { isDeepStrictEqual } from 'node:util'
import { isRevoked, type WantedUser } from '../database.ts'
import type { FoundUser } from '../servers/connection.ts'
import { Refusal } from '../servers/errors.ts'
import { reread, type Sweep } from './context.ts'
import { changeDespiteSessions } from './lock.ts'
import { ABANDONED_SECONDS, withMutex } from './mutex.ts'
import { type Plan, plan, type Step } from './plan.ts'
import type { Planned } from './repairs.ts'
import { finishRevoke } from './revoke.ts'
import { allToTheEnd, lookAtSessions } from './sessions.ts'

export interface Visited {
  /** With the password and the version that were read last. */
  readonly wanted: WantedUser
  /** As it was read last. */
  readonly found: FoundUser | undefined
  /** The last plan, which has no steps. */
  readonly plan?: Plan
  readonly refusal?: Refusal | undefined
  /** This sweep has just locked it, so its password and sessions remain even if the marker says otherwise. */
  readonly isJustLocked?: boolean
}

/** Enough for each phase of the plan, and for a Secret that changes meanwhile. */
const MAX_ROUNDS = 10
/** Well before another operator would take this one for lost. */
const REREAD_MS = (ABANDONED_SECONDS - 5) * 1000

interface Latest {
  wanted: WantedUser
  found: FoundUser | undefined
}

/** Rejects only if the primary cannot be used. */
export async function convergeUser(sweep: Sweep, seen: Visited): Promise<Visited> {
  const latest = { wanted: seen.wanted, found: seen.found }
  try {
    return await withMutex(sweep, latest.wanted.username, (hasMutex) =>
      runRounds(sweep, latest, { ...seen, hasMutex }),
    )
  } catch (error) {
    if (error instanceof Refusal) return { ...latest, refusal: error }
    throw error
  }
}

async function runRounds(
  sweep: Sweep,
  latest: Latest,
  { hasMutex, isJustLocked }: { readonly hasMutex: boolean; readonly isJustLocked?: boolean },
): Promise<Visited> {
  const { server, owner, primary } = sweep
  const { username } = latest.wanted
  let rightsRefusal: Refusal | undefined
  let rightsRounds = 0
  let hasSessions = false
  const markerAtLock = latest.found?.note

  async function readUser(): Promise<void> {
    latest.found = (await primary.findUsers([username])).get(username)
    // No password is set that the login could not revoke. The check costs no time here, while the Secret is read.
    await sweep.checkLogin()
  }
  async function readSecret(): Promise<void> {
    latest.wanted = await reread(latest.wanted, REREAD_MS)
  }
  async function planNext(round: number): Promise<Plan> {
    // If the marker has changed since the lock, another replica has taken the revoke over.
    const isUntouched =
      isJustLocked === true && round === 0 && isDeepStrictEqual(latest.found?.note, markerAtLock)
    const mustFinish = isUntouched && isRevoked(latest.wanted)
    hasSessions = mustFinish || (await hasSessionsToEnd(sweep, latest))
    return plan({ server, owner, ...latest, hasSessions, skipsRights: rightsRefusal !== undefined })
  }

  for (let round = 0; round < MAX_ROUNDS; round++) {
    // The last round only checks the writes. With the mutex, that needs no call to Kubernetes.
    const needsSecret = round === 0 || !hasMutex
    await (needsSecret ? allToTheEnd([readUser(), readSecret()]) : readUser())
    let next = await planNext(round)
    if (!needsSecret && dependsOnSecret(next, latest.found)) {
      await readSecret()
      next = await planNext(round)
    }
    const planned = { ...latest, plan: next, hasSessions }
    if (next.steps.length === 0) {
      sweep.repairs.recordState(planned)
      return { ...latest, plan: next, refusal: rightsRefusal }
    }

    // To a replica whose watch is behind, another replica's work for a newer spec looks like drift.
    await sweep.repairs.requireCurrentSpec(planned)

    try {
      if (next.isForRights && ++rightsRounds > 2) throw new Refusal('Failed', RIGHTS_DO_NOT_STAY)
      await runSteps(sweep, planned)
    } catch (error) {
      if (!(next.isForRights && error instanceof Refusal)) throw error
      rightsRefusal = error
    }
  }
  throw new Refusal('Pending', 'The user changes again after each write. Check what else manages it.')
}

/** Rights let nobody in while the user is locked, and the step that unlocks it reads the Secret again. */
function dependsOnSecret({ steps, isForRights }: Plan, found: FoundUser | undefined): boolean {
  const isHarmless = isForRights === true && found?.isLocked === true
  return steps.length > 0 && !isHarmless
}

async function hasSessionsToEnd(sweep: Sweep, { wanted, found }: Latest): Promise<boolean> {
  const { password } = wanted
  const isNoted = password.is === 'revoked' ? found?.note?.revokeId === password.id : found?.isLocked
  const seemsDone = isRevoked(wanted) && isNoted
  if (!seemsDone || !(await sweep.checkLogin()).endsSessions) return false
  return (await lookAtSessions(sweep, [wanted.username])).sessions.length > 0
}

const RIGHTS_DO_NOT_STAY =
  "The server accepted the change of the user's rights, but does not show it. Check the spelling and the length of each name."

async function runSteps(sweep: Sweep, planned: Planned): Promise<void> {
  for (const step of planned.plan.steps) {
    await runStep(sweep, planned.wanted.username, step)
    sweep.repairs.recordWrite(planned, step)
  }
}

function runStep(sweep: Sweep, username: string, step: Step): Promise<void> {
  if (step.do === 'finishRevoke') return finishRevoke(sweep, username, step)
  if (step.do === 'lock') return changeDespiteSessions(sweep, username, step)
  return sweep.primary.change(username, step)
}
