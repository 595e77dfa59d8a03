/** Changes the admin user's own password on MySQL and MariaDB. */

import { IDLE_SECONDS, LOCK_WAIT_SECONDS } from '../../../controllers/databases/driver.ts'
import type { Endpoint, HostAndPort } from '../../../controllers/databases/endpoint.ts'
import { readOnly } from '../../../controllers/databases/errors.ts'
import { openClient, type Query } from '../../../controllers/databases/mysql/client.ts'
import { findAllMarkers } from '../../../controllers/databases/mysql/marker-table.ts'
import { accountOf } from '../../../controllers/databases/mysql/names.ts'
import { isLocalhost } from '../../../src/core/loopback.ts'
import { fingerprint } from '../../../src/core/text.ts'
import { RotationError } from '../error.ts'
import { type AdminAccount, describeHolder, type LockHolder, type OpenSession } from './session.ts'

/** The statement that sets up the session. With `wait_timeout`, a run that has stalled loses its lock. */
const SET_UP = `SET NAMES utf8mb4, SESSION sql_mode = 'STRICT_ALL_TABLES', autocommit = 1,
  wait_timeout = ${IDLE_SECONDS}, lock_wait_timeout = ${LOCK_WAIT_SECONDS}`

/**
 * Matches a grant that marks a superuser. A cloud's master user lacks SUPER, but can grant its global privileges. The
 * least-privilege admin user cannot.
 */
const SUPERUSER_GRANT =
  /^GRANT [A-Z0-9_, ]+ ON \*\.\* .*WITH GRANT OPTION|^GRANT [A-Z0-9_, ]*\b(ALL PRIVILEGES|SUPER|SYSTEM_USER)\b[A-Z0-9_, ]* ON \*\.\* /

/** The query for the hosts at which a username exists. It skips MariaDB's roles, which have an empty host. */
const HOSTS =
  'SELECT Host AS host FROM mysql.user WHERE CAST(User AS BINARY) = CAST(? AS BINARY) AND LENGTH(Host) > 0'

const MARIADB_PLUGINS = `
  SELECT JSON_EXTRACT(Priv, '$.plugin', '$.auth_or[*].plugin') AS plugins FROM mysql.global_priv
  WHERE CONCAT(User, '@', Host) = CAST(CURRENT_USER() AS BINARY)`

const LOCK_HOLDER =
  'SELECT ID AS id, USER AS username FROM information_schema.PROCESSLIST WHERE ID = IS_USED_LOCK(?)'

/** The account that the server has chosen for this connection. */
async function readAccount(query: Query): Promise<{ readonly name: string; readonly host: string }> {
  const [{ account = '' } = {}] = await query<{ account?: string }>('SELECT CURRENT_USER() AS account')
  const at = account.lastIndexOf('@')
  return { name: account.slice(0, at), host: account.slice(at + 1) }
}

/**
 * Checks that this connection uses the same account as the operator, and returns a warning for the accounts that keep
 * their password. Each host of a username is an account with its own password. A tunnel arrives from the loopback
 * address, so it can log in to another account than the operator does.
 */
async function checkAccounts(query: Query, username: string): Promise<readonly string[]> {
  const { name, host } = await readAccount(query)
  const hosts = (await query<{ host: string }>(HOSTS, [username])).map((row) => row.host)
  const others = hosts.filter((each) => each !== host)
  if (name === username && others.length === 0) return []
  const list = others.map((each) => accountOf(username, each)).join(', ')
  if (name === username && !isLocalhost(host) && others.every(isLocalhost))
    return [`the password of ${list} does not change, because that is a separate account`]
  const remedy = isLocalhost(host)
    ? 'Run the command inside the cluster, for example as the CronJob'
    : 'Use an admin user that exists at only one host'
  throw new RotationError(
    `this connection uses the account ${accountOf(name, host)}, but the operator may use ${list}. ${remedy}`,
  )
}

/**
 * Throws if the admin user has an authentication method other than mysql_native_password, because MariaDB's ALTER USER
 * replaces all of them.
 */
async function requireOnlyPasswords(query: Query): Promise<void> {
  const [row] = await query<{ plugins: unknown }>(MARIADB_PLUGINS)
  const other = String(row?.plugins ?? '')
    .match(/\w+/g)
    ?.find((plugin) => plugin !== 'mysql_native_password')
  if (other === undefined) return
  throw new RotationError(
    `the admin user also authenticates with ${other}, which a new password would remove. Use an admin user that has only mysql_native_password`,
  )
}

async function inspect(query: Query, endpoint: Endpoint, host: HostAndPort): Promise<AdminAccount> {
  // The admin user's privileges would allow the change on a read-only replica.
  if ((await query("SELECT 1 FROM DUAL WHERE CONCAT(@@global.read_only) NOT IN ('0', 'OFF')")).length > 0)
    throw readOnly(host, 'Set server.host to the primary.')
  const warnings = await checkAccounts(query, endpoint.username)
  if (endpoint.engine === 'mariadb') await requireOnlyPasswords(query)
  const grants = (await query<object>('SHOW GRANTS')).map((row) => String(Object.values(row)[0]))
  return { isSuperuser: grants.some((grant) => SUPERUSER_GRANT.test(grant)), warnings }
}

/**
 * Builds the statement that sets the verifier and removes any second password. It names the account, because on
 * MariaDB, `ALTER USER CURRENT_USER()` would change nothing.
 */
const toStatement = (engine: Endpoint['engine'], account: string, verifier: string): string =>
  engine === 'mariadb'
    ? `ALTER USER ${account} IDENTIFIED VIA mysql_native_password USING '${verifier}'`
    : `ALTER USER ${account} IDENTIFIED WITH caching_sha2_password AS ${verifier}, ${account} DISCARD OLD PASSWORD`

export const openMysqlSession: OpenSession = async (endpoint, host) => {
  const { query, close } = await openClient(endpoint, host)
  await query(SET_UP).catch((error: unknown) => {
    close()
    throw error
  })
  const lockName = `mintonce.admin.${fingerprint(endpoint.username)}`
  return {
    inspect: () => inspect(query, endpoint, host),
    async tryLock() {
      const [row] = await query<{ isTaken: number }>('SELECT GET_LOCK(?, 0) AS isTaken', [lockName])
      if (row?.isTaken === 1) return undefined
      const [holder] = await query<LockHolder>(LOCK_HOLDER, [lockName])
      return describeHolder(holder)
    },
    findMarkers: (owner) => findAllMarkers(query, owner),
    async setVerifier(verifier) {
      const { name, host } = await readAccount(query)
      await query(toStatement(endpoint.engine, accountOf(name, host), verifier), [], [verifier])
    },
    close,
  }
}
