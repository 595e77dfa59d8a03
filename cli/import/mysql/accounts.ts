/** Reads the accounts of MySQL or MariaDB. An account is a username at one host pattern, or a role. */

import { identifier, type Query } from '../../../controllers/databases/mysql/client.ts'
import { accountOf, COLUMNS } from '../../../controllers/databases/mysql/names.ts'
import { parseJson } from '../../../src/core/json.ts'
import { read } from '../../../src/core/shape.ts'
import type { AccountName } from './grants.ts'
import type { MysqlEngine } from './patterns.ts'
import { literal } from './sql.ts'

export interface MysqlAccount extends AccountName {
  /** Whether the account is locked. Also true for a role. */
  readonly isLocked: boolean
  /** Whether it uses only the plugin with which the operator sets passwords. */
  readonly hasUsualPlugin: boolean
  readonly hasTwoPasswords: boolean
  /** Why the server cannot keep its password beside a minted one, as a predicate. */
  readonly secondPasswordProblem: string | undefined
  /**
   * Whether it has SUPER, CREATE USER or SYSTEM_USER, without counting its roles. The operator never adopts such a
   * user.
   */
  readonly hasAdminPrivilege: boolean
  /** Those of its global privileges that apply to the contents of a database. */
  readonly onAllDatabases: readonly string[]
  readonly roles: readonly AccountName[]
  readonly defaultRoles: readonly AccountName[]
  /** Its TLS requirement, such as "REQUIRE SSL". */
  readonly tls: string | undefined
  /** Its resource limits, such as "MAX_USER_CONNECTIONS 5". */
  readonly limits: readonly string[]
}

/**
 * The verifiers of an account, one for each way to log in with a password. An item is undefined for an unsupported
 * plugin. Never show them.
 */
type Verifiers = readonly (string | undefined)[]

export const toSql = ({ name, host }: AccountName): string =>
  host === '' && name !== '' ? identifier(name) : accountOf(name, host)

/** Returns the account's name as `status.otherUsers` shows it. */
export const toTitle = ({ name, host }: AccountName): string =>
  host === '' ? name : `${name || "''"}@${host}`

export const isSameAccount = (a: AccountName, b: AccountName): boolean =>
  a.name === b.name && a.host === b.host

const LIMITS = {
  MAX_QUERIES_PER_HOUR: 'max_questions',
  MAX_UPDATES_PER_HOUR: 'max_updates',
  MAX_CONNECTIONS_PER_HOUR: 'max_connections',
  MAX_USER_CONNECTIONS: 'max_user_connections',
  MAX_STATEMENT_TIME: 'max_statement_time',
}
const CERTIFICATE = { CIPHER: 'ssl_cipher', ISSUER: 'x509_issuer', SUBJECT: 'x509_subject' }

/**
 * The queries for accounts and roles, by engine. JSON is read as bytes, because the driver parses it only for some
 * servers.
 */
const QUERIES = {
  mysql: {
    accounts: `
      SELECT user.*, HEX(authentication_string) AS hex,
        HEX(JSON_UNQUOTE(JSON_EXTRACT(User_attributes, '$.additional_password'))) AS secondHex,
        (User, Host) IN (SELECT USER, HOST FROM mysql.global_grants WHERE PRIV = 'SYSTEM_USER') AS isSystemUser
      FROM mysql.user`,
    roles:
      'SELECT TO_USER AS User, TO_HOST AS Host, FROM_USER AS role, FROM_HOST AS roleHost FROM mysql.role_edges',
    defaultRoles: `
      SELECT USER AS User, HOST AS Host, DEFAULT_ROLE_USER AS role, DEFAULT_ROLE_HOST AS roleHost
      FROM mysql.default_roles`,
  },
  // The view mysql.user shows neither a lock nor a second way to log in.
  mariadb: {
    accounts:
      'SELECT user.*, CAST(Priv AS BINARY) AS json FROM mysql.user JOIN mysql.global_priv USING (User, Host)',
    roles: "SELECT User, Host, Role AS role, '' AS roleHost FROM mysql.roles_mapping",
    defaultRoles: `
      SELECT User, Host, Role AS role, '' AS roleHost FROM mysql.roles_mapping JOIN mysql.global_priv USING (User, Host)
      WHERE CAST(JSON_VALUE(Priv, '$.default_role') AS BINARY) = CAST(Role AS BINARY)`,
  },
}

type Row = Readonly<Record<string, unknown>> & { readonly User: string; readonly Host: string }
type RoleRow = Row & { readonly role: string; readonly roleHost: string }

export const heldIn = (row: Readonly<Record<string, unknown>>): readonly string[] =>
  Object.entries(COLUMNS).flatMap(([privilege, column]) => (row[column] === 'Y' ? privilege : []))

