/**
 * Recognizes the objects of Supabase's services, such as `auth.users`, which share the application's database. They are
 * recognized by their owners, because on another server a schema named `auth` belongs to the application. Grants and advice
 * about ownership leave them out. Security checks do not.
 */
import { literal } from './client.ts'

/** The owners in the init scripts of supabase/postgres, and in the migrations of Realtime and of the webhooks. */
export const SERVICE_ROLES: readonly string[] = [
  'supabase_admin',
  'supabase_auth_admin',
  'supabase_functions_admin',
  'supabase_realtime_admin',
  'supabase_storage_admin',
]

/** Whether the role belongs to Supabase. A role in `owners` (`server.owners`) is the application's, whatever its name. */
export const isServiceRole = (name: string, owners: readonly string[]): boolean =>
  SERVICE_ROLES.includes(name) && !owners.includes(name)

/** A condition on a role's oid: the same test as `isServiceRole`. */
export function isServiceRoleId(id: string, owners: readonly string[]): string {
  const names = SERVICE_ROLES.filter((name) => isServiceRole(name, owners))
  return `pg_get_userbyid(${id}) = ANY(ARRAY[${names.map(literal).join(', ')}]::name[])`
}

/**
 * A condition on the schema `n`: it belongs to a service, or holds a function of one. That covers `extensions` and `pgbouncer`,
 * whose owners have names that other servers use too.
 */
export const IS_SERVICE_SCHEMA = `(${isServiceRoleId('nspowner', [])}
  OR n.oid IN (SELECT pronamespace FROM pg_proc WHERE ${isServiceRoleId('proowner', [])}))`
