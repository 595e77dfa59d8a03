/** The first half of a rotation: claim the Secret, mint the idle account, wait for the engine, and write the password. */
import { isDeepStrictEqual } from 'node:util'
import type { V1Secret } from '@kubernetes/client-node'
import { decodeData, toTimestamp } from '../core/text.ts'
import { chooseIdle, hasLivePassword, holds, type LoginAccount, toPasswordRef } from './accounts.ts'
import { fullName, rotationRequest } from './login.ts'
import { awaitAccounts, awaitEngine } from './plan-waits.ts'
import { type Delivery, type Pair, readClaim, recordedPasswords, render, withClaim } from './secret.ts'
import { type LoginStep, type MintCause, rest, type Seen } from './step.ts'

/** Another helper gets this long for its next step, before this one takes over. */
const GRACE_MS = 3000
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

  const { login, secret, accounts, held } = seen
  const inUse = last ?? decodeData(secret?.data?.username)
  const begun = held ?? readClaim(secret)
  const next = { account: chooseIdle(login, accounts, inUse, begun), cause, last }

  const hasMinted = held !== undefined && holds(next.account, held)
  if (hasMinted) return awaitEngine(seen, next.account, last) ?? writePassword(seen, next, held)
  return (
    awaitUndeliveredPassword(seen, next) ??
    awaitOtherClaim(seen) ??
    backOff(seen, next) ??
    claimSecret(seen, next) ??
    mint(seen, next)
  )
}

/** Another helper may hold the account's password. Waiting also keeps a restarting helper from minting in a loop. */
function awaitUndeliveredPassword(seen: Seen, { account, last }: NextDelivery): LoginStep | undefined {
  const wasDelivered = recordedPasswords(last).some((password) => holds(account, password))
  if (account.origin !== 'Minted' || wasDelivered) return undefined
  return awaitEngine(seen, account, last, { graceMs: GRACE_MS })
}

/** A helper that has claimed the Secret may be about to mint. */
function awaitOtherClaim({ secret, helper, now, quietMs }: Seen): LoginStep | undefined {
  const claim = readClaim(secret)
  const isClaimedByOther = claim !== undefined && claim.helper !== helper
  if (!isClaimedByOther || quietMs >= GRACE_MS) return undefined
  return rest('WaitingForHelper', 'another helper has begun a delivery', { until: now + GRACE_MS - quietMs })
}

function backOff({ now, mayMintAt }: Seen, { account }: NextDelivery): LoginStep | undefined {
  if (now >= mayMintAt) return undefined
  const message = `several passwords in a row were lost or replaced: unless calls to mintonce were failing, find what else writes ${fullName(account)} or the Secret`
  return rest('BackingOff', message, { until: mayMintAt })
}

/** A missing Secret is not created for a claim, because pods would start without a password. */
function claimSecret({ secret, helper }: Seen, { account }: NextDelivery): LoginStep | undefined {
  const claim = { namespace: account.namespace, name: account.name, helper }
  if (!secret || isDeepStrictEqual(readClaim(secret), claim)) return undefined
  return { do: 'note', secret: withClaim(secret, claim) }
}

function mint(seen: Seen, next: NextDelivery): LoginStep {
  const { account } = next
  return { do: 'mint', account, trial: secretWith(seen, next, { username: account.username, ...DUMMY }) }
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
    isRolling: mayHaveOldPods,
    retiring: findReplacedAccounts(seen, next).map(toPasswordRef),
  }
  return withClaim(render(login, secret, password, record), undefined)
}

/** The accounts whose passwords must end after this delivery. */
function findReplacedAccounts({ accounts }: Seen, { account, last }: NextDelivery): readonly LoginAccount[] {
  return [...accounts.values()].filter((other) => {
    if (fullName(other) === fullName(account) || !hasLivePassword(other)) return false
    // An account that has left the spec may have another user by now, so only a recorded password counts.
    return other.isListed || recordedPasswords(last).some((password) => holds(other, password))
  })
}
