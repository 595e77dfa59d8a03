/**
 * PostgreSQL's predefined roles whose privileges extend beyond one database. The operator and `mintonce check` warn about
 * them.
 */

const WHAT_MEMBERS_CAN_DO = new Map([
  ['pg_read_all_data', "read every database of the server, and every user's verifier in pg_authid"],
  ['pg_write_all_data', 'change the tables in every database of the server'],
  ['pg_read_server_files', "read the server's files, which hold every database and every user's verifier"],
  ['pg_write_server_files', "overwrite the server's files, and so become a superuser"],
  ['pg_execute_server_program', 'run any program on the server, and so become a superuser'],
])

/** Returns the warning for an account that has `role` in `memberOf` or as its `role`. Undefined unless the role is broad. */
export function warnOfBroadRole(role: string): string | undefined {
  const power = WHAT_MEMBERS_CAN_DO.get(role)
  if (!power) return undefined
  return `A member of ${role} can ${power}. Use a role that has privileges only on the application's database.`
}