export async function readAccounts(query: Query, engine: MysqlEngine): Promise<readonly MysqlAccount[]> {
  const keyOf = ({ User, Host }: Row) => accountOf(User, Host)
  async function readRoles(sql: string) {
    const byMember = Map.groupBy(await query<RoleRow>(sql), keyOf)
    return (member: Row) =>
      (byMember.get(keyOf(member)) ?? []).map(({ role, roleHost }) => ({ name: role, host: roleHost }))
  }
  const rows = await query<Row>(`${QUERIES[engine].accounts} ORDER BY User, Host`)
  const rolesOf = await readRoles(QUERIES[engine].roles)
  const defaultRolesOf = await readRoles(QUERIES[engine].defaultRoles)

  return rows.map((row) => {
    const { isLocked, hasUsualPlugin, secondPasswordProblem, verifiers } = readAuthentication(engine, row)
    return {
      name: row.User,
      host: row.Host,
      isLocked,
      hasUsualPlugin,
      hasTwoPasswords: verifiers.length > 1,
      secondPasswordProblem,
      hasAdminPrivilege: row.Super_priv === 'Y' || row.Create_user_priv === 'Y' || Boolean(row.isSystemUser),
      onAllDatabases: heldIn(row),
      roles: rolesOf(row),
      defaultRoles: defaultRolesOf(row),
      tls: readTls(row),
      limits: Object.entries(LIMITS).flatMap(([limit, column]) =>
        Number(row[column]) ? `${limit} ${Number(row[column])}` : [],
      ),
    }
  })
}

export interface StoredPasswords extends AccountName, Pick<MysqlAccount, 'isLocked'> {
  readonly verifiers: Verifiers
}

/**
 * Reads the verifiers of all accounts except the roles of MariaDB. They are read separately, so that a `MysqlAccount`
 * is safe to print.
 */
export async function readStoredPasswords(
  query: Query,
  engine: MysqlEngine,
): Promise<readonly StoredPasswords[]> {
  const rows = await query<Row>(`${QUERIES[engine].accounts} WHERE LENGTH(Host) > 0`)
  return rows.map((row) => ({ name: row.User, host: row.Host, ...readAuthentication(engine, row) }))
}

/** One way to log in. */
interface Method {
  readonly plugin: string
  readonly stored: Buffer
}

/** The plugin with which the operator sets passwords. */
const USUAL_PLUGINS = { mysql: 'caching_sha2_password', mariadb: 'mysql_native_password' }
const SOCKET_PLUGINS = ['unix_socket', 'auth_socket']

function readAuthentication(engine: MysqlEngine, row: Row) {
  const { isLocked, methods } = engine === 'mysql' ? readMysqlMethods(row) : readMariadbMethods(row)
  const verifiers: Verifiers = methods
    .filter(({ plugin }) => !SOCKET_PLUGINS.includes(plugin))
    .map(toVerifier)
  const hasUsualPlugin = methods.every(({ plugin }) => plugin === USUAL_PLUGINS[engine])
  return {
    isLocked,
    verifiers,
    hasUsualPlugin,
    secondPasswordProblem: findSecondPasswordProblem(engine, methods),
  }
}

function toVerifier({ plugin, stored }: Method): string | undefined {
  if (plugin === 'caching_sha2_password') return `0x${stored.toString('hex')}`
  return plugin === 'mysql_native_password' ? stored.toString() : undefined
}

function findSecondPasswordProblem(engine: MysqlEngine, methods: readonly Method[]): string | undefined {
  const other = methods.find(({ plugin }) => plugin !== USUAL_PLUGINS[engine])
  if (other)
    return `uses the authentication plugin ${other.plugin}, with which the operator cannot add a second password`
  if (methods.length > 2) return 'has more than two passwords'
  return methods[0]?.stored.length ? undefined : 'has no password'
}

function readMysqlMethods({ plugin, account_locked, hex, secondHex }: Row) {
  const values = secondHex ? [hex, secondHex] : [hex]
  const methods = values.map((value) => ({
    plugin: String(plugin),
    stored: Buffer.from(String(value ?? ''), 'hex'),
  }))
  return { isLocked: account_locked === 'Y', methods }
}

const METHOD = { plugin: String, authentication_string: String }
const PRIV = { ...METHOD, account_locked: Boolean, is_role: Boolean, auth_or: [METHOD] }

function readMariadbMethods({ json }: Row) {
  const priv = read(PRIV, parseJson(String(json)))
  // `auth_or` has an empty entry for the method at the top level.
  const methods = [priv, ...priv.auth_or.filter(({ plugin }) => plugin !== '')].map((method) => ({
    plugin: method.plugin || USUAL_PLUGINS.mariadb,
    stored: Buffer.from(method.authentication_string),
  }))
  return { isLocked: priv.account_locked === true || priv.is_role === true, methods }
}

function readTls(row: Row): string | undefined {
  if (row.ssl_type === 'ANY') return 'REQUIRE SSL'
  if (row.ssl_type === 'X509') return 'REQUIRE X509'
  if (row.ssl_type !== 'SPECIFIED') return undefined
  const conditions = Object.entries(CERTIFICATE).flatMap(([field, column]) => {
    const value = String(row[column] ?? '')
    return value ? `${field} ${literal(value)}` : []
  })
  return `REQUIRE ${conditions.join(' AND ')}`
}

/** The accounts that are reachable through these roles, at any depth. */
export function expandRoles(
  accounts: readonly MysqlAccount[],
  roles: readonly AccountName[],
): readonly MysqlAccount[] {
  const find = (names: readonly AccountName[]) =>
    accounts.filter((each) => names.some((role) => isSameAccount(role, each)))
  const reached = new Set(roles.length > 0 ? find(roles) : [])
  for (const role of reached) for (const next of find(role.roles)) reached.add(next)
  return [...reached]
}

/** Whether the account has an admin privilege, directly or through its roles. */
export const isAdministrator = (accounts: readonly MysqlAccount[], account: MysqlAccount): boolean =>
  [account, ...expandRoles(accounts, account.roles)].some(({ hasAdminPrivilege }) => hasAdminPrivilege)
