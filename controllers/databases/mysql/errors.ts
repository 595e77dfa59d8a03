/** The errors of MySQL and MariaDB, by number, each with its cause and its remedy. */
import { fieldAt, message } from '../../core/message.ts'
import type { Cause, ErrorTable } from '../causes.ts'

// biome-ignore format: a table
const CAUSES: readonly Cause[] = [
  { says: /does not support secure/, is: 'noTls' },
  { says: /mysql_clear_password/, is: 'wantsCleartext', remedy: message`If the admin Secret holds a cloud token, set ${fieldAt('server.adminAuth')} to token, and ${fieldAt('server.tls.mode')} to verify-full or verify-ca. Otherwise give the admin user the plugin caching_sha2_password, or on MariaDB mysql_native_password.` },
  { says: /unknown plugin dialog/, withToken: true, is: 'loginRefused', remedy: 'Turn on pam_use_cleartext_plugin on the server.' },
  { says: /unknown plugin/, is: 'loginRefused', remedy: 'Give the admin user the plugin caching_sha2_password, or on MariaDB mysql_native_password.' },

  { codes: [1045], atLogin: true, is: 'wrongPassword', remedy: 'The server returns the same error if the admin user is defined for another host, or requires TLS or a client certificate.' },
  { codes: [1698], atLogin: true, withToken: true, is: 'wrongPassword' },
  { codes: [1698], atLogin: true, is: 'loginRefused', remedy: 'This user can log in only through the Unix socket. Create an admin user for the operator: see docs/databases/admin-user.md.' },
  { codes: [1251, 1524], atLogin: true, is: 'loginRefused', remedy: 'Give the admin user the plugin caching_sha2_password, or on MariaDB mysql_native_password.' },
  { codes: [3159], is: 'loginRefused', remedy: message`The server requires TLS. Change ${fieldAt('server.tls.mode')}.` },
  { codes: [1130], is: 'loginRefused', remedy: "Create the admin user for the operator's address, or for the host '%'." },
  { codes: [1129], is: 'loginRefused', remedy: "The server has blocked the operator's address. Run as an administrator: TRUNCATE performance_schema.host_cache; On MariaDB, run: FLUSH HOSTS;" },
  { codes: [3118, 3955, 4150, 4151], atLogin: true, is: 'loginRefused', remedy: 'Unlock the admin user with ALTER USER … ACCOUNT UNLOCK.' },
  { codes: [1820, 1862], is: 'loginRefused', remedy: 'The admin password has expired, possibly because of default_password_lifetime. Set it again with ALTER USER … IDENTIFIED BY … PASSWORD EXPIRE NEVER.' },

  // Error 1226 names the resource, which is the same in every language.
  { codes: [1226], says: /max_user_connections/, is: 'connectionLimit', remedy: 'Raise that limit for the admin user.' },
  { codes: [1226], atLogin: true, is: 'full', remedy: 'The operator reconnects about once a minute, and after each revocation. Remove the hourly limit of the admin user with ALTER USER … WITH MAX_CONNECTIONS_PER_HOUR 0.' },
  { codes: [1226], is: 'notPrepared', remedy: 'An hourly limit can block a revocation. Remove those of the admin user with ALTER USER … WITH MAX_QUERIES_PER_HOUR 0 MAX_UPDATES_PER_HOUR 0.' },
  { codes: [1203], is: 'connectionLimit', remedy: 'Raise that limit for the admin user.' },
  { codes: [1040], is: 'full', remedy: 'Terminate some sessions. To keep a connection free for the operator, see max_user_connections in docs/databases/admin-user.md.' },
  { codes: [1047, 1053, 1317, 1927, 4031], is: 'lost' },

  { codes: [1290], says: /strict.password.validation/, is: 'rejected', remedy: 'A password plugin rejects verifiers, which are all that the operator sends. Set strict_password_validation = OFF on the server.' },
  { codes: [1396], says: /ALTER USER/, is: 'rejected', remedy: 'MariaDB returns this error if a password plugin rejects verifiers. In that case, set strict_password_validation = OFF on the server.' },
  { codes: [1290], says: /read.only/, is: 'readOnly', remedy: message`Set ${fieldAt('server.host')} to the primary, or turn that option off.` },
  { codes: [1290], is: 'rejected', remedy: 'Turn that option off.' },
  { codes: [1792, 1836], is: 'readOnly', remedy: 'Turn off transaction_read_only and innodb_read_only.' },
  { codes: [1819], is: 'rejected', remedy: 'The operator sends only verifiers. The server must accept them, so turn off any check that needs the password itself.' },
  { codes: [1044, 1045, 1095, 1142, 1143, 1227, 1370, 1410], is: 'denied' },
  { codes: [1049, 1094, 1146, 1305], is: 'missing' },
  { codes: [1205, 1213], is: 'blocked', remedy: 'Another session holds a lock that this change needs.' },
  { codes: [1021, 1114], is: 'rejected', remedy: 'Give the server more disk space.' },
]

export const MYSQL_ERRORS: ErrorTable = {
  causes: CAUSES,
  codeOf: (error) =>
    error instanceof Error && 'sqlState' in error && 'errno' in error ? Number(error.errno) : undefined,
}
