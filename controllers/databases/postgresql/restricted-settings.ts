/** Restricted settings, such as `pgaudit.log`, are those that only a superuser may set without GRANT SET ON PARAMETER. */
import type { AdminUser } from './admin-user.ts'
import { identifier } from './client.ts'
import { isOurUser } from './objects.ts'
import { printSql } from './printed-sql.ts'
import { quoteSettingName } from './settings.ts'

/** A condition on a setting's name: the admin user has a grant for it. Never true for a superuser, which needs none. */
export const isGrantedToAdmin = ({ hasParameterGrants }: AdminUser, name: string): string =>
  hasParameterGrants
    ? `(NOT current_setting('is_superuser')::boolean AND has_parameter_privilege(${name}, 'SET'))`
    : 'FALSE'

/** A query for the `name` of each setting of a role. */
const settingNamesOf = (id: string): string =>
  `SELECT split_part(setting, '=', 1) AS name FROM pg_db_role_setting, unnest(setconfig) setting WHERE setrole = ${id}`

/**
 * An array of the settings of the role `r` that the admin user may not copy. pg_settings omits custom settings, which are
 * restricted too. A setting is left out if every user with that role has it: an administrator may have copied it, and a
 * managed service may allow more than its catalog shows. Libraries are never copied, and have their own warning.
 */
export const uncopiableSettings = (adminUser: AdminUser): string => `ARRAY(
  SELECT DISTINCT name FROM (${settingNamesOf('r.oid')}) own
  WHERE CASE WHEN current_setting('is_superuser')::boolean OR ${isGrantedToAdmin(adminUser, 'name')}
      OR name IN ('role', 'session_authorization', 'session_preload_libraries') THEN FALSE
    WHEN name IN (SELECT name FROM pg_settings WHERE context = 'user') THEN FALSE
    ELSE (SELECT bool_and(own.name IN (${settingNamesOf('member')})) IS NOT TRUE
      FROM pg_auth_members WHERE roleid = r.oid AND ${isOurUser('member')}) END
  ORDER BY 1)`

/** The warning for a team whose role has these `uncopiableSettings`. */
export function warnOfUncopiable(
  adminUser: AdminUser,
  role: string,
  names: readonly string[],
): string | undefined {
  if (names.length === 0) return undefined
  const fact = `The role ${identifier(role)} has settings that members do not get, because the admin user is not allowed to set them: ${names.join(', ')}.`
  if (!adminUser.hasParameterGrants)
    return `${fact} Before PostgreSQL 15, only a superuser can. Set them for the whole database, or on each member's user.`
  const grant = `GRANT SET ON PARAMETER ${names.map(quoteSettingName).join(', ')} TO ${identifier(adminUser.name)}`
  return `${fact} Run as a superuser: ${printSql([grant])}`
}
