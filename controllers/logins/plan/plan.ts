/**
 * Decides the next step for one Login. It is pure: `reconcile/reconcile.ts` reads the cluster, carries out the step,
 * and asks again. A rotation takes these steps. Whenever it has to wait, the current reconciliation ends.
 *
 *   check for obstacles → record (the claim) → mint → deliver   delivery.ts
 *   restart → revoke → finish                                   retirement.ts
 *
 * A first delivery and a repair take the same path. The claim (`MintClaim`) records which controller instance is about to
 * mint which account, and which revocations that delivery may override.
 */
import { isDeepStrictEqual } from 'node:util'
import { fullName, rotationRequest, secretName } from '../../../src/k8s/crds/login.ts'
import type { Secret } from '../../../src/k8s/objects.ts'
import { holds, isRejectedByEngine, isStale } from '../accounts.ts'
import { findScheduleProblem, hasNewRequest } from '../schedule.ts'
import { lastDelivery } from '../secret/last-delivery.ts'
import { type Delivery, readClaim, readDelivery, readUserCredentials, render } from '../secret/secret.ts'
import { nextRotationTime } from '../status.ts'
import { abandonRotation } from './abandon.ts'
import { describeMissingCaFile, dropFormerCa } from './ca.ts'
import { deliverNewPassword } from './delivery.ts'
import { primeIdleAccount } from './prime.ts'
import { resumeAfterRestore } from './recreated.ts'
import { finishRotation, retireStrayPasswords } from './retirement.ts'
import { planAfterRevocation } from './revoked.ts'
import { type IntactDelivery, type LoginStep, type MintCause, type ObservedState, stopWith } from './step.ts'
import { rejectUnusableSecret } from './unusable.ts'
import { awaitAccounts, awaitReport } from './waits.ts'

/** Returns the next step. The phases run in order, and each returns a step, or undefined if it has nothing to do. */
export function plan(observed: ObservedState): LoginStep {
  const rejection = rejectUnusableSecret(observed)
  if (rejection) return rejection

  const last = lastDelivery(observed.login, observed.secret)
  if (!last) return deliverNewPassword(observed, 'first', undefined)

  const revoked = planAfterRevocation(observed, last)
  if (revoked) return revoked

  const intact = checkDelivery(observed, last)
  if (!intact) return deliverNewPassword(observed, 'repair', last)

  return (
    resumeAfterRestore(observed, intact) ??
    renderEdits(observed, intact) ??
    forgetRemovedRequest(observed, intact) ??
    awaitActiveAccount(observed, intact) ??
    abandonRotation(observed, intact) ??
    finishRotation(observed, intact) ??
    retireStrayPasswords(observed, intact) ??
    rotateIfDue(observed, intact) ??
    primeIdleAccount(observed, intact) ??
    dropFormerCa(observed, intact) ??
    reportReadiness(observed, intact)
  )
}

/**
 * Checks that the last delivery is intact. Returns undefined if the Secret or the account has lost its password, or if
 * that password is stale.
 */
function checkDelivery({ secret, accounts }: ObservedState, last: Delivery): IntactDelivery | undefined {
  const isDeletedOrRestored = !secret || readDelivery(secret)?.id !== last.id
  if (isDeletedOrRestored) return undefined
  const credentials = readUserCredentials(secret)
  const active = accounts.get(fullName(last))
  return credentials && holds(active, last) && !isStale(active)
    ? { last, secret, credentials, active }
    : undefined
}

/**
 * Updates the Secret after a change to `spec.secret`, or to the address or CA of the account. The password stays the
 * same.
 */
function renderEdits(
  { login, hasRendered }: ObservedState,
  { last, secret, credentials, active }: IntactDelivery,
): LoginStep | undefined {
  // An account that is gone or does not consent is only a placeholder, so keep the recorded address and TLS settings.
  const { address, tls } = active.consents ? active : last
  const rendered = render(login, secret, credentials, { ...last, address, tls })
  const isUpToDate = isDeepStrictEqual(contents(rendered), contents(secret))
  return isUpToDate || hasRendered ? undefined : { do: 'render', secret: rendered }
}

const contents = ({ data, metadata }: Secret) => [data, metadata.labels, metadata.annotations]

/** Clears the recorded request when `rotation.request` is removed, so that the next one is new even with the same value. */
function forgetRemovedRequest(
  { login }: ObservedState,
  { last, secret, credentials }: IntactDelivery,
): LoginStep | undefined {
  const isRemoved = rotationRequest(login) === '' && last.request !== ''
  return isRemoved
    ? { do: 'record', secret: render(login, secret, credentials, { ...last, request: '' }) }
    : undefined
}

/** Waits for the consent of the active account, without which the controller cannot check that its password still works. */
const awaitActiveAccount = (observed: ObservedState, { active }: IntactDelivery): LoginStep | undefined =>
  active.isListed && !active.consents ? awaitAccounts(observed) : undefined

function rotateIfDue(observed: ObservedState, intact: IntactDelivery): LoginStep | undefined {
  const cause = findRotationCause(observed, intact)
  return cause && deliverNewPassword(observed, cause, intact.last)
}

/** Returns why a rotation is due, or undefined if none is. `accounts` means that the active account has left the spec. */
function findRotationCause(
  { login, now }: ObservedState,
  { last, secret, active }: IntactDelivery,
): MintCause | undefined {
  if (!active.isListed) return 'accounts'
  // A rotation that has begun may have minted already, so it is finished even if its cause is gone.
  const claim = readClaim(secret)
  const hasBegunOnRequest = (claim?.answers?.request ?? last.request) !== last.request
  if (hasNewRequest(login, last.request) || hasBegunOnRequest) return 'request'
  const scheduled = nextRotationTime(login, last)
  if (scheduled !== undefined && scheduled <= now) return 'schedule'
  const isRestored = (last.wasRetired || active.hasRetiredPassword) && last.abandonedAt === undefined
  if (isRestored && !login.spec.rotation?.suspend) return 'restore'
  // Suspending the schedule must not unblock the rotation that it has begun. A claim without `answers` hides its cause.
  return claim && (claim.answers ? 'schedule' : 'request')
}

/**
 * The last phase, when nothing needs writing. The Login is ready unless its schedule, an account or the engine has a
 * problem.
 */
function reportReadiness(observed: ObservedState, intact: IntactDelivery): LoginStep {
  const scheduleProblem = findScheduleProblem(observed.login.spec.rotation)
  if (scheduleProblem) return stopWith('Invalid', scheduleProblem)
  const { active } = intact
  const engineFailure = isRejectedByEngine(active) ? awaitReport(active) : undefined
  return awaitAccounts(observed) ?? engineFailure ?? reportDelivered(observed, intact)
}

function reportDelivered({ login }: ObservedState, { last, active }: IntactDelivery): LoginStep {
  const { applied } = active
  // No engine reports on the account, or the mint service may not read the report.
  const isUnconfirmed = applied.reason === 'NotReported' || applied.reason === 'NotPermitted'
  const doubt = isUnconfirmed ? `, but no engine has confirmed it: ${applied.message}` : ''
  const message = `Secret ${secretName(login)} holds the password of ${fullName(last)}${doubt}${describeMissingCaFile(login, active)}`
  return stopWith('Delivered', message, { until: nextRotationTime(login, last) })
}
