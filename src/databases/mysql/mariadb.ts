/** MariaDB 10.6 and newer. It has no `memberOf`: a view does not work if its definer's privileges come from a role. */
import { mysqlNative } from '../../formats/mysql-native.ts'
import type { Driver, StoredCode } from '../connection.ts'
import { identifier, type Query } from './client.ts'
import { connectWith } from './connect.ts'
import { bytes, DEFINER_NAME, findNameProblem, lockSql, PRIVILEGES, printSql } from './names.ts'
import type { Dialect } from './server.ts'

/**
 * MariaDB cannot forbid a user to change its password. Only SET PASSWORD and GRANT … IDENTIFIED can do that, and not in
 * a function, a trigger or a view. Other code can hide them behind EXECUTE or CALL, and in the mode ORACLE behind a name.
 */
const STORED_CODE = `
  SELECT kind, db, name, definer FROM (
    SELECT 'EVENT' AS kind, db, name, definer, body, sql_mode FROM mysql.event
    UNION ALL
    SELECT type, db, name, definer, body, sql_mode FROM mysql.proc WHERE type IN ('PROCEDURE', 'PACKAGE BODY')
  ) code
  WHERE body REGEXP '(?i)(?<![a-z_])(PASSWORD|IDENTIFIED|EXECUTE|CALL)(?![a-z_])' OR LOCATE('ORACLE', sql_mode) > 0`

const OF_USER = `
  SELECT kind, db, name FROM (${STORED_CODE}) risky
  WHERE CAST(${DEFINER_NAME} AS BINARY) = CAST(? AS BINARY) ORDER BY kind, db, name`

async function findStoredCode(query: Query, username: string): Promise<readonly StoredCode[]> {
  const rows = await query<{ kind: string; db: string; name: string }>(OF_USER, [username])
  return rows.map(({ kind, db, name }) => {
    const fullName = `${identifier(db)}.${identifier(name)}`
    return {
      name: `the ${kind.toLowerCase()} ${fullName}`,
      remedy: `If you trust it, create it again with another definer. Otherwise run: DROP ${kind} ${fullName};`,
    }
  })
}

/** The list auth_or has an empty entry for the way to log in that stands at the top of Priv. It can be either one. */
const otherWay = (key: string) =>
  `COALESCE(JSON_VALUE(Priv, '$.auth_or[0].${key}'), JSON_VALUE(Priv, '$.auth_or[1].${key}'))`

/** A role has an empty host, and can have the name of a user. */
const IS_USER = 'LENGTH(Host) > 0'

/** The view mysql.user keeps the collation of the server's first start, which may not be this connection's. */
const IS_ADMINISTRATOR = "'Y' IN (CAST(Super_priv AS BINARY), CAST(Create_user_priv AS BINARY))"

const HAS_LIFETIME =
  "COALESCE(NULLIF(CAST(JSON_VALUE(Priv, '$.password_lifetime') AS SIGNED), -1), @@global.default_password_lifetime) > 0"

const via = (verifier: string) => `mysql_native_password USING '${verifier}'`

const DIALECT: Dialect = {
  engine: 'mariadb',
  versions: { usable: '10.4.0', supported: 'MariaDB 10.6' },
  // Otherwise a GRANT to a user that was just dropped would create it without a password.
  sqlMode: 'STRICT_ALL_TABLES,NO_AUTO_CREATE_USER',
  connectionAdmin: 'CONNECTION ADMIN',
  // MDEV-29668
  superIsSplitFrom: '11.0.1',
  // The view mysql.user parses JSON for each row, so the query reads it only for the roles and the given users.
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
  // A session gets only the default role. Revoking that role leaves its name in Priv.
  otherGrants: {
    table: 'mysql.roles_mapping JOIN mysql.global_priv USING (User, Host)',
    level: "'ROLE'",
    object: 'Role',
    privileges: `IF(${bytes('Role')} = ${bytes("JSON_VALUE(Priv, '$.default_role')")}, 'DEFAULT', '')`,
  },
  plugin: 'mysql_native_password',
  noPassword: `*${'0'.repeat(40)}`,
  identified: (verifier) => `IDENTIFIED VIA ${via(verifier)}`,
  // That clause replaces all other ways to log in.
  discardOthers: () => '',
  // The server tries them in this order.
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
