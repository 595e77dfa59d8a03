/** Finds the consumers that may still hold an old password, and describes them for the status. */

import { shortList } from '../../../src/core/lists.ts'
import type { Login } from '../../../src/k8s/crds/login.ts'
import type { Secret } from '../../../src/k8s/objects.ts'
import { findKeysWith } from '../obstacles/setup.ts'
import type { Delivery } from '../secret/secret.ts'
import { isRolloutPod } from './argo-rollouts.ts'
import {
  type Consumer,
  isArgoRollout,
  isBatch,
  isListedController,
  isPod,
  isTask,
  kubectlName,
  restartAnnotation,
} from './consumers.ts'
import { findFixedReads, isDoneWithPassword } from './password-keys.ts'
import type { SecretRead } from './reads.ts'
import {
  describeRestartBlocker,
  describeUnlistedRollout,
  findRestartCommand,
  isUndoneByOwner,
  kubectlIn,
} from './remedies.ts'

/** The field manager for writes of a new password. Its entry in `managedFields` records the time of the last delivery. */
export const PASSWORD_MANAGER = 'mintonce-deliver'

/** How long the kubelet may take to see a changed Secret. */
const KUBELET_LAG_MS = 1000
/** How long the kubelet may take to report that a container has started. */
const STATUS_LAG_MS = 15_000
/** The margin for clock skew when a Secret has no `managedFields`, and the local clock must replace the API server's. */
export const CLOCK_SKEW_MS = 60_000

/** The rollout of a delivered password to the consumers. This is not an Argo Rollout. */
interface Rollout {
  readonly login: Login
  readonly secret: Secret
  readonly last: Delivery
  readonly now: number
}

/** When the Secret got its password, by the API server's clock. Undefined if `managedFields` does not show that. */
export function findWriteTime({ metadata }: Secret): number | undefined {
  const time = metadata.managedFields?.find(({ manager }) => manager === PASSWORD_MANAGER)?.time
  return time ? Date.parse(time) : undefined
}

/** A pod created up to this time, by the API server's clock, may have read an earlier password. */
export const findOldUntil = (secret: Secret, last: Delivery): number =>
  (findWriteTime(secret) ?? Date.parse(last.at) + CLOCK_SKEW_MS) + KUBELET_LAG_MS

/**
 * The pods that may hold an earlier password, and the workloads that have yet to be restarted, even if they cannot be. With
 * `restart: false`, only the pods that cannot reload the password.
 */
export function findOldConsumers(consumers: readonly Consumer[], rollout: Rollout): readonly Consumer[] {
  const { login, secret, last, now } = rollout
  const oldUntil = findOldUntil(secret, last)
  const isStatusCurrent = now > Date.parse(last.at) + STATUS_LAG_MS
  const passwordKeys = findKeysWith('password', { spec: login.spec, accounts: [last] })
  // A container that is not running reads the Secret when it starts, unless it has started and that is not reported yet.
  const isOldRead = ({ startedAt }: SecretRead) =>
    startedAt === undefined ? !isStatusCurrent : startedAt <= oldUntil
  // Reloader replaces a pod within the kubelet's lag, and nothing would replace that one again.
  const isReplacement = ({ createdAt }: Consumer) => createdAt >= (findWriteTime(secret) ?? oldUntil)
  const cannotReload = (pod: Consumer) =>
    !isReplacement(pod) && findFixedReads(pod, passwordKeys).some(isOldRead)
  return consumers.filter((consumer) => {
    if (isDoneWithPassword(consumer, passwordKeys)) return false
    if (login.spec.restart === false && !cannotReload(consumer)) return false
    // The annotation has the id of the password that a workload was restarted for. Its new pods inherit it.
    const isRestarted = consumer.annotations[restartAnnotation(login)] === last.id
    // A consumer created after the delivery needs no restart, unless it is a workload annotated for another password.
    const isNewer = consumer.createdAt > oldUntil && !wasRestartedForOther(consumer, login, last)
    return !isRestarted && !isNewer && !hasReadNothing(consumer, isStatusCurrent)
  })
}

/** Whether the consumer is a workload whose last restart was for a different password than this delivery. */
export function wasRestartedForOther(consumer: Consumer, login: Login, { id }: Delivery): boolean {
  const restartedFor = consumer.annotations[restartAnnotation(login)]
  return !isPod(consumer) && Boolean(restartedFor) && restartedFor !== id
}

