/** Finds the consumers that a rotation cannot restart, or whose restart would fail or cause downtime. */
import { type Consumer, isArgoRollout, isBatch, isRestartable, kubectlName } from '../consumers/consumers.ts'
import type { DowntimeCause } from '../consumers/downtime.ts'
import { describeRestartBlocker, findRestartCommand, kubectlIn } from '../consumers/remedies.ts'
import { keysAtStart, takesAny } from '../consumers/uses.ts'
import type { Obstacle } from './obstacle.ts'
import type { Context, Rule } from './rule.ts'
import type { RotationSetup } from './setup.ts'

const ADD_ACCOUNT = 'add a second account to spec.credentials.names'

/**
 * Finds a consumer whose pods the Login controller cannot replace. With one account, minting invalidates the password of
 * those pods. With two, the rotation only waits for them.
 */
export const findBlockedRestart: Rule = (consumer, context) => {
  const { spec, accounts, namespace, updatedRollouts } = context
  const cause = describeRestartBlocker(consumer)
  if (spec.restart === false || !cause) return undefined
  const { restartBlocker } = consumer
  // Without a blocker in the workload itself, such as a pause, the cause is that the API server rejects the restart.
  const reason = restartBlocker ? 'ManualRestart' : 'RestartRefused'
  const command = findRestartCommand(namespace, consumer)
  const replace = command ? `run "${command}"` : 'delete its pods one at a time'
  if (updatedRollouts.has(kubectlName(consumer)))
    return {
      reason,
      blocks: false,
      message: `${kubectlName(consumer)} has one replica, so a rotation starts an update through its workloadRef`,
      remedy: `promote that update if it pauses, or ${replace} to avoid it`,
    }
  if (accounts.length > 1)
    return {
      reason,
      blocks: false,
      message: `${cause}, so a rotation waits, and the old password keeps working`,
      remedy: `${replace} when it does`,
    }

  return {
    reason,
    blocks: staysLockedOut(consumer, context),
    message: `${cause}, so after a rotation of the only account its pods keep a password that no longer works`,
    remedy: `${ADD_ACCOUNT}, or ${adviseOnRestartBlocker(consumer, replace)}`,
  }
}

/** Whether the consumer's pods would keep an invalid password unless the Login controller or a person replaces them. */
function staysLockedOut(consumer: Consumer, { passwordKeys, controllers }: Context): boolean {
  const hasPods = !consumer.isScaledToZero || controllers.has(kubectlName(consumer))
  // Variables and `subPath` files are read only at startup. Stakater's Reloader would restart the pods by itself.
  const keepsOldPassword =
    hasPods && takesAny(keysAtStart(consumer.uses), passwordKeys) && !consumer.hasReloader
  // Knative terminates idle pods, and the controller of a kind that mintonce does not restart may watch the Secret.
  const mayEndByItself = consumer.restartBlocker === 'Knative' || consumer.restartBlocker === 'foreign'
  return keepsOldPassword && !mayEndByItself
}

/** What a person can do before the rotation, so that it is not blocked. */
function adviseOnRestartBlocker({ restartBlocker }: Consumer, replace: string): string {
  if (restartBlocker === undefined) return 'let the Login controller restart it'
  if (restartBlocker === 'paused' || restartBlocker === 'oneReplica') return `${replace} now`
  const isStrategy = restartBlocker === 'OnDelete' || restartBlocker === 'partition'
  return isStrategy ? 'let a rolling update replace all its pods' : `${replace} after each rotation`
}

/**
 * Warns about a workload whose owner, such as an operator, may undo a restart by resetting the pod template. A restart
 * annotation that is still there proves that the owner does not. Unlike `LastRotation`, that proof lasts through the
 * next rotation, and `doctor` sees it too.
 */
