/** The reads that precede each step of a reconciliation. */

import {
  accountNames,
  fullName,
  isSameName,
  type Login,
  type Name,
  secretName,
  secretOf,
} from '../../../src/k8s/crds/login.ts'
import type { Secret } from '../../../src/k8s/objects.ts'
import { unless } from '../../k8s/call-error.ts'
import { type Accounts, holds, isListed, type LoginAccount, outOfReach, toAccount } from '../accounts.ts'
import { CHECKS_NEEDED } from '../plan/sessions.ts'
import type { ObservedState } from '../plan/step.ts'
import { findClaim, findUnrecorded, lastDelivery } from '../secret/last-delivery.ts'
import { LOGIN_LABEL, type MintClaim, readDelivery, recordedPasswords } from '../secret/secret.ts'
import { type LoginServices, type Memory, unwrap, within } from './services.ts'

/** What the reconciliation has read so far. If it fails, the status is based on this. */
export interface PartialObservation {
  login: Login
  secret?: Secret | undefined
  accounts?: Accounts | undefined
}

/** The back-off for minting. After `free` mints in a row, the pause before the next one doubles each time. */
const MINTS = { free: 3, longestPauseMs: 300_000, forgottenAfterMs: 900_000 }

/**
 * Reads the Secret, the Login and the accounts (unless `remembered` has them), and updates `partial` and `memory`.
 * Undefined if the Login is gone or was recreated. The Secret must be read first. Every mint follows a write or a dry run
 * with its resourceVersion, which proves that nothing was delivered while the Login and the accounts were being read.
 */
export async function observe(
  services: LoginServices,
  partial: PartialObservation,
  memory: Memory,
  remembered?: Accounts,
): Promise<ObservedState | undefined> {
  const { cluster, controllerId } = services
  const { metadata } = partial.login
  const name = secretName(partial.login)
  const secret = await cluster.getSecret({ namespace: metadata.namespace, name })
  const login = await cluster.getLogin(metadata)
  if (login?.metadata.uid !== metadata.uid) return undefined
  partial.login = login
  const hasNewSecretName = secretName(login) !== name
  if (hasNewSecretName) {
    partial.secret = undefined
    return observe(services, partial, memory)
  }
  partial.secret = secret
  partial.accounts = undefined
  const accounts = remembered ?? (await readAccounts(services, login, secret))
  partial.accounts = accounts
  memory.hasUnappliedAccount = [...accounts.values()].some(({ applied }) => applied.status === 'False')

  const claim = findClaim(login, secret)
  // Another controller instance has the claim, so this one must not deliver the password that it holds.
  const isOvertaken = claim !== undefined && claim.helper !== controllerId
  if (isOvertaken || !isUndelivered(memory.held, secret, accounts)) memory.held = undefined
  const last = lastDelivery(login, secret)
  if (last?.retiring.every((old) => accounts.get(fullName(old))?.origin === 'Revoked'))
    memory.retiredById = last.id
  const isHandedOver = secret?.metadata.labels?.[LOGIN_LABEL] === metadata.name && !readDelivery(secret)
  const adminUses = isHandedOver ? await cluster.findAdminSecretUses(secretOf(login)) : []
  const now = services.now()
  const quietMs = now - findQuietSince(memory, now, claim, accounts)
  return {
    login,
    secret,
    accounts,
    adminUses,
    held: memory.held,
    controllerId,
    now,
    quietMs,
    sessionChecks: recordSessionChecks(memory, secret, accounts),
    retiredById: memory.retiredById,
    hasSeenLockout: memory.hasSeenLockout,
    mayMintAt: findNextMint(memory, now),
  }
}

/** Whether the held password still needs delivering: it is not in the Secret, and its account still has it. */
const isUndelivered = (held: Memory['held'], secret: Secret | undefined, accounts: Accounts): boolean =>
  held !== undefined && held.id !== readDelivery(secret)?.id && holds(accounts.get(fullName(held)), held)

/** When this process last saw a change to the claim, the accounts' passwords or their `Applied` reasons. */
function findQuietSince(
  memory: Memory,
  now: number,
  claim: MintClaim | undefined,
  accounts: Accounts,
): number {
  const passwords = [...accounts.values()].map(({ id, applied }) => [id, applied.reason])
  const fingerprint = JSON.stringify([claim, passwords])
  if (memory.quiet?.fingerprint !== fingerprint) memory.quiet = { fingerprint, since: now }
  return memory.quiet.since
}

/**
 * Remembers the latest session checks that the operator has reported for each account. The planner counts these checks
 * instead of comparing times, so clock skew between the two controllers does not matter.
 */
function recordSessionChecks(
  memory: Memory,
  secret: Secret | undefined,
  accounts: Accounts,
): ObservedState['sessionChecks'] {
  const isOtherDelivery = memory.sessions?.id !== readDelivery(secret)?.id
  if (isOtherDelivery) memory.sessions = undefined
  if (!memory.sessions) return undefined

  const { checks } = memory.sessions
  for (const [name, { sessions }] of accounts) {
    if (!sessions) continue
    const times = new Set(checks.get(name)).add(sessions.checkedAt)
    checks.set(name, new Set([...times].slice(-CHECKS_NEEDED)))
  }
  return checks
}

/** The earliest time at which the back-off allows another mint, or 0 if it does not apply. */
function findNextMint(memory: Memory, now: number): number {
  if (memory.mints && now - memory.mints.at > MINTS.forgottenAfterMs) memory.mints = undefined
  const { count = 0, at = 0 } = memory.mints ?? {}
  if (count < MINTS.free) return 0
  const pauseMs = Math.min(2 ** count * 1000, MINTS.longestPauseMs)
  return at + pauseMs
}

/**
 * Reads the accounts in the spec, the record and `status.delivering`. An account without consent is treated exactly like
 * one that does not exist: it is left out or, if the record names it, replaced by a placeholder that reveals nothing.
 */
async function readAccounts(
  services: LoginServices,
  login: Login,
  secret: Secret | undefined,
): Promise<Accounts> {
  const last = lastDelivery(login, secret)
  const recorded = recordedPasswords(last)
  const names = [...accountNames(login), ...recorded, ...findUnrecorded(login, last)]
  const distinct = new Map<string, Name>()
  for (const { namespace, name } of names) distinct.set(fullName({ namespace, name }), { namespace, name })

  async function read(name: Name): Promise<LoginAccount | undefined> {
    const isInSpec = isListed(login, name)
    const reading = readAccount(services, login, name)
    // The controller may have lost its permissions in the namespace of a former account.
    const account = await (isInSpec ? reading : reading.catch(unless(403)))
    if (account?.consents) return account
    const password = recorded.find((each) => isSameName(each, name))
    return password && { ...outOfReach(password), isListed: isInSpec }
  }
  const found = await Promise.all([...distinct.values()].map(read))
  const accounts = found.filter((account) => account !== undefined)
  return new Map(accounts.map((account) => [fullName(account), account]))
}

async function readAccount({ mintonce, consent }: LoginServices, login: Login, name: Name) {
  const answer = await within((signal) => mintonce.get(name, { signal }))
  const isMissing =
    !answer.ok && answer.failure.kind === 'status' && answer.failure.failureCode === 'CredentialNotFound'
  return isMissing
    ? undefined
    : toAccount(unwrap(`read Credential ${fullName(name)}`, answer), login, consent)
}
