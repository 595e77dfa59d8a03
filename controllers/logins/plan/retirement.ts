/** The second half of a rotation: replace the old pods (with `restart: false`, wait for them), then revoke. */
import { toTimestamp } from '../../../src/core/text.ts'
import { fullName, type Login, rotationRequest } from '../../../src/k8s/crds/login.ts'
import { holds, type LoginAccount, toPasswordRef } from '../accounts.ts'
import { findTemplatesToUpdate, rolloutsOf } from '../consumers/argo-rollouts.ts'
import { type Consumer, isArgoRollout, isPod, isRestartable, kubectlName } from '../consumers/consumers.ts'
import {
  describeOldPods,
  describeUnreloadedPods,
  findOldConsumers,
  findOldUntil,
} from '../consumers/old-pods.ts'
import { chooseRestartTimes } from '../consumers/restart-at.ts'
import { findLockouts } from '../health/lockouts.ts'
import { addRestarts } from '../health/restarts.ts'
import { findUnrecorded } from '../secret/last-delivery.ts'
import { type Delivery, isUnfinished, readClaim, render } from '../secret/secret.ts'
import { withoutSessionWait } from '../secret/session-wait.ts'
import { awaitFormerAccountSet, isOfFormerAccountSet } from './former-account-set.ts'
import { awaitSecretSwitch } from './rollouts.ts'
import { awaitSessions } from './sessions.ts'
import { type IntactDelivery, type LoginStep, type ObservedState, stopWith } from './step.ts'
import { awaitAccounts, awaitReport } from './waits.ts'

const OVERLAP_SECONDS = 300

/** Returns the next step, or undefined if the rotation has finished. A rotation that is due waits until then. */
export function finishRotation(observed: ObservedState, intact: IntactDelivery): LoginStep | undefined {
  if (!isUnfinished(intact.last)) return undefined

  const { restart = true } = observed.login.spec
  return (
    (restart
      ? replaceOldPods(observed, intact)
      : (awaitOverlap(observed, intact) ?? awaitUnreloadedPods(observed, intact))) ??
    revokeOldPassword(observed, intact) ??
    awaitRevokes(observed, intact) ??
    recordFinish(observed, intact)
  )
}

/**
 * Records stray passwords as retiring: minted passwords, outside any delivery, of an account that is not the active one but
 * is in the spec or in `status.delivering`. Pods may have such a password, so it is retired like an old one.
 */
export function retireStrayPasswords(
  { login, accounts }: ObservedState,
  { last, secret, credentials, active }: IntactDelivery,
): LoginStep | undefined {
  // During a delivery, the idle account rightly has a new password.
  if (readClaim(secret)) return undefined
  const unrecorded = findUnrecorded(login, last)
  const strays = [...accounts.values()].filter((other) => {
    const isOurs = other.isListed || unrecorded.some((password) => holds(other, password))
    return other !== active && isOurs && other.consents && other.origin === 'Minted'
  })
  if (strays.length === 0) return undefined
  const delivery = { ...last, isRolling: true, retiring: strays.map(toPasswordRef) }
  return { do: 'record', secret: render(login, secret, credentials, delivery) }
}

/** Restarts the workloads, and waits until no pod can hold an earlier password. */
function replaceOldPods(observed: ObservedState, intact: IntactDelivery): LoginStep | undefined {
  const { login, consumers, now } = observed
  const { last, secret } = intact
  if (!last.isRolling) return undefined
  if (!consumers) return { do: 'find-consumers' }
  const oldConsumers = findOldConsumers(consumers, { login, secret, last, now })
  const restart = (workloads: readonly Consumer[]) =>
    ({ do: 'restart', workloads, id: last.id, restarts: addRestarts(observed, last, workloads) }) as const

  const workloads = oldConsumers.filter((consumer) => mayRestart(consumer) && !isArgoRollout(consumer))
  // An Argo Rollout with one replica is updated through the Deployment that holds its template, to avoid downtime.
  const templates = findTemplatesToUpdate(consumers, login.spec.credentials.names.length)
  workloads.push(...templates.filter((template) => oldConsumers.includes(template)))
  if (workloads.length > 0) return awaitRestoredPassword(intact) ?? restart(workloads)

  const pods = oldConsumers.filter(isPod)
  if (pods.length === 0) return undefined

  // The other Argo Rollouts are restarted through `spec.restartAt`, and only while they have old pods.
  const rollouts = consumers.filter((consumer) => isArgoRollout(consumer) && mayRestart(consumer))
  const times = chooseRestartTimes(rollouts, pods, findOldUntil(secret, last), now)
  const due = rollouts.filter((rollout) => times.has(kubectlName(rollout)))
  if (due.length > 0) return { ...restart(due), times }

  const { lockedOut, atRisk } = findLockouts(observed, last, pods)
  const rotation = {
    // An unrevoked password helps only if some pod has it. The pods may all have an even older one, which is revoked.
    oldPasswordWorks:
      findUnrevoked(observed, intact).length > 0 && lockedOut.length + atRisk.length < pods.length,
    hasLockout: lockedOut.length > 0,
    updatedRollouts: rolloutsOf(templates),
  }
  const { message, waitingFor } = describeOldPods(login.metadata.namespace, pods, consumers, rotation)
  return stopWith('WaitingForPods', message, {
    waitingFor,
    ...(rotation.hasLockout && { hasLockedOutPods: true }),
  })
}

