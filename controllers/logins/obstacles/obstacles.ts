/**
 * Checks whether a rotation can finish without locking the application out. These pure checks run before a rotation, for
 * `Rotatable`, and in `check` and `doctor`. Before a first delivery or a repair, they only help to choose the account.
 */

import {
  type Consumer,
  isBatch,
  isListedController,
  isPod,
  isTask,
  kubectlName,
} from '../consumers/consumers.ts'
import { allKeys, takesAny } from '../consumers/uses.ts'
import { findFixedTemplates, findFixedUsername } from './fixed-username.ts'
import { findMirror } from './mirrors.ts'
import type { Obstacle } from './obstacle.ts'
import {
  findBlockedRestart,
  findDowntime,
  findFailedRollout,
  findMissingRestart,
  findOrderedRollout,
  findUntestedOwner,
} from './restarts.ts'
import { type Context, type Rule, toContext } from './rule.ts'
import type { RotationSetup } from './setup.ts'
import { findStaleKey } from './stale-key.ts'

const RULES: readonly Rule[] = [
  findFixedUsername,
  findStaleKey,
  findBlockedRestart,
  findFailedRollout,
  findOrderedRollout,
  findMissingRestart,
  findDowntime,
]

/** Returns the obstacles to a rotation, with the blocking ones first. Empty if `spec.rotation.skipChecks` is set. */
export function findObstacles(setup: RotationSetup): readonly Obstacle[] {
  if (setup.spec.rotation?.skipChecks) return []
  const context = toContext(setup)
  const hasReader = setup.consumers.some((consumer) => readsPassword(consumer, context))
  const copy = findMirror(setup) ?? (hasReader ? undefined : describeNoConsumers(setup))
  // Skip a Deployment that only holds the pod template of a single-replica Argo Rollout. The Rollout is checked instead.
  const checked = withoutControlledPods(setup.consumers).filter(({ templateOf }) => !templateOf)
  const ofConsumers = checked.flatMap((consumer) =>
    RULES.flatMap((rule) => {
      const found = rule(consumer, context)
      if (!found) return []
      const blocks = found.blocks && mayBlock(consumer, found) && !hasOvercome(consumer, found.reason, setup)
      return { ...found, blocks, object: kubectlName(consumer) }
    }),
  )
  const all = [
    ...(copy ? [copy] : []),
    ...ofConsumers,
    ...findFixedTemplates(context),
    // An owner that may undo a restart is only a possible problem. It comes last so that it does not hide an actual
    // finding.
    ...checked.flatMap((consumer) => findUntestedOwner(consumer, setup) ?? []),
  ]
  return all.toSorted((a, b) => rank(a) - rank(b))
}

/**
 * The sort key of an obstacle. `Rotatable` shows only the first one, so downtime comes last: the team may have accepted
 * it, and it must not hide another warning.
 */
const rank = ({ blocks, allowsRequest, reason }: Obstacle): number =>
  blocks && !allowsRequest ? 0 : reason === 'DowntimeOnRestart' ? 2 : 1

/** With `restart: false`, a pod that is already running is the one to protect, even a bare one. */
const mayBlock = (consumer: Consumer, { reason }: Obstacle): boolean =>
  willStartAgain(consumer) || (reason === 'NoRestart' && isPod(consumer) && !isTask(consumer))

/**
 * Whether the consumer can be expected to start new pods, as even a workload that is scaled to zero at night does. If not,
 * its obstacles only warn. That applies to a bare pod, and to a Knative revision without replicas, because Knative keeps
 * old revisions that never run again.
 */
const willStartAgain = (consumer: Consumer): boolean =>
  !isPod(consumer) && !(consumer.restartBlocker === 'Knative' && consumer.isScaledToZero)

/**
 * Whether the workload came through the last rotation despite this obstacle, which then only warns. A pause, a rejected
 * restart or a failed rollout can begin at any time, so the last rotation does not rule those out.
 */
function hasOvercome(
  consumer: Consumer,
  reason: Obstacle['reason'],
  { lastRotation }: RotationSetup,
): boolean {
  if (!lastRotation?.workloads.has(kubectlName(consumer))) return false
  if (reason === 'FixedUsername') return lastRotation.hasChangedUsername
  if (reason === 'ManualRestart') return consumer.restartBlocker !== 'paused'
  return reason === 'StaleKey'
}

/**
 * Returns the consumers to check: the workloads, without their pods, and the bare pods. If the Login controller does not
 * list a kind of workload, one of its pods stands in for it.
 */
function withoutControlledPods(consumers: readonly Consumer[]): readonly Consumer[] {
  const byName = new Map(
    consumers.filter((consumer) => !isPod(consumer)).map((each) => [kubectlName(each), each]),
  )
  for (const pod of consumers) {
    if (!isPod(pod) || isBatch(pod) || pod.isTerminating) continue
    const name = pod.controller ?? kubectlName(pod)
    // Workloads of this kind are always listed. If this one is not a consumer, it has stopped using the Secret, and its
    // pods are being replaced.
    const isLeaving = isListedController(name)
    if (byName.has(name) || isLeaving) continue
    const [kind = '', controller = ''] = name.split('/')
    // `foreign` marks a kind of workload that the Login controller does not restart.
    byName.set(name, pod.controller ? { ...pod, kind, name: controller, restartBlocker: 'foreign' } : pod)
  }
  return [...byName.values()]
}

/** Whether the consumer takes a key with the password. One that takes only the CA, for example, gets it from elsewhere. */
const readsPassword = ({ uses }: Consumer, { passwordKeys, staleKeys = [] }: Context): boolean =>
  takesAny(allKeys(uses), passwordKeys.union(new Set(staleKeys)))

/** Without a consumer, nothing shows when a copy has the new password. Only `overlapSeconds` states how long that takes. */
function describeNoConsumers({ secretName, spec }: RotationSetup): Obstacle {
  const blocks = spec.overlapSeconds === undefined
  const forCopy = blocks
    ? 'set spec.restart: false and spec.overlapSeconds to the time that this takes. Until then, a schedule is blocked'
    : 'make sure that spec.overlapSeconds is long enough, and set spec.rotation.skipChecks: true'
  return {
    reason: 'NoReaders',
    blocks,
    allowsRequest: true,
    message: `no pod, workload or CronJob reads the password from Secret ${secretName}, so a rotation can lock out a client that has a copy of it`,
    remedy: `make the application read this Secret. If it rereads the password from the API or from a copy that is kept up to date, ${forCopy}`,
  }
}
