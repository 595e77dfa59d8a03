/**
 * Plans a delivery, whether it is the first, a repair or the first half of a rotation: choose the account, check for
 * obstacles, claim the Secret, mint, wait for the engine, and write the password. `retirement.ts` takes over from there.
 */
import { decodeData, toTimestamp } from '../../../src/core/text.ts'
import { fullName, isSameName, rotationRequest, secretName } from '../../../src/k8s/crds/login.ts'
import type { Secret } from '../../../src/k8s/objects.ts'
import {
  hasLivePassword,
  hasUnrecordedPassword,
  holds,
  isRejectedByEngine,
  isStale,
  type LoginAccount,
  toPasswordRef,
} from '../accounts.ts'
import type { Obstacle } from '../obstacles/obstacle.ts'
import { findLostAccess } from '../obstacles/operator-reports.ts'
import { describeBlock, findLoginObstacles } from '../obstacles/review.ts'
import { hasNewRequest } from '../schedule.ts'
import { findClaim, findUnrecorded, isBeforeFirstSecret } from '../secret/last-delivery.ts'
import {
  type Delivery,
  readClaim,
  readDelivery,
  readUserCredentials,
  recordedPasswords,
  render,
  withClaim,
} from '../secret/secret.ts'
import type { UserCredentials } from '../secret/user-credentials.ts'
import { nextRotationTime } from '../status.ts'
import { chooseIdle, chooseSameAccount } from './choose-account.ts'
import { primeFile } from './prime.ts'
import { hasOlderSecret, hasUnusedRestoredPassword } from './restored-password.ts'
import { findAnswers } from './revoked.ts'
import { awaitReadyRollouts } from './rollouts.ts'
import {
  isRotation,
  isUnattended,
  type LoginStep,
  type MintCause,
  type ObservedState,
  stopWith,
} from './step.ts'
import { rejectAdminSecret } from './unusable.ts'
import { awaitAccounts, awaitEngine, awaitUsers } from './waits.ts'

/** How long another controller instance has for its next step before this one takes over. */
const GRACE_MS = 3000
/**
 * Replaces `GRACE_MS` while another instance creates the first Secret. It is longer because there is no resourceVersion to
 * stop a late write.
 */
const CREATE_GRACE_MS = 15_000
/** Stands in for the new password in dry runs and checks, before it is minted. */
const DUMMY = { password: '0'.repeat(32), id: '0'.repeat(16) }

/** The delivery that is being planned. */
interface NextDelivery {
  readonly account: LoginAccount
  readonly cause: MintCause
  /** The delivery that it replaces. */
  readonly last: Delivery | undefined
}

type NewPassword = UserCredentials & { readonly id: string }

/**
 * Returns the next step toward delivering a new password. It continues with the held password if that is still usable,
 * and otherwise chooses an account to mint.
 */
export function deliverNewPassword(
  observed: ObservedState,
  cause: MintCause,
  last: Delivery | undefined,
): LoginStep {
  const stop = awaitAccounts(observed) ?? rejectAdminSecret(observed)
  if (stop) return stop

  const { accounts, held, consumers } = observed
  const minted = held && accounts.get(fullName(held))
  if (
    held &&
    holds(minted, held) &&
    minted.isListed &&
    !isStale(minted) &&
    !hasBetterAccount(observed, { account: minted, cause, last })
  ) {
    // Keep the cause from the time of minting. With one account, minting has invalidated the password in the Secret, so by
    // now every delivery looks like a repair.
    const next = { account: minted, cause: held.cause ?? cause, last }
    return (
      // First give a value to any unissued account that the server reads from a file.
      primeFile(observed, last) ??
      awaitNewPassword(observed, next) ??
      // The operator compares the users again when it applies a password, and may only then find a recent grant.
      rejectLostAccess(observed, cause) ??
      writePassword(observed, next, held)
    )
  }

  const unprepared = awaitUsers(observed) ?? awaitRestoredAccount(observed, last)
  if (unprepared) return unprepared
  if (!isRotation(cause) && !consumers) return { do: 'find-consumers' }
  const next = { account: chooseAccount(observed, cause, last), cause, last }
  return (
    keepWorkingPassword(observed, next) ??
    awaitUndeliveredPassword(observed, next) ??
    awaitOtherClaim(observed) ??
    backOff(observed, next) ??
    rejectLockout(observed, next) ??
    rejectLostAccess(observed, cause) ??
    rejectBlindHandover(observed, next) ??
    claimSecret(observed, next) ??
    mint(observed, next)
  )
}

