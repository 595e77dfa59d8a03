/**
 * Decides the next step for one Login. It is pure: `pass.ts` reads the cluster, carries the step out, and asks again.
 * A rotation takes these steps, and rests between them whenever it has to wait:
 *
 *   note (the claim) → mint → deliver       plan-delivery.ts
 *   restart → revoke → finish               plan-retirement.ts
 *
 * The claim is an annotation on the Secret. It says which helper is about to mint which account.
 */
import { isDeepStrictEqual } from 'node:util'
import type { V1Secret } from '@kubernetes/client-node'
import { holds } from './accounts.ts'
import {
  findScheduleProblem,
  fullName,
  type Login,
  nextScheduled,
  rotationRequest,
  secretName,
} from './login.ts'
import { deliverNewPassword } from './plan-delivery.ts'
import { finishRotation, retireStrayPasswords } from './plan-retirement.ts'
import { respectRevoke } from './plan-revoked.ts'
import { refuseUnusableSecret } from './plan-unusable.ts'
import { awaitAccounts, awaitReport } from './plan-waits.ts'
import {
  type Delivery,
  isValidName,
  LOGIN_LABEL,
  readClaim,
  readDelivery,
  readPair,
  render,
} from './secret.ts'
import { type IntactDelivery, type LoginStep, type MintCause, rest, type Seen } from './step.ts'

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
    finishRotation(seen, intact) ??
    retireStrayPasswords(seen, intact) ??
    rotateIfDue(seen, intact) ??
    reportHealth(seen, intact)
  )
}

/** The Login's status repeats the record, in case the Secret is deleted or restored from a backup. */
export function lastDelivery(login: Login, secret: V1Secret | undefined): Delivery | undefined {
  const isOwnSecret = secret?.metadata?.labels?.[LOGIN_LABEL] === login.metadata.name
  const recorded = isOwnSecret ? readDelivery(secret) : undefined
  const reported = deliveryInStatus(login)
  const isRecordCurrent = !reported || reported.revision <= (recorded?.revision ?? 0)
  return isRecordCurrent ? recorded : reported
}

function deliveryInStatus({ status }: Login): Delivery | undefined {
  const { active, lastRotationTime: at, observedRequest: request = '', retiring = [] } = status ?? {}
  if (!active || !at || !isValidName(active)) return undefined
  return { ...active, at, request, isRolling: false, retiring: retiring.filter(isValidName) }
}

/** Undefined if the Secret or the account has lost the password of the last delivery. */
function checkDelivery({ secret, accounts }: Seen, last: Delivery): IntactDelivery | undefined {
  const isDeletedOrRestored = !secret || readDelivery(secret)?.id !== last.id
  if (isDeletedOrRestored) return undefined
  const pair = readPair(secret)
  const active = accounts.get(fullName(last))
  return pair && holds(active, last) ? { last, secret, pair, active } : undefined
}

/** An edit of `spec.secret` needs no mint: the Secret is rendered again from the password that it holds. */
function renderEdits(
  { login, hasRendered }: Seen,
  { last, secret, pair }: IntactDelivery,
): LoginStep | undefined {
  const rendered = render(login, secret, pair, last)
  const isUpToDate = isDeepStrictEqual(contents(rendered), contents(secret))
  return isUpToDate || hasRendered ? undefined : { do: 'render', secret: rendered }
}

const contents = ({ data, metadata }: V1Secret) => [data, metadata?.labels, metadata?.annotations]

function rotateIfDue(seen: Seen, intact: IntactDelivery): LoginStep | undefined {
  const cause = findRotationCause(seen, intact)
  return cause && deliverNewPassword(seen, cause, intact.last)
}

function findRotationCause(
  { login, now }: Seen,
  { last, secret, active }: IntactDelivery,
): MintCause | undefined {
  if (!active.isListed) return 'accounts'
  if (rotationRequest(login) !== last.request) return 'request'
  const scheduled = nextRotationTime(login, last)
  if (scheduled !== undefined && scheduled <= now) return 'schedule'
  // A rotation that has begun may have minted already, so it is finished even if its cause is gone.
  const hasBegun = readClaim(secret) !== undefined
  return hasBegun ? 'request' : undefined
}

/** It counts from the last delivery, so several missed times cause one rotation. */
function nextRotationTime({ spec: { rotation } }: Login, last: Delivery): number | undefined {
  return findScheduleProblem(rotation) ? undefined : nextScheduled(rotation, Date.parse(last.at))
}

/** The helper has nothing to write. The Login is ready, unless its schedule, an account or the engine has a problem. */
function reportHealth(seen: Seen, intact: IntactDelivery): LoginStep {
  const scheduleProblem = findScheduleProblem(seen.login.spec.rotation)
  if (scheduleProblem) return rest('Invalid', scheduleProblem)
  const { active } = intact
  const engineFailure = active.applied.reason === 'Failed' ? awaitReport(active) : undefined
  return awaitAccounts(seen) ?? engineFailure ?? reportDelivered(seen, intact)
}

function reportDelivered({ login }: Seen, { last, active: { applied } }: IntactDelivery): LoginStep {
  const isUnconfirmed = applied.reason === 'NotReported' || applied.reason === 'NotPermitted'
  const doubt = isUnconfirmed ? `, but no engine has confirmed it: ${applied.message}` : ''
  const message = `Secret ${secretName(login)} holds the password of ${fullName(last)}${doubt}`
  return rest('Delivered', message, { until: nextRotationTime(login, last) })
}
