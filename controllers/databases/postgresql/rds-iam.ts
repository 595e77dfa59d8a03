/**
 * On Amazon RDS, pg_hba.conf makes every member of `rds_iam` log in with an IAM token, and rejects its password. That
 * includes indirect members, and members that do not inherit.
 */
import { identifier } from './client.ts'

/** A condition on a role's oid: it is a member of `rds_iam`. False on a server that has no such role. */
export const usesIam = (id: string): string =>
  `(pg_has_role(${id}, (SELECT to_regrole('rds_iam')), 'MEMBER') IS TRUE)`

/** A condition on a role's oid: the current user would lose its password authentication by joining that role. */
export const locksOutCurrentUser = (id: string): string =>
  `(${usesIam(id)} AND NOT ${usesIam('current_user')})`

/** The advice to print instead of a GRANT that would make the admin user a member of `rds_iam` through this role. */
export const adviseOnIam = (role: string): string =>
  `The role ${identifier(role)} is a member of rds_iam. Do not grant it to the admin user, because Amazon RDS would then reject that user's password. Revoke rds_iam from the role first.`