/**
 * After the Secret was restored, waits up to `GRACE_MS` for the operator to report whether the restored password is
 * stale. The choice of the account depends on that report, which usually comes quickly.
 */
function awaitRestoredAccount(
  { secret, accounts, now, quietMs }: ObservedState,
  last: Delivery | undefined,
): LoginStep | undefined {
  const restored = readDelivery(secret)
  if (!restored || restored.id === last?.id || quietMs >= GRACE_MS) return undefined
  const account = accounts.get(fullName(restored))
  if (!holds(account, restored) || !account.accountSet || account.applied.reason !== 'Pending')
    return undefined
  return stopWith('WaitingForEngine', `${fullName(account)}: ${account.applied.message}`, {
    waitingFor: `credential/${account.name}`,
    until: now + GRACE_MS - quietMs,
  })
}

/** Whether a repair should drop its held password, because the engine rejects it and another account would be chosen. */
const hasBetterAccount = (observed: ObservedState, { account, cause, last }: NextDelivery): boolean =>
  cause === 'repair' && isRejectedByEngine(account) && chooseAccount(observed, cause, last) !== account

const isFixedUsername = ({ reason }: Obstacle): boolean => reason === 'FixedUsername'

const findBlocks = (observed: ObservedState): readonly Obstacle[] =>
  findLoginObstacles(observed, observed.consumers ?? []).filter(({ blocks }) => blocks)

/**
 * Chooses the account to mint, usually the idle one. A fixed username (one that the application does not take from the
 * Secret) does not block a first delivery or a repair. They keep the application's account instead.
 */
function chooseAccount(observed: ObservedState, cause: MintCause, last: Delivery | undefined): LoginAccount {
  const mustKeepUsername = !isRotation(cause) && findBlocks(observed).some(isFixedUsername)
  return mustKeepUsername ? chooseSameAccount(observed, last) : chooseIdle(observed, last)
}

/**
 * Postpones a repair until the next rotation if only the account Secret was lost, and there is no other account to switch to.
 * The user has kept its password, and minting would invalidate it under the running pods.
 */
function keepWorkingPassword(
  { login, secret, now }: ObservedState,
  { account, cause, last }: NextDelivery,
): LoginStep | undefined {
  if (cause !== 'repair' || !last || !isSameName(account, last) || !hasUnrecordedPassword(account))
    return undefined
  const isInSecret = readDelivery(secret)?.id === last.id && readUserCredentials(secret)
  const until = nextRotationTime(login, last)
  if (!isInSecret || hasNewRequest(login, last.request) || (until !== undefined && until <= now))
    return undefined
  const message = `the account Secret of ${fullName(account)} was lost, but its user still has a password. New connections would fail until the pods are replaced, so the Login waits for its next rotation. To start that now, run: mintonce rotate ${login.metadata.name} -n ${login.metadata.namespace}`
  return stopWith('RotationBlocked', message, { until })
}

/** Stops a rotation before it mints if it would lock the application out. Minting the active account may also wait. */
function rejectLockout(
  observed: ObservedState,
  { account, cause, last }: NextDelivery,
): LoginStep | undefined {
  if (!isRotation(cause) || observed.login.spec.rotation?.skipChecks) return undefined
  if (!observed.consumers) return { do: 'find-consumers', triesRestarts: true }
  // Only a fixed username blocks a move to other accounts, because the old password works until its pods are gone.
  const blocks = findBlocks(observed)
    .filter(({ allowsRequest }) => !allowsRequest || isUnattended(cause))
    .filter(({ reason }) => reason !== 'NoReaders' || !observed.isListDenied)
  const block = cause === 'accounts' ? blocks.find(isFixedUsername) : blocks[0]
  const mintsActiveAccount = last !== undefined && holds(account, last)
  if (!block) return mintsActiveAccount ? awaitReadyRollouts(observed, account) : undefined
  return stopAt(block)
}

