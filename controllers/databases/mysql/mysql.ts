/** The driver for MySQL 8.0.22 and newer. */
import { utf8 } from '../../../src/core/text.ts'
import { cachingSha2Password } from '../../../src/formats/caching-sha2-password.ts'
import type { Driver } from '../driver.ts'
import { connectWith } from './connect.ts'
import { findNameProblem, lockSql, PRIVILEGES, printSql } from './names.ts'
import type { Dialect } from './server.ts'

/** The users and roles that can administer the server. */
const ADMINISTRATORS = `
  SELECT User, Host FROM mysql.user WHERE Super_priv = 'Y' OR Create_user_priv = 'Y'
  UNION SELECT USER, HOST FROM mysql.global_grants WHERE PRIV = 'SYSTEM_USER'`

const HAS_LIFETIME = 'COALESCE(password_lifetime, @@global.default_password_lifetime) > 0'

const identified = (verifier: string) => `IDENTIFIED WITH caching_sha2_password AS ${verifier}`
const discardOthers = (account: string) => `, ${account} DISCARD OLD PASSWORD PASSWORD REQUIRE CURRENT`

const DIALECT: Dialect = {
  engine: 'mysql',
  versions: { usable: '8.0.14', supported: 'MySQL 8.0.22' },
  sqlMode: 'STRICT_ALL_TABLES',
  connectionAdmin: 'CONNECTION_ADMIN',
  // Without an active role, KILL reads the admin user's privileges under a lock that the session's SET PASSWORD may
  // hold. The two then deadlock, and nobody can log in.
  async findMissingSetup(query, account) {
    if ((await query("SELECT 1 WHERE CURRENT_ROLE() <> 'NONE'")).length > 0) return undefined
    const sql = `CREATE ROLE IF NOT EXISTS mintonce_role; GRANT mintonce_role TO ${account}; SET DEFAULT ROLE mintonce_role TO ${account};`
    return `The admin user needs an active role, or terminating a session can deadlock MySQL. Run as an administrator: ${sql}`
  },
  users: `
    WITH RECURSIVE administrators AS (${ADMINISTRATORS}
      UNION SELECT TO_USER, TO_HOST FROM mysql.role_edges JOIN administrators ON FROM_USER = User AND FROM_HOST = Host)
    SELECT User AS name, Host AS host, account_locked = 'Y' AS isLocked,
      (User, Host) IN (SELECT User, Host FROM administrators) AS isSuperuser,
      plugin, ssl_type = 'ANY' AS requiresOnlyTls, ${HAS_LIFETIME} AS hasLifetime,
      COALESCE(password_lifetime, 0) AS ownLifetimeDays,
      password_expired = 'N' AND Password_require_current <=> 'Y' AS hasSettings,
      CONCAT('0x', HEX(authentication_string)) AS firstVerifier,
      CONCAT('0x', HEX(JSON_UNQUOTE(JSON_EXTRACT(User_attributes, '$.additional_password')))) AS secondVerifier
    FROM mysql.user WHERE User IN (?)`,
  hasLifetime: HAS_LIFETIME,
  accounts: 'mysql.user WHERE TRUE',
  unlocked: "mysql.user WHERE account_locked = 'N'",
  memberships: { table: 'mysql.role_edges', user: 'TO_USER', host: 'TO_HOST', role: 'FROM_USER' },
  roles: `
    SELECT TO_USER AS name, FROM_USER AS role, defaults.USER IS NOT NULL AS isDefault FROM mysql.role_edges
    LEFT JOIN mysql.default_roles defaults
      ON (defaults.USER, defaults.HOST, DEFAULT_ROLE_USER, DEFAULT_ROLE_HOST) = (TO_USER, TO_HOST, FROM_USER, FROM_HOST)
    WHERE FROM_HOST = '%' AND TO_HOST = '%' AND TO_USER IN (?)`,
  otherGrants: { table: 'mysql.global_grants', level: "'GLOBAL'", privileges: 'PRIV' },
  plugin: 'caching_sha2_password',
  // MySQL's own system users have this value.
  noPassword: `0x${utf8('$A$005$THISISACOMBINATIONOFINVALIDSALTANDPASSWORDTHATMUSTNEVERBRBEUSED').toHex()}`,
  identified,
  // The grammar allows only one of IDENTIFIED and DISCARD for each mention of a user. With REQUIRE CURRENT, an event or
  // a procedure that an earlier session has left cannot change the password, because it does not know the new one.
  discardOthers,
  // RETAIN keeps whichever password is current, so repeating it would replace the older password with the newer one. The
  // statement therefore sets the older one first. It also turns off the password history, which would reject that reuse.
  setBoth(account, newer, older) {
    const passwords =
      older === undefined
        ? `${identified(newer)}${discardOthers(account)}`
        : `${identified(older)}, ${account} ${identified(newer)} RETAIN CURRENT PASSWORD PASSWORD REQUIRE CURRENT`
    return `${account} ${passwords} PASSWORD HISTORY 0 PASSWORD REUSE INTERVAL 0 DAY`
  },
  retainable: /^0x[0-9A-F]+$/,
  manualPasswordClause: 'IDENTIFIED WITH caching_sha2_password BY',
  replication: {
    position: "SELECT IF(@@global.gtid_mode = 'ON', @@global.gtid_executed, NULL) AS position",
    hasApplied: 'SELECT 1 WHERE GTID_SUBSET(?, @@global.gtid_executed)',
    hasSource: 'SELECT 1 FROM mysql.slave_relay_log_info',
  },
  limitTime: (select, seconds) =>
    select.replace('SELECT', `SELECT /*+ MAX_EXECUTION_TIME(${seconds * 1000}) */`),
  // This table requires no grant. It is empty while the Performance Schema is off.
  trueUsers: `
    SELECT ID AS id, USER AS username FROM performance_schema.processlist
    WHERE USER NOT IN ('unauthenticated user', 'system user')`,
}

export const mysql: Driver = {
  verifier: cachingSha2Password.canonical,
  roleFields: ['memberOf'],
  privileges: PRIVILEGES,
  printSql,
  lockSql,
  findNameProblem: (name) => findNameProblem(name, 32),
  connect: (endpoint, host) => connectWith(DIALECT, endpoint, host),
}
