/** Compares the grants of the two users of an entry. */
import { visible } from '../../../../src/core/text.ts'
import type { Comparison, Difference } from '../../comparison.ts'
import type { Privilege } from '../../privilege.ts'
import { rolesAmong } from '../../privilege.ts'
import { identifier } from '../client.ts'
import { accountOf, patternOf } from '../names.ts'
import { matchesPattern, withoutEscapes } from '../patterns.ts'
import type { Server } from '../server.ts'
import { type Grant, listPrivileges, targetOf } from './grants.ts'

type Naming = Pick<Server, 'hasWildcards'>

/**
 * The users and roles whose grants `findDifferences` needs. This includes each `holder`, which is the `other` user of the
 * opposite comparison.
 */
export const listGrantees = (comparisons: readonly Comparison[]): readonly string[] => [
  ...new Set(comparisons.flatMap(({ other, otherPrivileges }) => [other, ...rolesAmong(otherPrivileges)])),
]

/** Returns the grants and roles that `holder` has and `other` lacks. A wider grant, or one through a role, is sufficient. */
export function findDifferences(
  server: Naming,
  grants: readonly Grant[],
  comparison: Comparison,
): readonly Difference[] {
  const { holder, other, otherPrivileges, extraPrivileges } = comparison
  // Grants on exactly one database come from the comparison instead, because it reflects what the operator will change.
  const grantsOf = (user: string) =>
    grants.filter((grant) => grant.grantee === user && !isOnOneDatabase(server, grant))
  const roles = rolesAmong(otherPrivileges)
  const ofOther = [
    ...grantsOf(other),
    ...toGrants(server, other, otherPrivileges),
    ...grants.filter(({ grantee }) => roles.includes(grantee)),
  ]
  const lacking = [...toGrants(server, holder, extraPrivileges), ...grantsOf(holder)].filter(
    (grant) =>
      !isHidden(server, grant, otherPrivileges) && !ofOther.some((each) => includes(server, each, grant)),
  )
  const byTarget = Map.groupBy(lacking, (grant) => JSON.stringify({ ...grant, privilege: undefined }))
  return [
    ...rolesAmong(extraPrivileges).map((role) => toRoleDifference(comparison, role)),
    ...[...byTarget.values()].flatMap((group) => toDifference(server, comparison, group)),
  ].map(withPrintableSql)
}

const toGrants = (server: Naming, grantee: string, privileges: readonly Privilege[]): readonly Grant[] =>
  privileges.flatMap((each) => {
    if ('memberOf' in each) return []
    const database = patternOf(server, each.database)
    return { grantee, level: 'DATABASE', database, object: '', column: '', privilege: each.privilege }
  })

const isOnOneDatabase = (server: Naming, { level, database }: Grant): boolean =>
  level === 'DATABASE' && (!server.hasWildcards || patternOf(server, withoutEscapes(database)) === database)

/**
 * Whether copying a wildcard grant to the other user would be useless, because its `privileges` include a grant on the
 * exact name. A grant on my_app with an unescaped `_` is meant for that one database, but the server ignores it there if
 * the user also has an exact grant.
 */
function isHidden(server: Naming, grant: Grant, privileges: readonly Privilege[]): boolean {
  if (grant.level !== 'DATABASE' || isOnOneDatabase(server, grant)) return false
  return privileges.some((each) => 'database' in each && each.database === grant.database)
}

const matches = ({ hasWildcards }: Naming, pattern: string, database: string): boolean =>
  hasWildcards ? matchesPattern(pattern, database) : pattern === database

/** Whether a user with `wide` can do everything that `narrow` allows. */
function includes(server: Naming, wide: Grant, narrow: Grant): boolean {
  if (wide.privilege !== narrow.privilege) return false
  if (wide.level === 'GLOBAL') return true
  const isOnObject = narrow.object !== ''
  if (wide.level === 'DATABASE' && isOnObject) return matches(server, wide.database, narrow.database)
  if (wide.database !== narrow.database || wide.object !== narrow.object) return false
  if (wide.level === 'TABLE' && narrow.level === 'COLUMN') return true
  return wide.level === narrow.level && wide.column === narrow.column
}

/** MySQL: describes a role that `other` lacks. The SQL also makes it a default role, because a session gets only those. */
const toRoleDifference = ({ holder, other }: Comparison, role: string): Difference => ({
  holder,
  what: `the role ${identifier(role)}`,
  isAccess: true,
  statements: [
    `GRANT ${accountOf(role)} TO ${accountOf(other)}`,
    `ALTER USER ${accountOf(other)} DEFAULT ROLE ALL`,
  ],
  manualStep: `Also add ${JSON.stringify(role)} to memberOf in the entry.`,
})

/** Describes a group of missing grants as one difference. The grants must differ only in their privilege. */
function toDifference(
  server: Naming,
  { holder, other }: Comparison,
  grants: readonly Grant[],
): readonly Difference[] {
  const [first] = grants
  if (first === undefined) return []
  const account = accountOf(other)
  if (first.level === 'ROLE') {
    const role = identifier(first.object)
    const statements = [`GRANT ${role} TO ${account}`, `SET DEFAULT ROLE ${role} FOR ${account}`]
    return [{ holder, what: `the default role ${role}`, isAccess: true, statements }]
  }
  const privileges = listPrivileges(grants)
  const target = targetOf(first)
  const statements = [`GRANT ${privileges} ON ${target} TO ${account}`]
  const manualStep = isOnOneDatabase(server, first) ? LIST_GRANT : undefined
  return [{ holder, what: `${privileges} on ${target}`, isAccess: !first.isOwn, statements, manualStep }]
}

/** The manual step for a grant on one database. `planGrants` warns about such a grant unless the entry covers it. */
const LIST_GRANT =
  'The status warns about a grant on a database until the entry covers it, with access, privileges or server.additionalDatabases. On MySQL, you can also move the grant to a role in memberOf.'

/**
 * Replaces SQL that contains an unprintable character with a manual step. A status cannot show such a character, and
 * without it the statement would name another object.
 */
function withPrintableSql(difference: Difference): Difference {
  if (difference.statements.every((statement) => visible(statement) === statement)) return difference
  return {
    ...difference,
    statements: [],
    manualStep: 'Copy the grants on unprintable names from SHOW GRANTS.',
  }
}