/** Stops an unattended rotation before it delivers if the next user lacks some access of the current one. */
function rejectLostAccess(observed: ObservedState, cause: MintCause): LoginStep | undefined {
  if (!isUnattended(cause) || observed.login.spec.rotation?.skipChecks) return undefined
  const [block] = findLostAccess(observed)
  return block && stopAt(block)
}

function stopAt(block: Obstacle): LoginStep {
  const message = `the rotation has not started, and the password still works. ${describeBlock(block)}`
  // A GitOps tool may create the first consumer only once the Login is ready, as after a restore into a new cluster.
  if (block.reason === 'NoReaders') return stopWith('RotationBlocked', message, { isReady: true })
  return stopWith('RotationBlocked', message, block.object ? { waitingFor: block.object } : {})
}

/**
 * Guards the first delivery into a Secret that was handed over, that is, an existing one that was labeled for this Login.
 * With `dualPassword`, that delivery retires a manually set password, and session counts cannot show who still uses it.
 * It is therefore blocked unless the Secret has consumers and the new password replaces the old one in it.
 */
function rejectBlindHandover(observed: ObservedState, next: NextDelivery): LoginStep | undefined {
  const { login, secret, consumers = [] } = observed
  const { account, cause } = next
  if (cause !== 'first' || !secret || login.spec.rotation?.skipChecks) return undefined
  const sharesUser = findReplacedAccounts(observed, next).some(
    ({ username }) => username === account.username,
  )
  if (!sharesUser) return undefined

  const delivered = secretWith(observed, next, { username: account.username, ...DUMMY }).data
  const keys = Object.keys(secret.data ?? {})
  const replacesPassword = keys.some((key) => decodeData(delivered?.[key])?.includes(DUMMY.password))
  const name = secretName(login)
  const block = (problem: string) =>
    stopWith(
      'RotationBlocked',
      `the first delivery has not started, and the user's present password still works. ${problem}. To go on anyway, set spec.rotation.skipChecks: true`,
    )
  if (keys.length > 0 && !replacesPassword)
    return block(
      `None of the keys in Secret ${name} would get the new password: write the application's key with spec.secret.data, such as DB_PASSWORD: "{password}"`,
    )
  return consumers.length === 0
    ? block(`No pod or workload reads Secret ${name}: make the application read it`)
    : undefined
}

/** Waits for the engine. If it rejects the new account while the old one works, the message explains how to roll back. */
function awaitNewPassword(
  observed: ObservedState,
  next: NextDelivery,
  options?: { graceMs: number },
): LoginStep | undefined {
  const { account, last } = next
  const step = awaitEngine(observed, account, last, options)
  const isRejection = step?.do === 'stop' && step.state.reason === 'EngineRefuses'
  const active = last && observed.accounts.get(fullName(last))
  // Advise rolling back only while the Secret has the old password. Otherwise, the rollback would make the controller
  // repair the Secret by minting the account that the pods use.
  const isInSecret = readDelivery(observed.secret)?.id === last?.id && readUserCredentials(observed.secret)
  const canGoBack = last && isInSecret && holds(active, last) && active.isListed
  if (!isRejection || !canGoBack) return step
  const { reason, message, ...more } = step.state
  const rollbackAdvice = `To give up this rotation, remove ${account.name} from spec.credentials.names, and add it again before the next one`
  return stopWith(reason, `${message}. ${rollbackAdvice}`, more)
}

/**
 * Waits before minting an account that has a minted but undelivered password, which another controller instance may hold.
 * Waiting also keeps a crash-looping controller from minting repeatedly.
 */
function awaitUndeliveredPassword(observed: ObservedState, next: NextDelivery): LoginStep | undefined {
  const { account, last } = next
  const wasDelivered =
    recordedPasswords(last).some((password) => holds(account, password)) ||
    (last !== undefined && hasUnusedRestoredPassword(observed, last, account))
  if (account.origin !== 'Minted' || wasDelivered || isStale(account)) return undefined
  // `status.delivering` lists the password, so its holder is about to create the first Secret.
  const isBeingCreated =
    isBeforeFirstSecret(observed.login, observed.secret) &&
    findUnrecorded(observed.login, last).some((password) => holds(account, password))
  return awaitNewPassword(observed, next, { graceMs: isBeingCreated ? CREATE_GRACE_MS : GRACE_MS })
}

