/**
 * The driver for MariaDB 10.6 and newer. It does not support `memberOf`, because a view does not work if its definer's
 * privileges come from a role.
 */
import { mysqlNative } from '../../../src/formats/mysql-native.ts'
import type { Driver } from '../driver.ts'
import { connectWith } from './connect.ts'
import { bytes, findNameProblem, lockSql, PRIVILEGES, printSql } from './names.ts'
import type { Dialect } from './server.ts'
import { findStoredCode, NO_PASSWORD, STORED_CODE } from './stored-code.ts'

/**
 * Builds an SQL expression for one property of a user's additional authentication method. In the list auth_or, an empty
 * entry stands for the method at the top level of Priv. That entry can be the first or the second.
 */
const otherWay = (key: string) =>
  `COALESCE(JSON_VALUE(Priv, '$.auth_or[0].${key}'), JSON_VALUE(Priv, '$.auth_or[1].${key}'))`

/** A condition that excludes roles. A role has an empty host, and can have the same name as a user. */
const IS_USER = 'LENGTH(Host) > 0'

/**
 * A condition on mysql.user that selects administrators. It compares bytes, because that view keeps the collation from
 * the server's first start, which may differ from this connection's.
 */
const IS_ADMINISTRATOR = "'Y' IN (CAST(Super_priv AS BINARY), CAST(Create_user_priv AS BINARY))"

/** Whether the password expires by age. A `password_lifetime` of -1 means that the server's default applies. */
const HAS_LIFETIME =
  "COALESCE(NULLIF(CAST(JSON_VALUE(Priv, '$.password_lifetime') AS SIGNED), -1), @@global.default_password_lifetime) > 0"

const via = (verifier: string) => `mysql_native_password USING '${verifier}'`

const DIALECT: Dialect = {
  engine: 'mariadb',
  versions: { usable: '10.4.0', supported: 'MariaDB 10.6' },
  // Without NO_AUTO_CREATE_USER, a GRANT to a user that was just dropped would create it without a password.
  sqlMode: 'STRICT_ALL_TABLES,NO_AUTO_CREATE_USER',
  connectionAdmin: 'CONNECTION ADMIN',
  // From this version on, SUPER does not include CONNECTION ADMIN (MDEV-29668).
  superIsSplitFrom: '11.0.1',
  // The view mysql.user parses JSON for each row, so the query reads it only for the roles and the given users. A
  // `password_last_changed` of 0 marks an expired password, and an `ssl_type` of 1 REQUIRE SSL.
  users: `
    WITH RECURSIVE administrators AS (
      SELECT User, Host FROM mysql.user WHERE Host = '' AND ${IS_ADMINISTRATOR}
      UNION SELECT member.User, member.Host FROM mysql.roles_mapping member
        JOIN administrators ON member.Role = administrators.User AND administrators.Host = '')
    SELECT User AS name, Host AS host, JSON_CONTAINS(Priv, 'true', '$.account_locked') AS isLocked,
      (User, Host) IN (SELECT User, Host FROM administrators) OR (
        SELECT COUNT(*) FROM mysql.user own
        WHERE own.Host = global_priv.Host AND own.User = global_priv.User AND ${IS_ADMINISTRATOR}) > 0 AS isSuperuser,
      JSON_VALUE(Priv, '$.plugin') AS plugin,
      JSON_VALUE(Priv, '$.ssl_type') <=> '1' AS requiresOnlyTls,
      ${HAS_LIFETIME} AS hasLifetime,
      GREATEST(COALESCE(CAST(JSON_VALUE(Priv, '$.password_lifetime') AS SIGNED), 0), 0) AS ownLifetimeDays,
      NOT JSON_VALUE(Priv, '$.password_last_changed') <=> '0' AS hasSettings,
      JSON_VALUE(Priv, '$.authentication_string') AS firstVerifier,
      CASE WHEN NOT JSON_EXISTS(Priv, '$.auth_or[1]') THEN NULL
        WHEN JSON_EXISTS(Priv, '$.auth_or[2]') THEN ''
        WHEN ${otherWay('plugin')} = 'mysql_native_password' THEN COALESCE(${otherWay('authentication_string')}, '')
        ELSE '' END AS secondVerifier
    FROM mysql.global_priv WHERE User IN (?) AND ${IS_USER}`,
  hasLifetime: HAS_LIFETIME,
  accounts: `mysql.global_priv WHERE ${IS_USER}`,
  unlocked: `mysql.global_priv WHERE ${IS_USER} AND NOT JSON_CONTAINS(Priv, 'true', '$.account_locked') <=> 1`,
  memberships: { table: 'mysql.roles_mapping', user: 'User', host: 'Host', role: 'Role' },
  // Selects the user's default role, the only one that a session gets. The join checks that the role is still granted,
  // because revoking it leaves its name in Priv.
  otherGrants: {
    table: 'mysql.roles_mapping JOIN mysql.global_priv USING (User, Host)',
    level: "'ROLE'",
    object: 'Role',
    privileges: `IF(${bytes('Role')} = ${bytes("JSON_VALUE(Priv, '$.default_role')")}, 'DEFAULT', '')`,
  },
  plugin: 'mysql_native_password',
  noPassword: NO_PASSWORD,
  identified: (verifier) => `IDENTIFIED VIA ${via(verifier)}`,
  // IDENTIFIED VIA already replaces all other authentication methods.
  discardOthers: () => '',
  // The server tries the verifiers in this order.
  setBoth: (account, newer, older) =>
    `${account} IDENTIFIED VIA ${via(newer)}${older ? ` OR ${via(older)}` : ''}`,
  retainable: /^\*[0-9A-F]{40}$/i,
  manualPasswordClause: 'IDENTIFIED BY',
  replication: {
    position: 'SELECT @@global.gtid_binlog_pos AS position',
    hasApplied: 'SELECT 1 FROM DUAL WHERE MASTER_GTID_WAIT(?, 0) = 0',
    hasSource: 'SELECT 1 FROM DUAL WHERE LENGTH(@@global.gtid_slave_pos) > 0',
  },
  limitTime: (select, seconds) => `SET STATEMENT max_statement_time = ${seconds} FOR ${select}`,
  storedCode: STORED_CODE,
  findStoredCode,
}

export const mariadb: Driver = {
  verifier: mysqlNative.canonical,
  roleFields: [],
  privileges: PRIVILEGES,
  printSql,
  lockSql,
  findNameProblem: (name) => findNameProblem(name, 128),
  connect: (endpoint, host) => connectWith(DIALECT, endpoint, host),
}
