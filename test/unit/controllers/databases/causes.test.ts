/** The tables of the servers' errors. test/engines/account-sets provokes most of these on real servers. */
import { expect, test } from 'vitest'
import { explain } from '../../../../controllers/databases/causes.ts'
import type { Endpoint } from '../../../../controllers/databases/endpoint.ts'
import {
  ConnectionLimit,
  NoFreeConnection,
  Outage,
  WrongPassword,
} from '../../../../controllers/databases/errors.ts'
import { MYSQL_ERRORS } from '../../../../controllers/databases/mysql/errors.ts'
import { POSTGRESQL_ERRORS } from '../../../../controllers/databases/postgresql/errors.ts'

const host = { host: 'db', port: 1 }
const LOGIN = {
  engine: 'mysql',
  ...host,
  username: 'mintonce',
  replicas: [],
  tls: { mode: 'disable' },
} as const

/** A text is PostgreSQL's code, and a number is MySQL's. */
function explained(
  code: string | number,
  message: string,
  isLogin: boolean,
  more: Partial<Endpoint> = {},
): string {
  const isPostgresql = typeof code === 'string'
  const fields = isPostgresql ? { severity: 'FATAL', code } : { sqlState: 'HY000', errno: code }
  const error = Object.assign(new Error(message), fields)
  const table = isPostgresql ? POSTGRESQL_ERRORS : MYSQL_ERRORS
  const found = explain(table, error, { endpoint: { ...LOGIN, ...more }, host, isLogin })
  return `${'reason' in found ? found.reason : found.state}: ${found.message}`
}

// biome-ignore format: a table
test.each([
  ['3D000', 'database "postgres" does not exist', true, /^LoginRefused.*server\.adminDatabase/],
  ['42704', 'unrecognized configuration parameter "idle_session_timeout"', true, /^NotPrepared.*PostgreSQL 14 or newer/],
  ['28000', 'no pg_hba.conf entry for host "10.0.0.1", user "m", database "postgres", no encryption', true, /server\.tls\.mode/],
  ['08P01', 'unsupported startup parameter in options: search_path', true, /pooler/],
  ['53300', 'sorry, too many clients already', true, /^Unreachable.*reserved_connections/],
  ['53300', 'remaining connection slots are reserved for roles with the SUPERUSER attribute', true, /^Unreachable.*see reserved_connections/],
  ['53300', 'remaining connection slots are reserved for roles with privileges of the "pg_use_reserved_connections" role', true, /^Unreachable.*see reserved_connections/],
  ['53200', 'out of memory', true, /^Unreachable.*lacks a resource/],
  ['57P03', 'the database system is starting up', true, /^Unreachable/],
  ['99999', 'something new', true, /^LoginRefused.*something new.*server's log/],
  ['42501', 'permission denied to alter role', false, /^Failed/],
  [1862, 'Your password has expired', true, /^LoginRefused.*PASSWORD EXPIRE NEVER/],
  [3159, 'Connections using insecure transport are prohibited', true, /server\.tls\.mode/],
  [1045, "Access denied for user 'm'@'%' (using password: YES)", false, /^Failed/],
  [1290, 'The MariaDB server is running with the --strict-password-validation option', false, /^Failed.*strict_password_validation/],
  [1290, 'The MySQL server is running with the --super-read-only option', false, /^ReadOnly.*super-read-only/],
  [1047, 'WSREP has not yet prepared node for application use', false, /^Unreachable/],
])('%s: %s', (code, message, isLogin, expected) => {
  expect(explained(code, message, isLogin)).toMatch(expected)
})

test('only a wrong password leads to "Check the Secret"', () => {
  const codes = [POSTGRESQL_ERRORS, MYSQL_ERRORS].flatMap(({ causes }) =>
    causes.flatMap((cause) => cause.codes ?? []),
  )
  const blamesSecret = (code: string | number) => explained(code, 'no', true).includes('Check the Secret')
  expect([...new Set([...codes, '99999', 9999])].filter(blamesSecret)).toEqual(['28P01', 1045])
})

test.each(['28P01', 1045])('a wrong password (%s) also names a restore as a possible cause', (code) => {
  expect(explained(code, 'no', true)).toMatch(/If the Secret is correct, a restore .* ALTER USER/)
})

test('a wrong password gets the hint about its Secret', () => {
  expect(explained('28P01', 'failed', true, { passwordHint: 'It ends with a newline.' })).toContain(
    'a newline',
  )
})

test('a password that contains the text of an error message does not change the reported cause', () => {
  expect(explained('28000', 'role "m" is not permitted to log in', true, { password: 'permitted' })).toMatch(
    /is not \*\*\* to log in.*Give that role the attribute LOGIN/,
  )
})

// biome-ignore format: a table
test.each([
  [{ code: '53300', routine: 'InitializeSessionUserId' }, 'zu viele Verbindungen von Rolle »m«', ConnectionLimit],
  [{ code: '53300', routine: 'CheckMyDatabase' }, 'zu viele Verbindungen für Datenbank »postgres«', NoFreeConnection],
  [{ code: '28000', routine: 'auth_failed' }, 'PAM-Authentifizierung für Benutzer »m« fehlgeschlagen', WrongPassword],
  [{ code: '28000', routine: 'InitializeSessionUserId' }, 'Rolle »m« hat keine Berechtigung zum Einloggen', Outage],
  [{ errno: 1226 }, "Usuario 'm' ha excedido el recurso 'max_user_connections' (actual valor: 1)", ConnectionLimit],
  [{ errno: 1226 }, "Usuario 'm' ha excedido el recurso 'max_connections_per_hour' (actual valor: 1)", NoFreeConnection],
])('a login error is recognized in another language: %o, %s', (fields, message, expected) => {
  const error = Object.assign(new Error(message), { severity: 'FATAL', sqlState: '42000' }, fields)
  const table = 'code' in fields ? POSTGRESQL_ERRORS : MYSQL_ERRORS
  const found = explain(table, error, { endpoint: { ...LOGIN, adminAuth: 'token' }, host, isLogin: true })
  expect(found.constructor).toBe(expected)
  expect(found.message).not.toContain("server's log")
})
