/**
 * Some engines cannot work with an account that has never had a value: a server does not start without its file, and
 * RabbitMQ's operator retries the user's permissions ever more slowly. The idle account gets a value that nobody knows.
 */
import { type LoginAccount, listedAccounts } from '../accounts.ts'
import { fullName, type Name } from '../login.ts'
import { overlapEnd } from './retirement.ts'
import type { IntactDelivery, LoginStep, Seen } from './step.ts'

function findUnissued({ login, accounts }: Seen, except: Name | undefined): readonly LoginAccount[] {
  const unissued = listedAccounts(login, accounts).filter(({ origin }) => origin === 'NotIssued')
  return except ? unissued.filter((account) => fullName(account) !== fullName(except)) : unissued
}

/** Nobody can be using a password that the file does not have. A revoke of the active account would stop the Login. */
export function primeFile(seen: Seen, active: Name | undefined): LoginStep | undefined {
  const account = findUnissued(seen, active).find(({ inFile }) => inFile)
  return account && { do: 'prime', account }
}

export function primeIdleAccount(seen: Seen, intact: IntactDelivery): LoginStep | undefined {
  return primeFile(seen, intact.active) ?? primeRabbitmq(seen, intact)
}

/** The broker may know an earlier password of this user. So this waits until the application has moved to the Login. */
function primeRabbitmq(seen: Seen, { last, active }: IntactDelivery): LoginStep | undefined {
  const { login, readers, now } = seen
  const account = findUnissued(seen, active).find(({ format }) => format?.startsWith('rabbitmq-'))
  const isOverlapping = login.spec.restart === false && now < overlapEnd(login, last)
  if (!account || isOverlapping) return undefined
  if (!readers) return { do: 'find-readers' }
  const hasMoved = readers.length > 0 && !readers.some(({ isRollingOut }) => isRollingOut)
  return hasMoved ? { do: 'prime', account } : undefined
}