/**
 * Whether a pod certainly has not read the Secret yet. A container gets its variables when it starts, but its volumes are
 * filled as soon as the pod has a node. `isStatusCurrent`: a start before the delivery would have been reported by now.
 */
function hasReadNothing(consumer: Consumer, isStatusCurrent: boolean): boolean {
  if (!isPod(consumer) || consumer.hasStarted) return false
  if (!consumer.isScheduled) return true
  const { files, fixedFiles } = consumer.uses
  return isStatusCurrent && files.length === 0 && fixedFiles.length === 0
}

interface Advice {
  /** False if the wait should resolve without intervention. */
  readonly needsPerson: boolean
  readonly text: string
}

const wait = (text: string): Advice => ({ needsPerson: false, text })
const act = (text: string): Advice => ({ needsPerson: true, text })

const NAMED_PODS = 3

/** Names the first few old pods, as the first sentence of a status message. */
export function listOldPods(pods: readonly Pick<Consumer, 'name'>[]): string {
  const names = pods.map(({ name }) => name)
  return `these pods may hold the old password: ${shortList(names, NAMED_PODS)}`
}

/**
 * A warning for messages about old pods: while the new pods fail, only the old ones serve. It does not suggest aborting the
 * rotation, which would lock them out. Only the manual describes that, with a warning.
 */
export const KEEP_OLD_PODS =
  'If its new pods fail, do not delete the old ones: fix the workload or roll it back (see docs/applications/rotation-problems.md)'

const LOCKED_OUT =
  'That password no longer works, so they cannot log in until they are replaced. If that stalls, the Degraded condition gives the cause and the fix'

interface RotationState {
  /** The old password is not revoked, and some of the pods may have it. Deleting them could then cause an outage. */
  readonly oldPasswordWorks?: boolean
  /** Some of the pods are known to have a password that no longer works. */
  readonly hasLockout?: boolean
  /** The Argo Rollouts whose pod template the Login controller has annotated, as kubectl names them. */
  readonly updatedRollouts?: ReadonlySet<string>
}

/**
 * Builds the status message that lists the old pods, explains why one of them remains, and suggests a fix. It prefers a pod
 * that needs intervention. During a lockout, `LOCKED_OUT` replaces any advice to wait. `pods` must not be empty.
 */
export function describeOldPods(
  namespace: string,
  pods: readonly Consumer[],
  consumers: readonly Consumer[],
  rotation: RotationState = {},
): { readonly message: string; readonly waitingFor: string } {
  const workloads = new Map(consumers.map((consumer) => [kubectlName(consumer), consumer]))
  const advised = pods.map((pod) => ({
    pod,
    ...advise(namespace, pod, workloads.get(pod.controller ?? ''), rotation),
  }))
  const { pod, text, needsPerson } = advised.reduce((chosen, other) =>
    other.needsPerson && !chosen.needsPerson ? other : chosen,
  )
  const advice = rotation.hasLockout && !needsPerson ? LOCKED_OUT : text
  return { message: `${listOldPods(pods)}. ${advice}`, waitingFor: kubectlName(pod) }
}

/** The counterpart of `describeOldPods` for `restart: false`, where something else has to replace `pod`, one of `pods`. */
export function describeUnreloadedPods(namespace: string, pods: readonly Consumer[], pod: Consumer): string {
  const kubectl = kubectlIn(namespace)
  const name = kubectlName(pod)
  const remedy = isListedController(pod.controller)
    ? `run "${kubectl} rollout restart ${pod.controller}"`
    : isTask(pod)
      ? `wait until ${name} has finished`
      : `replace ${name}`
  return `${listOldPods(pods)}. They read it only at startup, and spec.restart is false: ${remedy}. If they do not use that password, set spec.rotation.skipChecks: true`
}

const withCaution = (text: string, { oldPasswordWorks }: RotationState): string =>
  oldPasswordWorks ? `${text}. ${KEEP_OLD_PODS}` : text

function adviseDeletion(deletePod: string, { oldPasswordWorks }: RotationState): string {
  const start = oldPasswordWorks ? `${KEEP_OLD_PODS}. Otherwise, delete` : 'Delete'
  return `${start} its pods one at a time. Run: ${deletePod}`
}