/** Waits up to `GRACE_MS` if another controller instance has claimed the Secret, because it may be about to mint. */
function awaitOtherClaim({
  login,
  secret,
  controllerId,
  now,
  quietMs,
}: ObservedState): LoginStep | undefined {
  const claim = findClaim(login, secret)
  const isClaimedByOther = claim !== undefined && claim.helper !== controllerId
  if (!isClaimedByOther || quietMs >= GRACE_MS) return undefined
  return stopWith('WaitingForHelper', 'another instance of the Login controller has started a delivery', {
    until: now + GRACE_MS - quietMs,
  })
}

function backOff({ now, mayMintAt }: ObservedState, { account }: NextDelivery): LoginStep | undefined {
  if (now >= mayMintAt) return undefined
  const message = `several passwords in a row were lost or replaced: unless calls to mintonce were failing, find what else writes ${fullName(account)} or the Secret`
  return stopWith('BackingOff', message, { until: mayMintAt })
}

/** Writes this instance's claim unless it is already there. Without a Secret, the `mint` step puts it in the status. */
function claimSecret(observed: ObservedState, { account, last }: NextDelivery): LoginStep | undefined {
  const { secret, controllerId } = observed
  const current = readClaim(secret)
  const isClaimed = current?.helper === controllerId && isSameName(current, account)
  if (!secret || isClaimed) return undefined
  // The claim records which revocations this delivery may override, and the rotation request that allows it.
  const answers = last && findAnswers(observed, last)
  const claim = { namespace: account.namespace, name: account.name, helper: controllerId, answers }
  return { do: 'record', secret: withClaim(secret, claim) }
}

function mint(observed: ObservedState, next: NextDelivery): LoginStep {
  const { account, cause } = next
  return {
    do: 'mint',
    account,
    cause,
    trial: secretWith(observed, next, { username: account.username, ...DUMMY }),
  }
}

function writePassword(observed: ObservedState, next: NextDelivery, password: NewPassword): LoginStep {
  // Before the first Secret, only the pods can show whether a restart is needed.
  const isFirstSecret = !observed.secret && !next.last
  // After a restore, only the pods can show whether the restored password is in use.
  const isRestored = next.last !== undefined && hasOlderSecret(observed, next.last)
  if ((isFirstSecret || isRestored) && !observed.consumers) return { do: 'find-consumers' }
  return {
    do: 'deliver',
    account: next.account,
    secret: secretWith(observed, next, password),
    cause: next.cause,
  }
}

/** The Secret with the new password and its record, and without the claim. */
function secretWith(observed: ObservedState, next: NextDelivery, password: NewPassword): Secret {
  const { login, secret, consumers, now } = observed
  const { account, last } = next
  // Pods that are waiting for their first Secret need no restart.
  const mayHaveOldPods = Boolean(secret || last || consumers?.some(({ hasStarted }) => hasStarted))
  const delivery: Delivery = {
    namespace: account.namespace,
    name: account.name,
    id: password.id,
    revision: (last?.revision ?? 0) + 1,
    at: toTimestamp(now),
    request: rotationRequest(login),
    address: account.address,
    tls: account.tls,
    isRolling: mayHaveOldPods,
    retiring: findReplacedAccounts(observed, next).map(toPasswordRef),
  }
  return withClaim(render(login, secret, password, delivery), undefined)
}

/** The accounts whose passwords must be revoked after this delivery. */
function findReplacedAccounts(
  observed: ObservedState,
  { account, last }: NextDelivery,
): readonly LoginAccount[] {
  const { login, accounts } = observed
  const delivered = [...recordedPasswords(last), ...findUnrecorded(login, last)]
  return [...accounts.values()].filter((other) => {
    if (isSameName(other, account) || !hasLivePassword(other)) return false
    // Leave out a restored password that no pod uses. The health review assumes that old pods have a retiring password, so
    // it would miss that their actual one no longer works. `retireStrayPasswords` retires it later.
    if (last && other.isListed && hasUnusedRestoredPassword(observed, last, other)) return false
    // Someone else may be using an account that has left the spec, so revoke only a password that this Login delivered.
    return other.isListed || delivered.some((password) => holds(other, password))
  })
}
