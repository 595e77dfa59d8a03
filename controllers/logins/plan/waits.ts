/** The planner's waits for accounts and for the engine. Each returns undefined when there is nothing to wait for. */

import { fullName } from '../../../src/k8s/crds/login.ts'
import { findAccountProblem, hasUnrecordedPassword, type LoginAccount, listedAccounts } from '../accounts.ts'
import type { Delivery } from '../secret/secret.ts'
import { type LoginStep, type ObservedState, stopWith } from './step.ts'

export const SETTLE_SECONDS = 10

/** Waits until every account in the spec exists, consents, and has the address that the Secret needs. */
export function awaitAccounts({ login, accounts }: ObservedState): LoginStep | undefined {
  const problem = findAccountProblem(login, accounts)
  return problem && { do: 'stop', state: problem }
}

/**
 * Waits while the engine's report on a never-issued account is outstanding. An AccountSet must check a new user first,
 * because it may find one that is in use and must not be minted yet.
 */
export function awaitUsers({ login, accounts }: ObservedState): LoginStep | undefined {
  const unissued = listedAccounts(login, accounts).filter(
    (account) => account.origin === 'NotIssued' || hasUnrecordedPassword(account),
  )
  return unissued.map(awaitReport).find(Boolean)
}

/**
 * Waits until the engine has confirmed the account's password or, if it does not report, has had time to apply it. Then
 * waits for `standbyLagSeconds`, and for `graceMs` so that a controller instance that holds the password can deliver it.
 */
export function awaitEngine(
  observed: ObservedState,
  account: LoginAccount,
  last: Delivery | undefined,
  { graceMs = 0 } = {},
): LoginStep | undefined {
  return (
    awaitReport(account) ??
    awaitMissingRole(observed, account, last) ??
    awaitQuiet(observed, account, graceMs)
  )
}

/** Waits while the engine has not yet applied what the account stores, has rejected it, or cannot be queried. */
export function awaitReport(account: LoginAccount): LoginStep | undefined {
  const { status, reason, message } = account.applied
  const isOutstanding = status === 'False' || reason === 'Unreadable'
  if (!isOutstanding) return undefined
  const loginReason = reason === 'Failed' ? 'EngineRefuses' : 'WaitingForEngine'
  return stopWith(loginReason, `${fullName(account)}: ${message}`, {
    waitingFor: `credential/${account.name}`,
  })
}

/**
 * Waits if the engine has confirmed the active account but does not report on the new one, whose user is probably
 * missing.
 */
function awaitMissingRole(
  { login, accounts }: ObservedState,
  account: LoginAccount,
  last: Delivery | undefined,
): LoginStep | undefined {
  const active = last && accounts.get(fullName(last))
  const reportsOnlyOnActive = active?.applied.status === 'True' && account.applied.status === 'Unknown'
  if (!reportsOnlyOnActive) return undefined
  // A Login that moves to other accounts may also move to an engine that never reports.
  const movesToSilentEngine = !active.isListed && login.spec.settleSeconds !== undefined
  if (movesToSilentEngine) return undefined

  const advice = `check that it has the user ${JSON.stringify(account.username)}, with the Secret ${account.name}.account`
  const otherwise = active.isListed ? '' : '. For an engine that does not report, set spec.settleSeconds'
  const message = `the engine reports on ${fullName(active)} but not on ${fullName(account)}: ${advice}${otherwise}`
  return stopWith('EngineRefuses', message, { waitingFor: `credential/${account.name}` })
}

/**
 * Waits until the claim and the accounts have been unchanged for the sum of `settleSeconds` (unless the engine has
 * confirmed the password), `standbyLagSeconds` and `graceMs`.
 */
function awaitQuiet(
  { login, now, quietMs }: ObservedState,
  account: LoginAccount,
  graceMs: number,
): LoginStep | undefined {
  const isConfirmed = account.applied.status === 'True'
  const { settleSeconds = SETTLE_SECONDS, standbyLagSeconds = 0 } = login.spec
  const waits: { seconds: number; field: string }[] = []
  if (!isConfirmed) waits.push({ seconds: settleSeconds, field: 'spec.settleSeconds' })
  if (standbyLagSeconds > 0) waits.push({ seconds: standbyLagSeconds, field: 'spec.standbyLagSeconds' })
  const settleMs = waits.reduce((sum, { seconds }) => sum + seconds * 1000, 0)
  const remainingMs = settleMs + graceMs - quietMs
  if (remainingMs <= 0) return undefined
  const until = now + remainingMs

  const hasSettled = quietMs >= settleMs
  if (hasSettled) {
    const message = `another instance of the Login controller may deliver the password of ${fullName(account)}`
    return stopWith('WaitingForHelper', message, { until })
  }
  const why = waits.map(({ seconds, field }) => `${seconds} s (${field})`).join(' and ')
  const message = `${fullName(account)}: ${account.applied.message}; waiting ${why}`
  return stopWith('WaitingForEngine', message, { waitingFor: `credential/${account.name}`, until })
}
