/** Matches the rules of pg_hba.conf with users and connections, for the operator and for `mintonce import`. */

import { BlockList, isIP } from 'node:net'
import { isLoopback } from '../../../src/core/loopback.ts'

/** A set of connections, regardless of their user. */
export interface Connections {
  readonly type: string
  readonly databases: readonly string[]
  /** An IP address, a hostname or a keyword. Null for a socket. */
  readonly address: string | null
  readonly netmask: string | null
}

export interface Rule extends Connections {
  readonly line: number
  readonly method: string
  readonly needsCertificate: boolean
  /** Those of the examined users that the rule matches. See `matchesUser`. */
  readonly users: readonly string[]
}

/** A query for `Rule`s, with the expression `users` for that field. It omits their options, which may hold secrets. */
export const selectRules = (users: string): string => `
  SELECT line_number AS line, type, database AS databases, address, netmask, auth_method AS method, ${users} AS users,
    EXISTS (SELECT FROM unnest(options) option WHERE starts_with(option, 'clientcert=')) AS "needsCertificate"
  FROM pg_hba_file_rules WHERE error IS NULL`

/**
 * A condition: a rule's column `user_name` matches the user. `isMember` builds the condition that the user belongs to a
 * group. The server evaluates this, because its regular expressions differ from those of JavaScript.
 */
export const matchesUser = (username: string, isMember: (group: string) => string): string => `
  EXISTS (SELECT FROM unnest(user_name) listed WHERE CASE
    WHEN starts_with(listed, '+') THEN ${isMember('substr(listed, 2)')}
    WHEN starts_with(listed, '/') AND current_setting('server_version_num')::int >= 160000 THEN ${username} ~ substr(listed, 2)
    ELSE listed IN ('all', ${username}) END)`

/** Whether an address in pg_hba.conf, or that of a client, is on the server's own machine. Null stands for a socket. */
export const isLocal = (address: string | null): boolean =>
  address === null || address === 'samehost' || isLoopback(address)

/** The authentication methods with which a minted password works. */
const PASSWORD_METHODS = ['scram-sha-256', 'md5', 'password', 'trust']

export const takesPassword = (rule: Rule | undefined): boolean =>
  PASSWORD_METHODS.includes(rule?.method ?? '')

/** What the server does to a login under this rule, as words that a username can follow. Without a rule, it rejects. */
export function outcomeOf(rule: Rule | undefined) {
  if (rule === undefined || rule.method === 'reject') return 'rejects'
  if (!takesPassword(rule)) return `requires ${rule.method} authentication for` as const
  return rule.needsCertificate ? 'requires a client certificate for' : 'accepts'
}

/**
 * Whether `wide` matches every connection that `narrow` does. Undefined if only the server can tell, as for a hostname or
 * `samenet`.
 */
export function includes(wide: Connections, narrow: Connections): boolean | undefined {
  const hasDatabase = (name: string) =>
    wide.databases.includes(name) || (wide.databases.includes('all') && name !== 'replication')
  return (
    includesType(wide.type, narrow.type) &&
    narrow.databases.every(hasDatabase) &&
    includesAddress(wide, narrow)
  )
}

function includesType(wide: string, narrow: string): boolean {
  if (wide === 'host') return narrow !== 'local'
  // A client that has a password does not use GSSAPI encryption.
  if (wide === 'hostnogssenc') return narrow !== 'local' && narrow !== 'hostgssenc'
  return wide === narrow
}

function includesAddress(wide: Connections, narrow: Connections): boolean | undefined {
  if (wide.address === 'all') return true
  if (wide.address === narrow.address && wide.netmask === narrow.netmask) return true
  const [outer, inner] = [toNetwork(wide), toNetwork(narrow)]
  if (!outer || !inner) return undefined
  if (outer.family !== inner.family || outer.prefix > inner.prefix) return false
  const network = new BlockList()
  network.addSubnet(outer.address, outer.prefix, outer.family)
  return network.check(inner.address, inner.family)
}

/** Returns the IP network of the connections. Undefined for a hostname or a keyword. */
function toNetwork({ address, netmask }: Connections) {
  if (address === null || netmask === null || isIP(address) === 0) return undefined
  const isIpv4 = isIP(address) === 4
  const groups = netmask.split(/[.:]/).map((group) => Number.parseInt(group || '0', isIpv4 ? 10 : 16))
  const bits = groups.map((group) => group.toString(2)).join('')
  return { address, prefix: bits.replaceAll('0', '').length, family: isIpv4 ? 'ipv4' : 'ipv6' } as const
}