/**
 * Delays the restarts while the operator has not yet applied the active password. A password is applied before it is
 * delivered, but a restored one may not be, and may turn out to be stale.
 */
function awaitRestoredPassword({ active }: IntactDelivery): LoginStep | undefined {
  const isUnreported = active.accountSet !== undefined && active.applied.reason === 'Pending'
  return isUnreported ? awaitReport(active) : undefined
}

/**
 * Whether the controller should restart this workload. One whose restart was rejected or undone needs manual action, and
 * holds up the rotation only through its old pods.
 */
const mayRestart = (consumer: Consumer): boolean =>
  isRestartable(consumer) && !consumer.restartRejection && consumer.restartBlocker !== 'undone'

/** With `restart: false`, the application gets a fixed time to read the new password. */
function awaitOverlap({ login, now }: ObservedState, { last }: IntactDelivery): LoginStep | undefined {
  if (last.retiring.length === 0) return undefined
  const until = overlapEnd(login, last)
  if (now >= until) return undefined
  // `readyDuringOverlap` applies only if `rotation.request` has not changed since this delivery.
  const isDelivered = rotationRequest(login) === last.request
  const isReady = isDelivered && login.spec.readyDuringOverlap === true
  return stopWith('Overlapping', `the old password keeps working until ${toTimestamp(until)}`, {
    until,
    isReady,
  })
}

/** No overlap helps a pod that has read the password only at startup, so the old password stays until that pod is gone. */
function awaitUnreloadedPods(observed: ObservedState, intact: IntactDelivery): LoginStep | undefined {
  const { login, consumers, now } = observed
  const { last, secret } = intact
  if (login.spec.rotation?.skipChecks || findUnrevoked(observed, intact).length === 0) return undefined
  if (!consumers) return { do: 'find-consumers' }
  const pods = findOldConsumers(consumers, { login, secret, last, now })
  const pod = pods.find(({ isTerminating }) => !isTerminating) ?? pods[0]
  if (!pod) return undefined
  const message = describeUnreloadedPods(login.metadata.namespace, pods, pod)
  return stopWith('WaitingForPods', message, { waitingFor: kubectlName(pod) })
}

/** When the overlap after a delivery ends. The recorded time is rounded down, so the overlap gets an extra second. */
export const overlapEnd = ({ spec }: Login, last: Pick<Delivery, 'at'>): number =>
  Date.parse(last.at) + ((spec.overlapSeconds ?? OVERLAP_SECONDS) + 1) * 1000

function revokeOldPassword(observed: ObservedState, intact: IntactDelivery): LoginStep | undefined {
  const unrevoked = findUnrevoked(observed, intact)
  const account = unrevoked.find(({ consents }) => consents)
  if (account) {
    // The old password stays while the engine has a problem with the new one.
    const step =
      awaitReport(intact.active) ??
      awaitSecretSwitch(observed, intact) ??
      awaitSessions(observed, intact, account)
    return step ?? { do: 'revoke', account }
  }
  // The remaining accounts are gone or do not consent. Wait for those in the spec, and leave the others unrevoked.
  return unrevoked.some(({ isListed }) => isListed) ? awaitAccounts(observed) : undefined
}

/** Waits until the engine has applied each revocation. */
function awaitRevokes(observed: ObservedState, { last, active }: IntactDelivery): LoginStep | undefined {
  for (const password of last.retiring) {
    const account = observed.accounts.get(fullName(password))
    const isRevoked = account?.origin === 'Revoked' && account.consents
    if (!isRevoked) continue
    const waiting = isOfFormerAccountSet(account, active)
      ? awaitFormerAccountSet(observed, account)
      : awaitReport(account)
    if (waiting) return waiting
  }
  return undefined
}

function recordFinish(observed: ObservedState, intact: IntactDelivery): LoginStep {
  const { last, secret, credentials } = intact
  const finished = render(observed.login, secret, credentials, { ...last, isRolling: false, retiring: [] })
  return { do: 'finish', secret: withoutSessionWait(finished), spared: findUnrevoked(observed, intact) }
}

/**
 * The accounts that still have a retiring password. One that was minted again is left out, because its newer password may
 * be in use.
 */
function findUnrevoked({ accounts }: ObservedState, { last }: IntactDelivery): readonly LoginAccount[] {
  return last.retiring.flatMap((password) => {
    const account = accounts.get(fullName(password))
    return holds(account, password) ? [account] : []
  })
}
