/** Which readers may still hold an old password, and what the status says about them. */
import type { V1Secret } from '@kubernetes/client-node'
import type { Login } from '../login.ts'
import type { Delivery } from '../secret/secret.ts'
import { isBatch, isPod, kubectlName, type Reader, restartAnnotation } from './consumers.ts'
import { describeHindrance, findRestartCommand, kubectlIn } from './remedies.ts'

/** Only writes of a new password use this field manager, so its entry says when the last one was. */
export const PASSWORD_MANAGER = 'mintonce-deliver'

/** The kubelet hears of a changed Secret a moment later. */
const KUBELET_LAG_MS = 1000
/** The kubelet reports a started container a moment later. */
const STATUS_LAG_MS = 15_000
/** Only for a Secret without managedFields, where the helper's clock has to stand in for the API server's. */
const CLOCK_SKEW_MS = 60_000

interface Rollout {
  readonly login: Login
  readonly secret: V1Secret
  readonly last: Delivery
  readonly now: number
}

/** The pods that may hold an earlier password, and the workloads that have not been restarted for this one. */
export function findOldReaders(readers: readonly Reader[], rollout: Rollout): readonly Reader[] {
  const { login, secret, last, now } = rollout
  const written = secret.metadata?.managedFields?.find(({ manager }) => manager === PASSWORD_MANAGER)?.time
  const deliveredAt = written?.getTime() ?? Date.parse(last.at) + CLOCK_SKEW_MS
  const isStatusCurrent = now > Date.parse(last.at) + STATUS_LAG_MS
  return readers.filter((reader) => {
    const isRestarted = reader.annotations[restartAnnotation(login)] === last.id
    const isNewer = reader.createdAt > deliveredAt + KUBELET_LAG_MS
    return !isRestarted && !isNewer && !hasReadNothing(reader, isStatusCurrent)
  })
}

/** A container gets its variables when it starts. Its volumes are filled earlier, as soon as the pod has a node. */
function hasReadNothing(reader: Reader, isStatusCurrent: boolean): boolean {
  if (!isPod(reader) || reader.hasStarted) return false
  if (!reader.isScheduled) return true
  const { files, fixedFiles } = reader.uses
  return isStatusCurrent && files.length === 0 && fixedFiles.length === 0
}

interface Advice {
  /** False if the wait should end by itself. */
  readonly needsPerson: boolean
  readonly text: string
}

const NAMED_PODS = 3

/** Names the pods, why one of them stays, and what ends the wait. `wayBack` says how to abandon the rotation. */
export function describeOldPods(
  namespace: string,
  pods: readonly Reader[],
  readers: readonly Reader[],
  wayBack: string | undefined,
): { readonly message: string; readonly waitingFor: string } {
  const workloads = new Map(readers.map((reader) => [kubectlName(reader), reader]))
  const advised = pods.map((pod) => ({
    pod,
    ...advise(namespace, pod, workloads.get(pod.controller ?? ''), wayBack),
  }))
  const { pod, text } = advised.reduce((chosen, other) =>
    other.needsPerson && !chosen.needsPerson ? other : chosen,
  )
  const names = pods.slice(0, NAMED_PODS).map(({ name }) => name)
  const more = pods.length > names.length ? ` and ${pods.length - names.length} more` : ''
  return {
    message: `these pods may hold the old password: ${names.join(', ')}${more}. ${text}`,
    waitingFor: kubectlName(pod),
  }
}

function advise(
  namespace: string,
  pod: Reader,
  workload: Reader | undefined,
  wayBack: string | undefined,
): Advice {
  const wait = (text: string) => ({ needsPerson: false, text })
  const act = (text: string) => ({ needsPerson: true, text })
  const kubectl = kubectlIn(namespace)
  const name = kubectlName(pod)
  const deletePod = `${kubectl} delete ${name}`

  // While the new pods cannot log in, the old ones are all that works.
  const caution = wayBack
    ? `If its new pods cannot log in, do not delete the old ones. To go back, ${wayBack}`
    : ''
  const otherwise = caution ? `${caution}. Otherwise, delete` : 'Delete'

  if (pod.isTerminating)
    return wait(`Wait until ${name} has stopped. If it stays, check its node and its finalizers`)
  if (!pod.controller) return act(`Nothing replaces ${name}. Wait until it ends, or run: ${deletePod}`)
  if (isBatch(pod))
    return wait(`Wait until ${pod.controller} has finished, or run: ${kubectl} delete ${pod.controller}`)
  if (!workload)
    return act(
      `The helper does not restart ${pod.controller}. Unless it is replacing its pods, run: ${deletePod}`,
    )

  const cause = describeHindrance(workload)
  if (cause) {
    const command = findRestartCommand(namespace, workload)
    const remedy = command ? `Run: ${command}` : `${otherwise} its pods one at a time. Run: ${deletePod}`
    return act(`They stay because ${cause}. ${remedy}`)
  }
  if (workload.waitsForReadyPods && pod.unreadySince !== undefined)
    return act(`They stay because ${pod.controller} replaces no pod while one is unready. Run: ${deletePod}`)

  const state = workload.hasFailedRollout
    ? `The rollout of ${pod.controller} has passed its deadline: find out why its new pods are not ready`
    : `Wait for the rollout of ${pod.controller}`
  return {
    needsPerson: workload.hasFailedRollout === true,
    text: [state, caution].filter(Boolean).join('. '),
  }
}
