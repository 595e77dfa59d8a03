/** The first half of a rotation: ask for obstacles, claim the Secret, mint the idle account, wait for the engine, and write the password. */
import { isDeepStrictEqual } from 'node:util'
import type { V1Secret } from '@kubernetes/client-node'
import { decodeData, toTimestamp } from '../../core/text.ts'
import { hasLivePassword, holds, isRefused, type LoginAccount, toPasswordRef } from '../accounts.ts'
import { fullName, rotationRequest, secretName } from '../login.ts'
import type { Obstacle } from '../obstacles/obstacles.ts'
import { describeBlock, findLoginObstacles } from '../obstacles/review.ts'
import { findClaim, findUnrecorded, isBeforeFirstSecret } from '../secret/record.ts'
import { type Delivery, readClaim, recordedPasswords, render, withClaim } from '../secret/secret.ts'
import type { Pair } from '../secret/user-credentials.ts'
import { chooseIdle, chooseSameAccount } from './choose-account.ts'
import { primeFile } from './prime.ts'
import { isRotation, type LoginStep, type MintCause, rest, type Seen } from './step.ts'
import { awaitAccounts, awaitEngine, awaitUsers } from './waits.ts'

/** Another helper gets this long for its next step, before this one takes over. */
const GRACE_MS = 3000
/** It gets this long to create the first Secret, because no version of the Secret can stop a late write. */
const CREATE_GRACE_MS = 15_000
const DUMMY = { password: '0'.repeat(32), id: '0'.repeat(16) }

/** The delivery that is being planned. */
interface NextDelivery {
  readonly account: LoginAccount
  readonly cause: MintCause
  /** The delivery that it replaces. */
  readonly last: Delivery | undefined
}

type NewPassword = Pair & { readonly id: string }

export function deliverNewPassword(seen: Seen, cause: MintCause, last: Delivery | undefined): LoginStep {
  const waiting = awaitAccounts(seen)
  if (waiting) return waiting

  const { accounts, held, readers } = seen
  const minted = held && accounts.get(fullName(held))
  if (
    held &&
    holds(minted, held) &&
    minted.isListed &&
    !hasBetterAccount(seen, { account: minted, cause, last })
  ) {
    // With one account, the mint has ended the Secret's password, so by now every delivery looks like a repair.
    const next = { account: minted, cause: held.cause ?? cause, last }
    return primeFile(seen, last) ?? awaitNewPassword(seen, next) ?? writePassword(seen, next, held)
  }

  const unprepared = awaitUsers(seen)
  if (unprepared) return unprepared
  if (!isRotation(cause) && !readers) return { do: 'find-readers' }
  const next = { account: chooseAccount(seen, cause, last), cause, last }
  return (
    awaitUndeliveredPassword(seen, next) ??
    awaitOtherClaim(seen) ??
    backOff(seen, next) ??
    refuseLockout(seen, next) ??
    refuseBlindHandover(seen, next) ??
    claimSecret(seen, next) ??
    mint(seen, next)
  )
}

/** A repair does not wait for an account that the engine refuses, if the other one is free. */
const hasBetterAccount = (seen: Seen, { account, cause, last }: NextDelivery): boolean =>
  cause === 'repair' && isRefused(account) && chooseAccount(seen, cause, last) !== account

const isFixedUsername = ({ reason }: Obstacle): boolean => reason === 'FixedUsername'

const findBlocks = (seen: Seen): readonly Obstacle[] =>
  findLoginObstacles(seen, seen.readers ?? []).filter(({ blocks }) => blocks)

function chooseAccount(seen: Seen, cause: MintCause, last: Delivery | undefined): LoginAccount {
  const mustKeepUsername = !isRotation(cause) && findBlocks(seen).some(isFixedUsername)
  return mustKeepUsername ? chooseSameAccount(seen, last) : chooseIdle(seen, last)
}

/** Leaves the working password alone if the rotation would lock the application out. */
function refuseLockout(seen: Seen, { cause }: NextDelivery): LoginStep | undefined {
  if (!isRotation(cause) || seen.login.spec.rotation?.skipChecks) return undefined
  if (!seen.readers) return { do: 'find-readers', triesRestarts: true }
  // A move to other accounts keeps the old password until its pods are gone, however they are replaced.
  const blocks = findBlocks(seen)
  const block = cause === 'accounts' ? blocks.find(isFixedUsername) : blocks[0]
  if (!block) return undefined
  const message = `the rotation has not started, and the password still works. ${describeBlock(block)}`
  return rest('RotationBlocked', message, block.object ? { waitingFor: block.object } : {})
}

/**
 * With `dualPassword`, the first delivery retires a hand-made password, and no count of sessions shows who still uses it.
 * So the Secret that was handed over must be the one that pods read, and the new password must replace the old one there.
 */
