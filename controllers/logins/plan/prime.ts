/**
 * A phase of the planner: primes an idle account that has never had a value, that is, stores one that nobody knows. This is
 * done in only two cases: a server does not start without its password file, and RabbitMQ's operator retries the permissions
 * of such a user with increasing delays.
 */

import { isSameName, type Name } from '../../../src/k8s/crds/login.ts'
import { type LoginAccount, listedAccounts } from '../accounts.ts'
import { overlapEnd } from './retirement.ts'
import type { IntactDelivery, LoginStep, ObservedState } from './step.ts'

function findUnissued({ login, accounts }: ObservedState, except: Name | undefined): readonly LoginAccount[] {
  const unissued = listedAccounts(login, accounts).filter(({ origin }) => origin === 'NotIssued')
  return except ? unissued.filter((account) => !isSameName(account, except)) : unissued
}

/**
 * Primes an account that the server reads from a file, such as htpasswd. No wait is needed, because no client can be using
 * a password that is not in the file. The active account is skipped: priming is a revocation, which would stop the Login.
 */
export function primeFile(observed: ObservedState, active: Name | undefined): LoginStep | undefined {
  const account = findUnissued(observed, active).find(({ inFile }) => inFile)
  return account && { do: 'prime', account }
}

export function primeIdleAccount(observed: ObservedState, intact: IntactDelivery): LoginStep | undefined {
  return primeFile(observed, intact.active) ?? primeRabbitmq(observed, intact)
}

/**
 * Primes a RabbitMQ account once the application has moved to the Login's Secret. Until then, the application may be
 * using an earlier password that the broker has for this user.
 */
function primeRabbitmq(observed: ObservedState, { last, active }: IntactDelivery): LoginStep | undefined {
  const { login, consumers, now } = observed
  const account = findUnissued(observed, active).find(({ format }) => format?.startsWith('rabbitmq-'))
  const isOverlapping = login.spec.restart === false && now < overlapEnd(login, last)
  if (!account || isOverlapping) return undefined
  if (!consumers) return { do: 'find-consumers' }
  const hasMoved = consumers.length > 0 && !consumers.some(({ isRollingOut }) => isRollingOut)
  return hasMoved ? { do: 'prime', account } : undefined
}
