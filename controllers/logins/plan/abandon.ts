/** A phase of the planner: removing the new account from the spec abandons an unfinished rotation. */
import { toTimestamp } from '../../../src/core/text.ts'
import { rotationRequest } from '../../../src/k8s/crds/login.ts'
import { isListed } from '../accounts.ts'
import { isUnfinished, MAX_RETIRING, readClaim, render, withClaim } from '../secret/secret.ts'
import { deliverNewPassword } from './delivery.ts'
import type { IntactDelivery, LoginStep, ObservedState } from './step.ts'

export const abandonRotation = (observed: ObservedState, intact: IntactDelivery): LoginStep | undefined =>
  intact.active.isListed ? abandonBeforeDelivery(observed, intact) : abandonAfterDelivery(observed, intact)

/**
 * Drops the claim if its account has left the spec and only the active account remains. The application keeps its working
 * password. Otherwise, the claim would make the controller finish the rotation by minting the active account.
 */
function abandonBeforeDelivery(
  { login, now }: ObservedState,
  { last, secret, credentials }: IntactDelivery,
): LoginStep | undefined {
  const claim = readClaim(secret)
  const hasOtherAccount = login.spec.credentials.names.length > 1
  if (!claim || isListed(login, claim) || hasOtherAccount) return undefined
  const delivery = { ...last, request: rotationRequest(login), abandonedAt: toTimestamp(now) }
  return { do: 'abandon', secret: withClaim(render(login, secret, credentials, delivery), undefined) }
}

/**
 * Starts another delivery, without waiting for the old pods, if the new account leaves the spec before the rotation has
 * finished. The Secret has lost the old password by then, so going back requires a new one.
 */
function abandonAfterDelivery(observed: ObservedState, { last }: IntactDelivery): LoginStep | undefined {
  // `retiring` may gain the active account and an account in the spec. Without room for both, the rotation finishes first.
  const hasRoom = last.retiring.length + 2 <= MAX_RETIRING
  return isUnfinished(last) && hasRoom ? deliverNewPassword(observed, 'accounts', last) : undefined
}
