/**
 * Finds the workloads that came through the last rotation. The checks see only manifests and can be wrong, so this
 * evidence turns some of their blocking obstacles into warnings.
 */

import { fullName, type Login } from '../../../src/k8s/crds/login.ts'
import { holds, type LoginAccount } from '../accounts.ts'
import {
  type Consumer,
  isArgoRollout,
  isReadyPod,
  isRestartable,
  kubectlName,
  restartAnnotation,
} from '../consumers/consumers.ts'
import type { ObservedState } from '../plan/step.ts'
import { lastDelivery } from '../secret/last-delivery.ts'
import { type Delivery, isUnfinished } from '../secret/secret.ts'

export interface LastRotation {
  /** The workloads that have come through the last rotation and are ready, as kubectl names them. */
  readonly workloads: ReadonlySet<string>
  /** Whether the last rotation changed the username. If not, it cannot have revealed a fixed username. */
  readonly hasChangedUsername: boolean
}

/** Undefined if the last delivery is the first or is unfinished, or if its account has lost the password. */
export function examineLastRotation(
  { login, secret, accounts }: ObservedState,
  consumers: readonly Consumer[],
): LastRotation | undefined {
  const last = lastDelivery(login, secret)
  if (!last || last.revision < 2 || isUnfinished(last)) return undefined
  const active = accounts.get(fullName(last))
  if (!holds(active, last)) return undefined

  const listed = new Map(consumers.map((consumer) => [kubectlName(consumer), consumer]))
  const withReadyPod = consumers.filter(isReadyPod).flatMap(({ controller }) => controller ?? [])
  // A CronJob has no lasting pods, so its evidence is a successful run since the delivery.
  const withGoodRun = consumers.filter(({ succeededAt = 0 }) => succeededAt > Date.parse(last.at))
  const workloads = [...withReadyPod, ...withGoodRun.map(kubectlName)].filter((name) => {
    const workload = listed.get(name)
    // Other kinds of controllers are not listed, so their ready pods are the only evidence.
    return !workload || hasTakenPart(workload, login, last)
  })
  return {
    workloads: new Set(workloads),
    hasChangedUsername: [...accounts.values()].some((other) => hasTakenOverFrom(active, other)),
  }
}

/** Whether the workload was restarted for the last delivery or, if it gets no restart annotation, existed before it. */
function hasTakenPart(workload: Consumer, login: Login, last: Delivery): boolean {
  const getsAnnotation = login.spec.restart !== false && isRestartable(workload) && !isArgoRollout(workload)
  if (getsAnnotation) return workload.annotations[restartAnnotation(login)] === last.id
  return workload.createdAt < Date.parse(last.at)
}

/**
 * Whether the last rotation switched from the user of `other` to that of `active`: only `other` had a password when
 * `active` was minted, and that password was revoked afterwards. Histories list the newest operation first.
 */
function hasTakenOverFrom(active: LoginAccount, other: LoginAccount): boolean {
  const [mint, beforeMint] = active.history
  // Two consecutive mint operations indicate a repair or an abandoned rotation.
  if (!mint || beforeMint?.operation === 'Mint' || other.username === active.username) return false
  return other.history.some((revoke, index) => {
    const earlier = other.history[index + 1]
    const endsPassword = revoke.operation === 'Revoke' && earlier?.operation === 'Mint'
    return endsPassword && earlier.at <= mint.at && mint.at <= revoke.at
  })
}
