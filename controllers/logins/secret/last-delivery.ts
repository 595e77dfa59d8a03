/**
 * Reads the delivery record and the claim from both the Secret and the Login status. The status has a copy of parts of
 * the record, in case the Secret is deleted or restored from a backup.
 */
import { fullName, type Login } from '../../../src/k8s/crds/login.ts'
import type { Secret } from '../../../src/k8s/objects.ts'
import { type Accounts, holds } from '../accounts.ts'
import {
  type Delivery,
  isValidName,
  LOGIN_LABEL,
  MAX_RETIRING,
  type MintClaim,
  type PasswordRef,
  readClaim,
  readDelivery,
  recordedPasswords,
} from './secret.ts'

/** Returns the latest delivery: from the record, if the Secret has this Login's label, or from the status if newer. */
export function lastDelivery(login: Login, secret: Secret | undefined): Delivery | undefined {
  const isOwnSecret = secret?.metadata.labels?.[LOGIN_LABEL] === login.metadata.name
  const recorded = isOwnSecret ? readDelivery(secret) : undefined
  const reported = deliveryInStatus(login)
  const isRecordCurrent = !reported || reported.revision <= (recorded?.revision ?? 0)
  return isRecordCurrent ? recorded : reported
}

/** Rebuilds a delivery from the status, which does not store `isRolling`, the address, the TLS settings or `abandonedAt`. */
function deliveryInStatus({ status }: Login): Delivery | undefined {
  const { active, lastRotationTime: at, observedRequest: request = '', retiring = [] } = status ?? {}
  if (!active || !at || !isValidName(active)) return undefined
  return { ...active, at, request, isRolling: false, retiring: retiring.filter(isValidName) }
}

/** Whether the Secret has yet to be created, as opposed to having been deleted after a delivery. */
export const isBeforeFirstSecret = ({ status }: Login, secret: Secret | undefined): boolean =>
  !secret && !status?.active

/**
 * Returns the current claim. Until the Secret is first created, the claim is in the Login status: creating a Secret just
 * for the claim would let pods start without a password.
 */
export const findClaim = (login: Login, secret: Secret | undefined): MintClaim | undefined =>
  isBeforeFirstSecret(login, secret) ? login.status?.claim : readClaim(secret)

/**
 * The passwords in `status.delivering`, which the controller was about to deliver, that are missing from the record: at most
 * the last `MAX_RETIRING`. They may have reached pods before the Secret was lost.
 */
export function findUnrecorded({ status }: Login, last: Delivery | undefined): readonly PasswordRef[] {
  const isRecorded = ({ id }: PasswordRef) => recordedPasswords(last).some((password) => password.id === id)
  return (status?.delivering ?? [])
    .filter((password) => isValidName(password) && !isRecorded(password))
    .slice(-MAX_RETIRING)
}

/**
 * Returns the entries to keep in `status.delivering`: those of `findUnrecorded` that their accounts still have, or all of
 * those if `accounts` is undefined.
 */
export function keepDelivering(
  login: Login,
  last: Delivery | undefined,
  accounts: Accounts | undefined,
): readonly PasswordRef[] {
  return findUnrecorded(login, last).filter(
    (password) => !accounts || holds(accounts.get(fullName(password)), password),
  )
}
