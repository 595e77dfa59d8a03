/** Derives two conditions from the consumers: Rotatable for the next rotation, and Degraded for the last one. */

import { withOthers } from '../../../core/lists.ts'
import { accountNames, findCondition, fullName, secretName } from '../../../k8s/crds/login.ts'
import { listedAccounts } from '../accounts.ts'
import { type Consumer, isBatch, isPod } from '../consumers/consumers.ts'
import { kubectlIn } from '../consumers/remedies.ts'
import type { ObservedState } from '../plan/step.ts'
import { type Delivery, findStaleKeys, isUnfinished } from '../secret/secret.ts'
import type { Finding } from '../status.ts'
import { findObstacles, type Obstacle } from './obstacles.ts'
import { findTrackRecord } from './track-record.ts'

export function findLoginObstacles(
  observed: ObservedState,
  consumers: readonly Consumer[],
): readonly Obstacle[] {
  const { login, secret, accounts } = observed
  return findObstacles({
    namespace: login.metadata.namespace,
    secretName: secretName(login),
    spec: login.spec,
    accounts: accountNames(login).map((name) => {
      const account = accounts.get(fullName(name))
      return account?.consents ? account : { username: name.name }
    }),
    consumers,
    staleKeys: findStaleKeys(secret),
    trackRecord: findTrackRecord(observed, consumers),
  })
}

export const describeBlock = ({ message }: Obstacle): string =>
  `${message}. To rotate anyway, set spec.rotation.skipChecks: true`

export function review(
  observed: ObservedState,
  last: Delivery,
  consumers: readonly Consumer[],
): readonly Finding[] {
  const findings = [
    judgeNextRotation(observed, last, consumers),
    judgeLastRotation(observed, last, consumers),
  ]
  return findings.filter((finding) => finding !== undefined)
}

function judgeNextRotation(
  observed: ObservedState,
  last: Delivery,
  consumers: readonly Consumer[],
): Finding | undefined {
  if (observed.login.spec.rotation?.skipChecks) return undefined
  const type = 'Rotatable'
  const [worst, ...others] = findLoginObstacles(observed, consumers)
  if (!worst)
    return {
      type,
      status: 'True',
      reason: 'NoObstacle',
      message: 'the Login controller found nothing that would block a rotation',
    }
  const more = others.length > 0 ? `. "mintonce doctor" lists ${others.length} more` : ''
  const { reason, blocks, message } = worst
  // A rotation in progress proves nothing about the workloads yet. The warning that let it start stays until it
  // finishes.
  const earlier = findCondition(observed.login, type)
  const staysWarning = isUnfinished(last) && earlier?.status === 'Unknown' && earlier.reason === reason
  return blocks && !staysWarning
    ? { type, status: 'False', reason, message: `${describeBlock(worst)}${more}` }
    : { type, status: 'Unknown', reason, message: `${message}${more}` }
}

/** A new pod may need this long to become ready. */
const STARTUP_MS = 30_000
/** A pod that becomes unready later than this after the rotation probably has another reason. */
const BLAME_MS = 3_600_000

/** An application that has saved its password passes every check, and fails only when that password is revoked. */
function judgeLastRotation(
  observed: ObservedState,
  last: Delivery,
  consumers: readonly Consumer[],
): Finding | undefined {
  if (last.revision < 2) return undefined
  const from = Date.parse(last.at)
  const to = findEndOfOldPassword(observed, last) + BLAME_MS

  function hasFailedAfterRotation({ hasStarted, unreadySince: since }: Consumer): boolean {
    if (!hasStarted || since === undefined) return false
    const hadTimeToStart = observed.now - since >= STARTUP_MS
    return hadTimeToStart && since >= from && since <= to
  }

  const pods = consumers.filter(
    (consumer) => isPod(consumer) && !isBatch(consumer) && !consumer.isTerminating,
  )
  const failing: string[] = []
  for (const [name, ownPods] of Map.groupBy(pods, (pod) => pod.controller ?? `pod/${pod.name}`)) {
    const isNoneReady = ownPods.every(({ unreadySince }) => unreadySince !== undefined)
    if (isNoneReady && ownPods.some(hasFailedAfterRotation)) failing.push(name)
  }
  const [workload, ...others] = failing
  if (!workload) return undefined

  const logs = `${kubectlIn(observed.login.metadata.namespace)} logs ${workload}`
  return {
    type: 'Degraded',
    status: 'True',
    reason: 'UnreadyAfterRotation',
    message: `${withOthers(workload, others.length)} has had no ready pod since the rotation: see "${logs}". If it cannot log in, restart it. If it has saved the old username or password, first replace them with those in Secret ${secretName(observed.login)}`,
  }
}

/** When the old account was revoked, or else the time of the delivery. */
export function findEndOfOldPassword({ login, accounts }: ObservedState, last: Delivery): number {
  const revokes = listedAccounts(login, accounts)
    .filter(({ origin }) => origin === 'Revoked')
    .map(({ history }) => Date.parse(history[0]?.at ?? '') || 0)
  return Math.max(Date.parse(last.at), ...revokes)
}
