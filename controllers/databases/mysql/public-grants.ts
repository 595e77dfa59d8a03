/** Warns if PUBLIC can write to the application's databases. From MariaDB 10.11 on, every user has its privileges. */
import { shortList } from '../../../src/core/lists.ts'
import { identifier } from './client.ts'
import {
  type Grant,
  type GrantRow,
  listPrivileges,
  queryGrants,
  readGrants,
  targetOf,
} from './differences/grants.ts'
import { printSql } from './names.ts'
import { matchesPattern } from './patterns.ts'
import type { Server } from './server.ts'

const PUBLIC = 'PUBLIC'
const WRITE_PRIVILEGES = ['INSERT', 'UPDATE', 'DELETE', 'CREATE', 'DROP', 'ALTER']
const NAMED_TARGETS = 3
/** Once these have run, the warning prints the next ones. */
const PRINTED_STATEMENTS = 20

/** An SQL condition that is true once anything has been granted to PUBLIC, which MariaDB then stores like a role. */
export const HAS_PUBLIC = `EXISTS (SELECT 1 FROM mysql.user WHERE User = '${PUBLIC}' AND Host = '')`

/** A role whose privileges PUBLIC has. Unlike the roles of a user, it does not have to be activated. */
interface HeldRole {
  readonly role: string
  /** The role that is granted to PUBLIC: either `role`, or one that includes it. */
  readonly granted: string
}

const HELD_ROLES = `
  WITH RECURSIVE held AS (
    SELECT Role AS role, Role AS granted FROM mysql.roles_mapping WHERE User = '${PUBLIC}' AND Host = ''
    UNION SELECT included.Role, granted FROM mysql.roles_mapping included
      JOIN held ON included.User = held.role AND included.Host = '')
  SELECT role, granted FROM held ORDER BY granted`

/** Returns a warning if PUBLIC or one of its roles can write to one of the databases, or to a table or column in it. */
export async function warnOfPublicWrites(
  server: Server,
  databases: readonly string[],
): Promise<readonly string[]> {
  const roles = await server.query<HeldRole>(HELD_ROLES)
  const { sql, values } = queryGrants(server, [PUBLIC, ...roles.map(({ role }) => role)], 'roles')
  const writes = readGrants(await server.query<GrantRow>(sql, values)).filter(
    (grant) => WRITE_PRIVILEGES.includes(grant.privilege) && databases.some((name) => appliesTo(grant, name)),
  )
  if (writes.length === 0) return []
  const targets = shortList([...new Set(writes.map(targetOf))], NAMED_TARGETS)
  const script = printSql(listRevokes(writes, roles).slice(0, PRINTED_STATEMENTS))
  return [
    `PUBLIC can change data in ${targets}, and so can this user, whatever its entry says. Grant those privileges to the users that need them, and then run as an administrator: ${script}`,
  ]
}

/** Only a grant on a whole database can have wildcards. */
function appliesTo({ level, database }: Grant, name: string): boolean {
  if (level === 'GLOBAL') return true
  return level === 'DATABASE' ? matchesPattern(database, name) : database === name
}

/** Returns the statements that take the grants away from PUBLIC. A role keeps its privileges for its other members. */
function listRevokes(grants: readonly Grant[], roles: readonly HeldRole[]): readonly string[] {
  const own = grants.filter(({ grantee }) => grantee === PUBLIC)
  const privileges = [...Map.groupBy(own, targetOf)].map(
    ([target, group]) => `${listPrivileges(group)} ON ${target}`,
  )
  const writingRoles = roles.filter(({ role }) => grants.some(({ grantee }) => grantee === role))
  const grantedRoles = new Set(writingRoles.map(({ granted }) => identifier(granted)))
  return [...privileges, ...grantedRoles].map((what) => `REVOKE ${what} FROM ${PUBLIC}`)
}
