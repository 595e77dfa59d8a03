/**
 * Resolves pg_hba.conf for the application's pods. A test login would prove nothing, because a tunnel has a different
 * source address.
 */

import { BlockList, isIP } from 'node:net'
import type { Query } from '../../../databases/postgresql/client.ts'
import { isLocal } from '../../../databases/postgresql/differences/hba.ts'
import type { Difference } from '../server.ts'

export interface HbaRule {
  readonly line: number
  readonly type: string
  readonly databases: readonly string[]
  readonly users: readonly string[]
  readonly address: string | null
  readonly netmask: string | null
  readonly method: string
  readonly options: readonly string[] | null
}

export interface HbaUser {
  readonly name: string
  /** The roles that it is a member of, with itself. */
  readonly roles: readonly string[]
}

const RULES = `
  SELECT line_number AS line, type, database AS databases, user_name AS users, address, netmask, auth_method AS method, options
  FROM pg_hba_file_rules WHERE error IS NULL AND type <> 'local'`

/**
 * Reads the rules of pg_hba.conf for network connections. Undefined if the admin user may not read them, as usually
 * only a superuser may.
 */
export async function readHbaRules(query: Query): Promise<readonly HbaRule[] | undefined> {
  const mayRead =
    "SELECT WHERE has_table_privilege('pg_hba_file_rules', 'SELECT') AND has_function_privilege('pg_hba_file_rules()', 'EXECUTE')"
  return (await query(mayRead)).length > 0 ? query<HbaRule>(RULES) : undefined
}

/**
 * Whether the rule lets clients on the network in without a password. The official image trusts the loopback addresses,
 * which do not count, because no other pod can have them.
 */
export const trustsNetwork = ({ method, address }: HbaRule): boolean =>
  method === 'trust' && !isLocal(address)

/**
 * Lists the role $1 and all roles that it is a member of. As in pg_hba.conf, a superuser is a member only of the roles
 * that it was granted.
 */
const ROLES = `
  WITH RECURSIVE roles (id) AS (
    SELECT oid FROM pg_roles WHERE rolname = $1::name
    UNION SELECT roleid FROM pg_auth_members JOIN roles ON member = id)
  SELECT pg_get_userbyid(id) AS name FROM roles`

/** Reads the roles of a user. For one that does not exist yet, `memberOf` is the role whose member it will be. */
export async function readHbaUser(query: Query, name: string, memberOf = name): Promise<HbaUser> {
  const rows = await query<{ name: string }>(ROLES, [memberOf])
  return { name, roles: [name, ...rows.map((row) => row.name)] }
}

function matchesName(pattern: string, name: string): boolean {
  if (!pattern.startsWith('/')) return pattern === 'all' || pattern === name
  try {
    return new RegExp(pattern.slice(1)).test(name)
  } catch {
    return false
  }
}

function appliesTo({ users, databases }: HbaRule, { name, roles }: HbaUser, database: string): boolean {
  const isUser = (pattern: string) =>
    pattern.startsWith('+') ? roles.includes(pattern.slice(1)) : matchesName(pattern, name)
  function isDatabase(pattern: string): boolean {
    if (pattern === 'sameuser') return database === name
    if (pattern === 'samerole' || pattern === 'samegroup') return roles.includes(database)
    return pattern !== 'replication' && matchesName(pattern, database)
  }
  return users.some(isUser) && databases.some(isDatabase)
}

const familyOf = (address: string) => (isIP(address) === 6 ? 'ipv6' : 'ipv4')

const prefixLengthOf = (netmask: string): number =>
  netmask
    .split(/[.:]/)
    .map((part) => Number.parseInt(part || '0', isIP(netmask) === 6 ? 16 : 10).toString(2))
    .join('')
    .replaceAll('0', '').length

/** Whether the rule covers the client's address. Undefined if only the server can tell, as for a hostname or `samenet`. */
function covers({ address, netmask }: HbaRule, client: string): boolean | undefined {
  if (address === 'all') return true
  if (address === null || netmask === null || !isIP(address)) return undefined
  if (familyOf(address) !== familyOf(client)) return false
  const subnet = new BlockList()
  subnet.addSubnet(address, prefixLengthOf(netmask), familyOf(address))
  return subnet.check(client, familyOf(client))
}

/** The authentication methods that let in an application with a password. */
const ACCEPTS_PASSWORD = ['trust', 'password', 'md5', 'scram-sha-256']

/** What happens to a connection, as a phrase. Undefined if that depends on a rule that only the server can resolve. */
function resolve(rules: readonly HbaRule[], client: string, usesTls: boolean): string | undefined {
  const types = ['host', 'hostnogssenc', usesTls ? 'hostssl' : 'hostnossl']
  const rule = rules.find((each) => types.includes(each.type) && covers(each, client) !== false)
  if (rule && covers(rule, client) === undefined) return undefined
  if (!rule || rule.method === 'reject') return 'rejects'
  const needsCertificate = rule.options?.some((option) => option.startsWith('clientcert='))
  if (needsCertificate) return 'requires a client certificate for'
  return ACCEPTS_PASSWORD.includes(rule.method) ? 'accepts' : `requires ${rule.method} authentication for`
}

export function diffHba(
  all: readonly HbaRule[],
  [old, next]: readonly [HbaUser, HbaUser],
  database: string,
  addresses: readonly string[],
): readonly Difference[] {
  const [before = [], after = []] = [old, next].map((user) =>
    all.filter((rule) => appliesTo(rule, user, database)),
  )
  const distinctive = all.find((rule) => before.includes(rule) !== after.includes(rule))
  if (!distinctive) return []

  const unresolved = `line ${distinctive.line} of pg_hba.conf applies to only one of ${old.name} and ${next.name}`
  // Without a pod's address, the networks in the rules stand in for the clients.
  const clients =
    addresses.length > 0
      ? addresses
      : all.flatMap(({ address }) => (isIP(address ?? '') ? (address ?? []) : []))
  for (const address of clients.length > 0 ? clients : ['0.0.0.0']) {
    for (const usesTls of [true, false]) {
      const [was, is] = [before, after].map((rules) => resolve(rules, address, usesTls))
      if (was === undefined || is === undefined) return [{ topic: 'login', text: unresolved }]
      if (was === is) continue
      const from = `from ${address}${usesTls ? '' : ' without TLS'}`
      return [{ topic: 'login', text: `pg_hba.conf ${is} ${next.name} ${from}, but ${was} ${old.name}` }]
    }
  }
  return []
}
