/** MariaDB 10.6 and newer. It has no `memberOf`: a view does not work if its definer has its rights from a role. */
import { mysqlNative } from '../../formats/mysql-native.ts'
import type { Driver } from './connection.ts'
import { connectWith, type Dialect, findNameProblem, PRIVILEGES } from './mysql-base.ts'

const DIALECT: Dialect = {
  engine: 'mariadb',
  // Otherwise a GRANT to a user that was just dropped would create it without a password.
  sqlMode: 'STRICT_ALL_TABLES,NO_AUTO_CREATE_USER',
  connectionAdmin: 'CONNECTION ADMIN',
  users: `
    WITH RECURSIVE administrators AS (
      SELECT User, Host FROM mysql.user WHERE Super_priv = 'Y' OR Create_user_priv = 'Y'
      UNION SELECT member.User, member.Host FROM mysql.roles_mapping member
        JOIN administrators ON member.Role = administrators.User AND administrators.Host = '')
    SELECT User AS name, Host AS host, JSON_CONTAINS(Priv, 'true', '$.account_locked') AS isLocked,
      (User, Host) IN (SELECT User, Host FROM administrators) AS isSuperuser,
      IF(JSON_VALUE(Priv, '$.plugin') = 'mysql_native_password' AND NOT JSON_EXISTS(Priv, '$.auth_or[1]')
          AND NOT JSON_VALUE(Priv, '$.password_last_changed') <=> '0',
        JSON_VALUE(Priv, '$.authentication_string'), '') AS verifier
    FROM mysql.global_priv WHERE User IN (?)`,
  noPassword: `*${'0'.repeat(40)}`,
  identified: (verifier) => `IDENTIFIED VIA mysql_native_password USING '${verifier}'`,
  // That clause replaces all other ways to log in.
  discardOthers: () => '',
}

export const mariadb: Driver = {
  verifier: mysqlNative.canonical,
  roleFields: [],
  privileges: PRIVILEGES,
  findNameProblem: (name) => findNameProblem(name, 128),
  connect: (endpoint, host) => connectWith(DIALECT, endpoint, host),
}
