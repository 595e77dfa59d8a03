/**
 * Resolves pg_hba.conf for the application's pods. A test login would prove nothing, because a tunnel has a different
 * source address.
 */

import { isIP } from 'node:net'
import type { Query } from '../../../controllers/databases/postgresql/client.ts'
import {
  includes,
  isLocal,
  matchesUser,
  outcomeOf,
  type Rule,
  selectRules,
} from '../../../controllers/databases/postgresql/hba.ts'
import { MAY_READ_RULES } from '../../../controllers/databases/postgresql/trust.ts'
import type { Difference } from '../server.ts'

/** A rule whose `users` are still as the file lists them, with groups and patterns. */
export type HbaRule = Rule

export interface HbaUser {
  readonly name: string
  /** The roles that it is a member of, with itself. */
  readonly roles: readonly string[]
}

const RULES = `${selectRules('user_name')} AND type <> 'local'`

/**
 * Reads the rules of pg_hba.conf for network connections. Undefined if the admin user may not read them, as usually
 * only a superuser may.
 */
export async function readHbaRules(query: Query): Promise<readonly HbaRule[] | undefined> {
  return (await query(`SELECT WHERE ${MAY_READ_RULES}`)).length > 0 ? query<HbaRule>(RULES) : undefined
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

/** Returns the position of each list of users in $1 that matches the user $2, whose roles are $3. */
const MATCHING = `
  SELECT index FROM json_to_recordset($1::json) listing (index int, user_name text[])
  WHERE ${matchesUser('$2::text', (group) => `${group} = ANY($3::text[])`)}`

/** The rules for this user in this database. `query` need not have the permission to read pg_hba.conf. */
async function selectFor(query: Query, all: readonly HbaRule[], user: HbaUser, database: string) {
  const listings = JSON.stringify(all.map(({ users }, index) => ({ index, user_name: users })))
  const rows = await query<{ index: number }>(MATCHING, [listings, user.name, user.roles])
  const matching = new Set(rows.map(({ index }) => index))
  return all.filter(
    ({ databases }, index) =>
      matching.has(index) && databases.some((each) => isDatabase(each, database, user)),
  )
}

/** Whether an item in a rule's list of databases stands for this one. */
function isDatabase(item: string, database: string, { name, roles }: HbaUser): boolean {
  if (item === 'sameuser') return database === name
  if (item === 'samerole' || item === 'samegroup') return roles.includes(database)
  if (!item.startsWith('/')) return item === 'all' || (item === database && item !== 'replication')
  try {
    return new RegExp(item.slice(1)).test(database)
  } catch {
    return false
  }
}

/** What happens to a connection, as a phrase. Undefined if that depends on a rule that only the server can resolve. */
function resolve(rules: readonly HbaRule[], address: string, usesTls: boolean): string | undefined {
  const netmask = isIP(address) === 6 ? Array(8).fill('ffff').join(':') : '255.255.255.255'
  const connection = { type: usesTls ? 'hostssl' : 'hostnossl', databases: [], address, netmask }
  const rule = rules.find((each) => includes(each, connection) !== false)
  return rule && includes(rule, connection) === undefined ? undefined : outcomeOf(rule)
}

export async function diffHba(
  query: Query,
  all: readonly HbaRule[],
  [old, next]: readonly [HbaUser, HbaUser],
  database: string,
  addresses: readonly string[],
): Promise<readonly Difference[]> {
  const before = await selectFor(query, all, old, database)
  const after = await selectFor(query, all, next, database)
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
