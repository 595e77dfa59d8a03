/**
 * The kind (`is`) and the remedy of PostgreSQL's errors. The first row whose SQLSTATE (`codes`), message (`says`) and other
 * conditions match applies: see `Cause`. A row without `codes` is for an error of the driver.
 */
import { fieldAt, message } from '../../core/message.ts'
import type { Cause, ErrorTable } from '../causes.ts'

const SET_ADMIN_DATABASE = message`set ${fieldAt('server.adminDatabase')} to a database that the admin user can connect to`

/** The advice has no SQL, because even a superuser can then neither log in nor rely on reading pg_locks. */
const FULL_LOCK_TABLE =
  "The server's lock table is full. Stop the client whose session holds the locks, or restart the server. If it needs that many locks, raise max_locks_per_transaction."

// biome-ignore format: a table
const CAUSES: readonly Cause[] = [
  { says: /does not support SSL/, is: 'noTls' },
  { says: /^SASL.*password must be/, is: 'loginRefused', remedy: 'The server asks for a password, and the admin Secret has none. Add it.' },
  { says: /^SASL|^Unknown authentication/, is: 'loginRefused', remedy: 'The operator can log in with a password or a client certificate. Allow one of them in pg_hba.conf.' },

  { codes: ['28P01'], is: 'wrongPassword', remedy: 'PostgreSQL returns the same error once the VALID UNTIL time of the admin user has passed.' },
  // PgBouncer has one code for all of its own errors.
  { codes: ['08P01'], says: /^(SASL|password) authentication failed/, atLogin: true, is: 'wrongPassword' },
  { codes: ['28000'], says: /authentication failed|access token/i, withToken: true, is: 'wrongPassword' },
  { codes: ['28000'], routine: 'auth_failed', withToken: true, is: 'wrongPassword' },
  { codes: ['28000'], says: /no encryption|SSL off/, is: 'loginRefused', remedy: message`If the server requires TLS, change ${fieldAt('server.tls.mode')}. Otherwise let the operator in with pg_hba.conf.` },
  { codes: ['28000'], says: /pg_hba/, is: 'loginRefused', remedy: message`Let the operator in with pg_hba.conf, or ${SET_ADMIN_DATABASE}.` },
  { codes: ['28000'], says: /certificate/, is: 'loginRefused', remedy: 'The server requires a client certificate for the admin user, in the keys tls.crt and tls.key.' },
  { codes: ['28000'], says: /not permitted to log in/, is: 'loginRefused', remedy: 'Give that role the attribute LOGIN.' },
  { codes: ['28000'], says: /does not exist/, is: 'loginRefused', remedy: 'Create the admin user: see docs/databases/admin-user.md.' },
  { codes: ['28000'], routine: 'InitializeSessionUserId', is: 'loginRefused', remedy: 'Check that the admin user exists and has the attribute LOGIN.' },
  { codes: ['3D000'], atLogin: true, is: 'loginRefused', remedy: message`The operator connects to postgres by default: ${SET_ADMIN_DATABASE}.` },
  { codes: ['42501', '55000'], atLogin: true, is: 'loginRefused', remedy: message`Allow the admin user to connect to that database, or ${SET_ADMIN_DATABASE}.` },
  { codes: ['42704'], says: /idle_session_timeout/, is: 'notPrepared', remedy: 'The operator needs PostgreSQL 14 or newer.' },
  { codes: ['08P01'], says: /startup parameter|statement pooling/, is: 'loginRefused', remedy: message`This looks like a pooler. Set ${fieldAt('server.host')} to the server itself, and ${fieldAt('server.clientHost')} to the pooler.` },

  { codes: ['53300'], routine: 'InitializeSessionUserId', is: 'connectionLimit', remedy: 'Raise the CONNECTION LIMIT of the admin user. For the number of connections, see docs/reference/database-users.md#connections.' },
  { codes: ['53300'], routine: 'CheckMyDatabase', is: 'full', remedy: message`Raise its CONNECTION LIMIT, or ${SET_ADMIN_DATABASE}.` },
  { codes: ['53300'], is: 'full', remedy: 'Terminate some sessions. To keep a connection free for the operator, see reserved_connections in docs/databases/admin-user.md.' },
  { codes: ['53200'], routine: 'LockAcquireExtended', atLogin: true, is: 'full', remedy: FULL_LOCK_TABLE },
  { codes: ['53200'], routine: 'LockAcquireExtended', is: 'blocked', remedy: FULL_LOCK_TABLE },
  { codes: ['53000', '53200'], atLogin: true, is: 'full', remedy: 'The server lacks a resource, such as memory. Look for the cause in its log.' },
  { codes: ['08000', '08003', '08004', '08006', '08P01', '57P01', '57P02', '57P03', '57P04', '57P05'], is: 'lost' },

  { codes: ['25006'], is: 'readOnly', remedy: message`Check default_transaction_read_only, and that ${fieldAt('server.host')} is the primary.` },
  { codes: ['42501'], is: 'denied' },
  { codes: ['55P03', '40P01', '57014'], is: 'blocked', remedy: 'Another transaction is changing this user.' },
  { codes: ['XX000'], says: /concurrently/, is: 'blocked', remedy: 'Another transaction is changing this user.' },
  { codes: ['42710', '42P04', '23505'], is: 'blocked', remedy: 'Another transaction has just created the same name.' },
  { codes: ['53100'], is: 'rejected', remedy: 'Give the server more disk space.' },
  { codes: ['22023', 'XX000'], says: /password/i, is: 'rejected', remedy: 'The operator sends only verifiers. The server must accept them, so turn off any check that needs the password itself.' },
]

export const POSTGRESQL_ERRORS: ErrorTable = {
  causes: CAUSES,
  codeOf: (error) =>
    error instanceof Error && 'severity' in error && 'code' in error ? String(error.code) : undefined,
}