function advise(
  namespace: string,
  pod: Consumer,
  workload: Consumer | undefined,
  rotation: RotationState,
): Advice {
  const kubectl = kubectlIn(namespace)
  const name = kubectlName(pod)
  const deletePod = `${kubectl} delete ${name}`
  const deleteInTurn = adviseDeletion(deletePod, rotation)

  if (pod.isTerminating)
    return wait(`Wait until ${name} has stopped. If it stays, check its node and its finalizers`)
  if (isBatch(pod))
    return wait(`Wait until ${pod.controller} has finished, or run: ${kubectl} delete ${pod.controller}`)
  if (!workload || !pod.controller) return act(adviseWithoutWorkload(pod, deletePod, rotation))

  // If the workload is a Deployment that holds the template of an Argo Rollout, it is that Rollout's update that counts.
  const [rollout = pod.controller] = workload.templateOf ?? []
  if (rotation.updatedRollouts?.has(rollout)) {
    const progress = `Wait for the update of ${rollout}. If it pauses, promote it once its new pod is ready`
    return wait(withCaution(progress, rotation))
  }

  const cause = describeRestartBlocker(workload)
  if (cause) {
    const command = findRestartCommand(namespace, workload)
    const remedy = command ? `Run: ${command}` : deleteInTurn
    const sideEffect =
      workload.restartBlocker === 'paused' ? '. Resuming it also rolls out any other pending change' : ''
    const alternative = findAlternative(workload, deletePod, rotation)
    return act(`${name} stays because ${cause}${sideEffect}. ${remedy}${alternative}`)
  }
  if (isArgoRollout(workload)) return adviseOnArgoRestart(pod, workload, deletePod, rotation)
  if (workload.waitsForReadyPods && pod.unreadySince !== undefined)
    return act(
      `${name} stays because ${pod.controller} replaces no pod while one is unready. Run: ${deletePod}`,
    )

  return {
    needsPerson: workload.hasFailedRollout === true,
    text: withCaution(describeRollout(workload), rotation),
  }
}

/** What to do instead of the command that restarts the workload. Empty if that command is all there is to do. */
function findAlternative(workload: Consumer, deletePod: string, rotation: RotationState): string {
  if (workload.restartBlocker === 'oneReplica') return `. Or accept the downtime, and run: ${deletePod}`
  if (!isUndoneByOwner(workload)) return ''
  return withCaution('. If that is undone too, delete its pods one at a time', rotation)
}

function describeRollout(workload: Consumer): string {
  const rollout = `rollout of ${kubectlName(workload)}`
  if (workload.replicaFailure) return `The ${rollout} cannot create a new pod (${workload.replicaFailure})`
  return workload.hasFailedRollout
    ? `The ${rollout} has exceeded its progress deadline: find out why its new pods are not ready`
    : `Wait for the ${rollout}`
}

function adviseWithoutWorkload(pod: Consumer, deletePod: string, rotation: RotationState): string {
  if (!pod.controller) {
    const remedy = rotation.hasLockout ? 'Run' : 'Wait until it terminates, or run'
    return `Nothing replaces ${kubectlName(pod)}. ${remedy}: ${deletePod}`
  }
  const deleteInTurn = adviseDeletion(deletePod, rotation)
  if (isRolloutPod(pod))
    return `${kubectlName(pod)} stays because ${describeUnlistedRollout(pod.controller)}. Update that role, or replace the pods manually. ${deleteInTurn}`
  const mayWait = rotation.hasLockout ? '' : 'Wait if it is replacing its pods. '
  return `The Login controller does not restart ${pod.controller}. ${mayWait}${deleteInTurn}`
}

/** Advises on an old pod of an Argo Rollout whose `spec.restartAt` is already set, so that only Argo has yet to act. */
function adviseOnArgoRestart(
  pod: Consumer,
  rollout: Consumer,
  deletePod: string,
  rotation: RotationState,
): Advice {
  const name = kubectlName(rollout)
  if (!rollout.argo?.isRestarting)
    return act(
      `${kubectlName(pod)} stays although Argo Rollouts has finished restarting ${name}. ${adviseDeletion(deletePod, rotation)}`,
    )
  if (pod.unreadySince !== undefined)
    return act(
      `Argo Rollouts evicts no pod of ${name} while too many are unready. If ${kubectlName(pod)} stays, run: ${deletePod}`,
    )
  const progress = `Wait for Argo Rollouts to restart ${name}. It evicts a pod only if enough others are ready and no PodDisruptionBudget forbids it`
  return wait(withCaution(progress, rotation))
}
