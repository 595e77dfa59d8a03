/** Expresses a user's profile as an entry of the AccountSet, and as SQL for whatever an entry cannot express. */

import { expandPrivilege, findUsernameProblem } from '../../../controllers/databases/index.ts'
import { LEVEL_PRIVILEGES } from '../../../controllers/databases/mysql/access.ts'
import { accountOf, PRIVILEGES, patternOf } from '../../../controllers/databases/mysql/names.ts'
import { ACCESS_LEVELS, type PrivilegeSpec } from '../../../src/k8s/crds/account-set.ts'
import { isSameAccount, toSql } from './accounts.ts'
import type { Catalog } from './catalog.ts'
import { formatGrant, type Grant } from './grants.ts'
import type { Profile } from './profile.ts'
import { toPrintable } from './sql.ts'

/** Whether this is the grant that the operator would make or extend for this database. */
const isOperatorGrant = (catalog: Catalog, grant: Grant, database: string): boolean =>
  grant.level === 'database' && !grant.isRevoke && grant.database === patternOf(catalog, database)

/** The privileges that the operator grants for an entry, in each database where it grants any. */
export const expandSpec = ({ access, privileges = [] }: PrivilegeSpec): readonly string[] =>
  (access ? LEVEL_PRIVILEGES[access] : privileges).flatMap((word) => expandPrivilege(PRIVILEGES, word))

/**
 * Returns the `access` or `privileges` of an entry for this profile. It lists only privileges that the user has on the
 * exact name of a database. The server uses just one grant for each database, so a new grant on that name would hide
 * those on wildcards, such as `shop%` or an unescaped `my_shop`.
 */
export function toPrivilegeSpec(catalog: Catalog, { grants }: Profile): PrivilegeSpec {
  const held = catalog.databases.map((database) => {
    const grant = grants.find((each) => isOperatorGrant(catalog, each, database))
    return PRIVILEGES.filter((privilege) => grant?.privileges.includes(privilege))
  })
  const access = ACCESS_LEVELS.find((level) => {
    const wanted = expandSpec({ access: level })
    return held.every(
      (each) => each.length === wanted.length && wanted.every((privilege) => each.includes(privilege)),
    )
  })
  if (access) return { access }
  // Unlike `access`, `privileges` applies only to the first database.
  const [privileges = []] = held
  return privileges.length > 0 ? { privileges } : {}
}

/**
 * Whether `memberOf` can express the profile's roles. The operator grants roles only on MySQL and at '%', makes all of
 * them default roles, and gives no ADMIN OPTION.
 */
function fitsMemberOf({ engine }: Catalog, { roles, defaultRoles }: Profile): boolean {
  const fits = roles.every(
    (role) =>
      role.host === '%' &&
      !role.hasAdminOption &&
      findUsernameProblem(engine, role.name) === undefined &&
      defaultRoles.some((each) => isSameAccount(each, role)),
  )
  return engine === 'mysql' && roles.length > 0 && roles.length === defaultRoles.length && fits
}

export interface Copy {
  readonly spec: PrivilegeSpec
  /** The SQL to run once the operator has created the user. It is safe to repeat. */
  readonly statements: readonly string[]
}

export function planCopy(catalog: Catalog, profile: Profile, username: string): Copy {
  const account = accountOf(username)
  const spec = toPrivilegeSpec(catalog, profile)
  const listsRoles = fitsMemberOf(catalog, profile)

  const databases = spec.access ? catalog.databases : catalog.databases.slice(0, 1)
  const unlisted = profile.grants.flatMap((grant) => {
    const isListed = databases.some((database) => isOperatorGrant(catalog, grant, database))
    const privileges = grant.privileges.filter((each) => !(isListed && PRIVILEGES.includes(each)))
    return privileges.length > 0 || grant.hasGrantOption ? { ...grant, privileges } : []
  })
  const options = [profile.tls, profile.limits.length > 0 && `WITH ${profile.limits.join(' ')}`].filter(
    Boolean,
  )
  const statements = [
    ...(options.length > 0 ? [`ALTER USER ${account} ${options.join(' ')}`] : []),
    ...unlisted.map((grant) => formatGrant(grant, account)),
    ...(listsRoles ? [] : copyRoles(catalog, profile, account)),
  ]
  return {
    spec: listsRoles ? { ...spec, memberOf: profile.roles.map(({ name }) => name) } : spec,
    statements: statements.map(toPrintable),
  }
}

function copyRoles(
  { engine }: Catalog,
  { roles, defaultRoles }: Profile,
  account: string,
): readonly string[] {
  const grants = roles.map(
    (role) => `GRANT ${toSql(role)} TO ${account}${role.hasAdminOption ? ' WITH ADMIN OPTION' : ''}`,
  )
  if (defaultRoles.length === 0) return grants
  const list = defaultRoles.map(toSql).join(', ')
  return [
    ...grants,
    engine === 'mysql'
      ? `ALTER USER ${account} DEFAULT ROLE ${list}`
      : `SET DEFAULT ROLE ${list} FOR ${account}`,
  ]
}