export function findUntestedOwner(
  consumer: Consumer,
  { spec, accounts, namespace }: RotationSetup,
): Obstacle | undefined {
  const { owner, annotations } = consumer
  const getsAnnotation = spec.restart !== false && isRestartable(consumer) && !isArgoRollout(consumer)
  // `annotations` contains only the restart annotations of Logins.
  const hasKeptRestart = Object.keys(annotations).length > 0
  if (!owner || !getsAnnotation || hasKeptRestart || describeRestartBlocker(consumer)) return undefined

  const name = kubectlName(consumer)
  const restart = `run "${kubectlIn(namespace)} rollout restart ${name}" if the old pods stay`
  const [effect, remedy] =
    accounts.length > 1
      ? [
          'a rotation may wait while the old password keeps working',
          `run one rotation as a test, and ${restart}`,
        ]
      : [
          'a rotation of the only account may lock its pods out',
          `${ADD_ACCOUNT}. During a rotation, ${restart}`,
        ]
  return {
    reason: 'ManualRestart',
    blocks: false,
    object: name,
    message: `${name} belongs to ${owner}, whose controller may undo a restart, so ${effect}`,
    remedy,
  }
}

/** Finds a workload whose rollout has failed. Only its old pods work, and no restart can replace them. */
export const findFailedRollout: Rule = (consumer, { spec, accounts, passwordKeys, readyWorkloads }) => {
  if (spec.restart === false || !consumer.hasFailedRollout) return undefined
  const name = kubectlName(consumer)
  const hasOneAccount = accounts.length === 1
  const effect = hasOneAccount
    ? 'of the only account invalidates the password of its working pods'
    : 'cannot finish'
  return {
    reason: 'FailedRollout',
    blocks: hasOneAccount && readyWorkloads.has(name) && takesAny(keysAtStart(consumer.uses), passwordKeys),
    message: `the rollout of ${name} has exceeded its progress deadline, so a rotation ${effect}`,
    remedy: 'make its new pods start, or roll it back',
  }
}

/** Finds a workload that replaces no pod while one is unready. Rotating the only account may make its pods unready. */
export const findOrderedRollout: Rule = (consumer, { spec, accounts }) => {
  if (spec.restart === false || accounts.length > 1 || !consumer.waitsForReadyPods) return undefined
  const alternative = consumer.kind === 'statefulset' ? ', or use podManagementPolicy: Parallel' : ''
  return {
    reason: 'OrderedRollout',
    blocks: false,
    message: `${kubectlName(consumer)} replaces no pod while one is unready, so if its readiness probe needs the database, a rotation of the only account stops it until you delete its pods`,
    remedy: `${ADD_ACCOUNT}${alternative}`,
  }
}

/**
 * With `restart: false`, finds a consumer that reads the password only at startup and has no Reloader annotation. With two
 * accounts, the rotation waits for its pods. With one, minting locks them out, unless whoever requests it restarts them.
 */
export const findMissingRestart: Rule = (consumer, context) => {
  const { spec, accounts, passwordKeys } = context
  if (spec.restart !== false || isBatch(consumer) || consumer.hasReloader) return undefined
  if (!takesAny(keysAtStart(consumer.uses), passwordKeys)) return undefined
  const hasOneAccount = accounts.length === 1
  const effect = hasOneAccount ? 'cannot log in unless' : 'the rotation waits until'
  return {
    reason: 'NoRestart',
    blocks: hasOneAccount && staysLockedOut(consumer, context),
    allowsRequest: true,
    message: `${kubectlName(consumer)} keeps the old password after a rotation, because restart is false, and ${effect} something else restarts it`,
    remedy:
      'remove spec.restart and spec.overlapSeconds, mount the Secret without subPath, or add a Reloader annotation',
  }
}

/** The wording of each cause of downtime and of its remedy. In the message, the cause follows the workload's name. */
const DOWNTIME_CAUSES: Readonly<Record<DowntimeCause, readonly [cause: string, remedy: string]>> = {
  Recreate: ['has the strategy Recreate', 'use the strategy RollingUpdate'],
  maxUnavailable: [
    'may stop all its pods during a rolling update',
    'set maxUnavailable below the number of replicas',
  ],
  oneReplica: ['has one replica', 'add a replica'],
}

/** Warns about a workload whose restart stops its last pod before a new one is ready. */
export const findDowntime: Rule = (consumer, { spec }) => {
  const { downtimeCause, restartBlocker } = consumer
  if (spec.restart === false || !downtimeCause || restartBlocker) return undefined
  const [cause, remedy] = DOWNTIME_CAUSES[downtimeCause]
  return {
    reason: 'DowntimeOnRestart',
    blocks: false,
    message: `${kubectlName(consumer)} ${cause}, so each rotation stops its last pod before a new one is ready`,
    remedy: `${remedy} if two of its pods can safely run at once, or rotate when downtime is acceptable`,
  }
}
