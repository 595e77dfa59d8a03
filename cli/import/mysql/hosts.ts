/**
 * Finds the account that a pod logs in as. A test login would not reveal it, because a tunnel has a different source
 * address.
 */

import { hasWildcard } from '../../../controllers/databases/mysql/patterns.ts'
import { isLocalhost } from '../../../src/core/loopback.ts'
import type { AccountName } from './grants.ts'
import { bestOf, type HostRules, matchesHost, rankHost } from './patterns.ts'

type Login = AccountName & { readonly isLocked: boolean }

/** The accounts of one user that a pod at an unknown address is likely to use. */
export function findRemoteAccounts<T extends Login>(accounts: readonly T[]): readonly T[] {
  const remote = bestOf(accounts, ({ host }) => Number(!isLocalhost(host)))
  return bestOf(remote, ({ isLocked }) => Number(!isLocked))
}

/** The accounts that the server may pick for this address. There are several if a tie or its DNS decides. */
export function matchAccounts<T extends AccountName>(
  rules: HostRules,
  accounts: readonly T[],
  address: string,
): readonly T[] {
  // At the same host, a named user comes before an anonymous one.
  const rank = ({ name, host }: T) => 2 * rankHost(rules.engine, host) + Number(name !== '')
  const certain = bestOf(
    accounts.filter(({ host }) => matchesHost(rules, host, address) === true),
    rank,
  )
  // An anonymous user at one hostname is for the server's own machine.
  const possible = accounts.filter(
    ({ name, host }) => matchesHost(rules, host, address) === undefined && (name !== '' || hasWildcard(host)),
  )
  return [...possible.filter((each) => certain.every((other) => rank(each) >= rank(other))), ...certain]
}

/**
 * The accounts that would match connections instead of `username`@'%' from these addresses. An anonymous user can be
 * among them.
 */
export function findShadowingAccounts(
  rules: HostRules,
  accounts: readonly AccountName[],
  username: string,
  addresses: readonly string[],
): readonly AccountName[] {
  const intended = { name: username, host: '%' }
  const rivals = accounts.filter(
    ({ name, host }) => [username, ''].includes(name) && !['%', ''].includes(host),
  )
  const matched = addresses.flatMap((address) => matchAccounts(rules, [intended, ...rivals], address))
  return rivals.filter((rival) => matched.includes(rival))
}
