/**
 * Decides the next step for one Login. It is pure: `reconcile/reconcile.ts` reads the cluster, carries the step out, and asks again.
 * A rotation takes these steps, and rests between them whenever it has to wait:
 *
 *   ask for obstacles → note (the claim) → mint → deliver       delivery.ts
 *   restart → revoke → finish                                   retirement.ts
 *
 * The claim is an annotation on the Secret. It says which helper is about to mint which account.
 */
import { isDeepStrictEqual } from 'node:util'
import type { V1Secret } from '@kubernetes/client-node'
import { holds, isRefused } from '../accounts.ts'
import { findScheduleProblem, fullName, hasNewRequest, rotationRequest, secretName } from '../login.ts'
import { lastDelivery } from '../secret/record.ts'
import { type Delivery, readClaim, readDelivery, readPair, render } from '../secret/secret.ts'
import { nextRotationTime } from '../status.ts'
import { abandonRotation } from './abandon.ts'
import { deliverNewPassword } from './delivery.ts'
import { primeIdleAccount } from './prime.ts'
import { finishRotation, retireStrayPasswords } from './retirement.ts'
import { respectRevoke } from './revoked.ts'
import { type IntactDelivery, type LoginStep, type MintCause, rest, type Seen } from './step.ts'
import { refuseUnusableSecret } from './unusable.ts'
import { awaitAccounts, awaitReport } from './waits.ts'

/** The phases run in this order. Each returns a step, or undefined if it has nothing to do. */
export function plan(seen: Seen): LoginStep {
  const refusal = refuseUnusableSecret(seen)
  if (refusal) return refusal

  const last = lastDelivery(seen.login, seen.secret)
  if (!last) return deliverNewPassword(seen, 'first', undefined)

  const revoked = respectRevoke(seen, last)
  if (revoked) return revoked

  const intact = checkDelivery(seen, last)
  if (!intact) return deliverNewPassword(seen, 'repair', last)

  return (
    renderEdits(seen, intact) ??
    forgetRemovedRequest(seen, intact) ??
    awaitActiveAccount(seen, intact) ??
    abandonRotation(seen, intact) ??
    finishRotation(seen, intact) ??
    retireStrayPasswords(seen, intact) ??
    rotateIfDue(seen, intact) ??
    primeIdleAccount(seen, intact) ??
    reportHealth(seen, intact)
  )
}

/** Undefined if the Secret or the account has lost the password of the last delivery. */
function checkDelivery({ secret, accounts }: Seen, last: Delivery): IntactDelivery | undefined {
  const isDeletedOrRestored = !secret || readDelivery(secret)?.id !== last.id
  if (isDeletedOrRestored) return undefined
  const pair = readPair(secret)
  const active = accounts.get(fullName(last))
  return pair && holds(active, last) ? { last, secret, pair, active } : undefined
}

/** An edit of `spec.secret`, or of the account's address or CA, needs no mint: the Secret is rendered again from the password that it holds. */
function renderEdits(
  { login, hasRendered }: Seen,
  { last, secret, pair, active }: IntactDelivery,
): LoginStep | undefined {
  const { address, tls } = active.consents ? active : last
  const rendered = render(login, secret, pair, { ...last, address, tls })
  const isUpToDate = isDeepStrictEqual(contents(rendered), contents(secret))
  return isUpToDate || hasRendered ? undefined : { do: 'render', secret: rendered }
}

const contents = ({ data, metadata }: V1Secret) => [data, metadata?.labels, metadata?.annotations]

/** Whatever request comes next is then a new one, even if it has the earlier value. */
function forgetRemovedRequest(
  { login }: Seen,
  { last, secret, pair }: IntactDelivery,
): LoginStep | undefined {
  const isRemoved = rotationRequest(login) === '' && last.request !== ''
  return isRemoved ? { do: 'note', secret: render(login, secret, pair, { ...last, request: '' }) } : undefined
}

/** Without its consent, the helper cannot see whether the active account's password still works. */
const awaitActiveAccount = (seen: Seen, { active }: IntactDelivery): LoginStep | undefined =>
  active.isListed && !active.consents ? awaitAccounts(seen) : undefined

function rotateIfDue(seen: Seen, intact: IntactDelivery): LoginStep | undefined {
  const cause = findRotationCause(seen, intact)
  return cause && deliverNewPassword(seen, cause, intact.last)
}

function findRotationCause(
  { login, now }: Seen,
  { last, secret, active }: IntactDelivery,
): MintCause | undefined {
  if (!active.isListed) return 'accounts'
  if (hasNewRequest(login, last.request)) return 'request'
  const scheduled = nextRotationTime(login, last)
  if (scheduled !== undefined && scheduled <= now) return 'schedule'
  // A rotation that has begun may have minted already, so it is finished even if its cause is gone.
  const hasBegun = readClaim(secret) !== undefined
  return hasBegun ? 'request' : undefined
}

/** The helper has nothing to write. The Login is ready, unless its schedule, an account or the engine has a problem. */
function reportHealth(seen: Seen, intact: IntactDelivery): LoginStep {
  const scheduleProblem = findScheduleProblem(seen.login.spec.rotation)
  if (scheduleProblem) return rest('Invalid', scheduleProblem)
  const { active } = intact
  const engineFailure = isRefused(active) ? awaitReport(active) : undefined
  return awaitAccounts(seen) ?? engineFailure ?? reportDelivered(seen, intact)
}

function reportDelivered({ login }: Seen, { last, active: { applied } }: IntactDelivery): LoginStep {
  const isUnconfirmed = applied.reason === 'NotReported' || applied.reason === 'NotPermitted'
  const doubt = isUnconfirmed ? `, but no engine has confirmed it: ${applied.message}` : ''
  const message = `Secret ${secretName(login)} holds the password of ${fullName(last)}${doubt}`
  return rest('Delivered', message, { until: nextRotationTime(login, last) })
}
