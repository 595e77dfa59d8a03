/** A membership in a role, or a privilege on one database. */
export type Privilege =
  { readonly memberOf: string } | { readonly privilege: string; readonly database: string }

export const rolesAmong = (privileges: readonly Privilege[]): readonly string[] =>
  privileges.flatMap((grant) => ('memberOf' in grant ? grant.memberOf : []))
