/**
 * Chooses `spec.restartAt` for Argo Rollouts. Argo evicts the pods that were created before that time.
 *
 * The time is derived from the delivery of the password, not from the clock. Every controller process therefore chooses
 * the same value, the field itself records that the restart was requested, and a repeated request evicts no more pods.
 */
import { type Consumer, kubectlName } from './consumers.ts'

/** Kubernetes timestamps have whole seconds. */
const SECOND_MS = 1000
/** The most restarts to request for one delivery. If old pods survive them all, Argo probably does not manage those pods. */
const MAX_ATTEMPTS = 5
/** A `restartAt` further ahead than this is not clock skew, but a restart that someone has scheduled for later. */
const SCHEDULED_AFTER_MS = 120_000

/**
 * Whether Argo has been asked to evict the pods created before `time`, by this Login or by anyone else. A restart that is
 * scheduled for later does not count.
 */
export function hasRestartAt({ argo }: Consumer, time: number, now: number): boolean {
  const restartAt = argo?.restartAt ?? 0
  return restartAt >= time && restartAt <= Math.max(now, time) + SCHEDULED_AFTER_MS
}

/** The new `spec.restartAt` of each Rollout that needs one for `oldPods` (created up to `oldUntil`) and has attempts left. */
export function chooseRestartTimes(
  rollouts: readonly Consumer[],
  oldPods: readonly Consumer[],
  oldUntil: number,
  now: number,
): ReadonlyMap<string, number> {
  const withOldPods = new Set(oldPods.filter((pod) => !pod.isTerminating).map((pod) => pod.controller))
  const times = new Map<string, number>()
  for (const rollout of rollouts) {
    const name = kubectlName(rollout)
    const time = withOldPods.has(name) ? chooseRestartAt(rollout, oldUntil + SECOND_MS, now) : undefined
    if (time !== undefined) times.set(name, time)
  }
  return times
}

function chooseRestartAt(rollout: Consumer, earliest: number, now: number): number | undefined {
  if (!hasRestartAt(rollout, earliest, now)) return earliest
  if (rollout.argo?.isRestarting) return undefined
  // Argo considers the restart complete, but old pods remain. Its clock may be ahead, or an update may have canceled
  // the restart. Any other value resumes it.
  const next = (rollout.argo?.restartAt ?? earliest) + SECOND_MS
  return next < earliest + MAX_ATTEMPTS * SECOND_MS ? next : undefined
}