function refuseBlindHandover(seen: Seen, next: NextDelivery): LoginStep | undefined {
  const { login, secret, readers = [] } = seen
  const { account, cause } = next
  if (cause !== 'first' || !secret || login.spec.rotation?.skipChecks) return undefined
  const sharesUser = findReplacedAccounts(seen, next).some(({ username }) => username === account.username)
  if (!sharesUser) return undefined

  const delivered = secretWith(seen, next, { username: account.username, ...DUMMY }).data
  const keys = Object.keys(secret.data ?? {})
  const replacesPassword = keys.some((key) => decodeData(delivered?.[key])?.includes(DUMMY.password))
  const name = secretName(login)
  const block = (problem: string) =>
    rest(
      'RotationBlocked',
      `the first delivery has not started, and the user's present password still works. ${problem}. To go on anyway, set spec.rotation.skipChecks: true`,
    )
  if (keys.length > 0 && !replacesPassword)
    return block(
      `None of the keys in Secret ${name} would get the new password: write the application's key with spec.secret.data, such as DB_PASSWORD: "{password}"`,
    )
  return readers.length === 0
    ? block(`No pod or workload reads Secret ${name}: make the application read it`)
    : undefined
}

/** Waits for the engine. If the engine refuses the new account while the old one works, the message offers the way back. */
function awaitNewPassword(
  seen: Seen,
  next: NextDelivery,
  options?: { graceMs: number },
): LoginStep | undefined {
  const { account, last } = next
  const step = awaitEngine(seen, account, last, options)
  const isRefusal = step?.do === 'rest' && step.state.reason === 'EngineRefuses'
  const active = last && seen.accounts.get(fullName(last))
  const canGoBack = last && holds(active, last) && active.isListed
  if (!isRefusal || !canGoBack) return step
  const { reason, message, ...more } = step.state
  const wayBack = `To give up this rotation, remove ${account.name} from spec.credentials.names`
  return rest(reason, `${message}. ${wayBack}`, more)
}

/** Another helper may hold the account's password. Waiting also keeps a restarting helper from minting in a loop. */
function awaitUndeliveredPassword(seen: Seen, next: NextDelivery): LoginStep | undefined {
  const { account, last } = next
  const wasDelivered = recordedPasswords(last).some((password) => holds(account, password))
  if (account.origin !== 'Minted' || wasDelivered) return undefined
  const isBeingCreated =
    isBeforeFirstSecret(seen.login, seen.secret) &&
    findUnrecorded(seen.login, last).some((password) => holds(account, password))
  return awaitNewPassword(seen, next, { graceMs: isBeingCreated ? CREATE_GRACE_MS : GRACE_MS })
}

/** A helper that has claimed the Secret may be about to mint. */
function awaitOtherClaim({ login, secret, helper, now, quietMs }: Seen): LoginStep | undefined {
  const claim = findClaim(login, secret)
  const isClaimedByOther = claim !== undefined && claim.helper !== helper
  if (!isClaimedByOther || quietMs >= GRACE_MS) return undefined
  return rest('WaitingForHelper', 'another helper has begun a delivery', { until: now + GRACE_MS - quietMs })
}

function backOff({ now, mayMintAt }: Seen, { account }: NextDelivery): LoginStep | undefined {
  if (now >= mayMintAt) return undefined
  const message = `several passwords in a row were lost or replaced: unless calls to mintonce were failing, find what else writes ${fullName(account)} or the Secret`
  return rest('BackingOff', message, { until: mayMintAt })
}

function claimSecret({ secret, helper }: Seen, { account }: NextDelivery): LoginStep | undefined {
  const claim = { namespace: account.namespace, name: account.name, helper }
  if (!secret || isDeepStrictEqual(readClaim(secret), claim)) return undefined
  return { do: 'note', secret: withClaim(secret, claim) }
}

function mint(seen: Seen, next: NextDelivery): LoginStep {
  const { account, cause } = next
  return {
    do: 'mint',
    account,
    cause,
    trial: secretWith(seen, next, { username: account.username, ...DUMMY }),
  }
}

function writePassword(seen: Seen, next: NextDelivery, password: NewPassword): LoginStep {
  // Before the first Secret, only the pods can show whether a restart is needed.
  const isFirstSecret = !seen.secret && !next.last
  if (isFirstSecret && !seen.readers) return { do: 'find-readers' }
  return { do: 'deliver', account: next.account, secret: secretWith(seen, next, password), cause: next.cause }
}

/** The Secret with the new password and its record, and without the claim. */
function secretWith(seen: Seen, next: NextDelivery, password: NewPassword): V1Secret {
  const { login, secret, readers, now } = seen
  const { account, last } = next
  // Pods that are waiting for their first Secret need no restart.
  const mayHaveOldPods = Boolean(secret || last || readers?.some(({ hasStarted }) => hasStarted))
  const record: Delivery = {
    namespace: account.namespace,
    name: account.name,
    id: password.id,
    revision: (last?.revision ?? 0) + 1,
    at: toTimestamp(now),
    request: rotationRequest(login),
    address: account.address,
    tls: account.tls,
    isRolling: mayHaveOldPods,
    retiring: findReplacedAccounts(seen, next).map(toPasswordRef),
  }
  return withClaim(render(login, secret, password, record), undefined)
}

/** The accounts whose passwords must end after this delivery. */
function findReplacedAccounts(
  { login, accounts }: Seen,
  { account, last }: NextDelivery,
): readonly LoginAccount[] {
  const delivered = [...recordedPasswords(last), ...findUnrecorded(login, last)]
  return [...accounts.values()].filter((other) => {
    if (fullName(other) === fullName(account) || !hasLivePassword(other)) return false
    // An account that has left the spec may have another user by now, so only a delivered password counts.
    return other.isListed || delivered.some((password) => holds(other, password))
  })
}
