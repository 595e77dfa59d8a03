/**
 * The syntax that each client uses for the TLS mode and the CA file. See examples/libraries/README.md
 * for which clients have been tested.
 */
import { checksCertificate, type TlsMode } from './client-tls.ts'

export interface TlsWithFile {
  readonly mode: TlsMode
  /** Where the client finds the CA. */
  readonly caFile?: string | undefined
}

/** Connection options by name. An undefined value leaves the option out. */
type Options = Readonly<Record<string, string | undefined>>
type Spelling = (tls: TlsWithFile) => Options

const libpq: Spelling = ({ mode, caFile }) => ({ sslmode: mode, sslrootcert: caFile })

/**
 * The options of the PostgreSQL JDBC driver. Without a CA file, it would by default look only in ~/.postgresql, and not
 * in Java's trust store.
 */
const postgresqlJdbc: Spelling = (tls) => {
  const usesTrustStore = checksCertificate(tls.mode) && !tls.caFile
  return {
    ...libpq(tls),
    sslfactory: usesTrustStore ? 'org.postgresql.ssl.DefaultJavaSSLFactory' : undefined,
  }
}

const MYSQL2_SSL = {
  'verify-full': { verifyIdentity: true },
  'verify-ca': { rejectUnauthorized: true },
  require: { rejectUnauthorized: false },
  disable: undefined,
}

/**
 * The URI option of the mysql2 driver, which is unencrypted without it. MySQL drivers have no common option name, and
 * most do not accept a URI.
 */
const mysql2: Spelling = ({ mode }) => {
  const ssl = MYSQL2_SSL[mode]
  return { ssl: ssl && encodeURIComponent(JSON.stringify(ssl)) }
}

/** The names of the modes in MySQL's tools and its JDBC driver. */
const MYSQL_MODES: Readonly<Record<TlsMode, string>> = {
  'verify-full': 'VERIFY_IDENTITY',
  'verify-ca': 'VERIFY_CA',
  require: 'REQUIRED',
  disable: 'DISABLED',
}

/** The options of the MySQL JDBC driver. They omit the CA file, because this driver reads a CA only from a key store. */
const mysqlJdbc: Spelling = ({ mode }) => ({
  sslMode: MYSQL_MODES[mode],
  allowPublicKeyRetrieval: mode === 'disable' ? 'true' : undefined,
})

const mariadbJdbc: Spelling = ({ mode, caFile }) => ({
  sslMode: mode === 'require' ? 'trust' : mode,
  serverSslCert: caFile,
})

/** The options of `mysql`, `mariadb` and their tools. Neither family accepts the other's. */
export function toolOptions(
  family: 'mysql' | 'mariadb',
  { mode, caFile }: TlsWithFile,
): readonly (readonly [string, string])[] {
  const ca = caFile && checksCertificate(mode) ? [['ssl-ca', caFile] as const] : []
  if (family === 'mysql') {
    // Without TLS, MySQL wants the password encrypted with a key that it sends.
    const key = mode === 'disable' ? [['get-server-public-key', '1'] as const] : []
    return [['ssl-mode', MYSQL_MODES[mode]], ...ca, ...key]
  }
  return [
    ...ca,
    ['ssl', mode === 'disable' ? '0' : '1'],
    ['ssl-verify-server-cert', mode === 'verify-full' ? '1' : '0'],
  ]
}

/** The option syntax for URIs and for JDBC, keyed by the scheme of the address. */
const SPELLINGS = new Map([
  ['postgresql', { uri: libpq, jdbc: postgresqlJdbc }],
  ['postgres', { uri: libpq, jdbc: postgresqlJdbc }],
  ['mysql', { uri: mysql2, jdbc: mysqlJdbc }],
  ['mariadb', { uri: mysql2, jdbc: mariadbJdbc }],
])

/**
 * Adds the options to `rest`, which follows "://". An option that it has already stays as it is. The CA's path must need no
 * percent-encoding, because some drivers decode nothing.
 */
export function withTlsOptions(
  { scheme, rest }: { readonly scheme: string; readonly rest: string },
  kind: 'uri' | 'jdbc',
  tls: TlsWithFile | undefined,
): string {
  const spell = SPELLINGS.get(scheme)?.[kind]
  if (!tls || !spell) return rest
  // With a CA's file, libpq checks the certificate even in the mode require.
  const caFile = checksCertificate(tls.mode) ? tls.caFile : undefined
  const [path, query] = rest.split('?')
  const given = new URLSearchParams(query)
  const added = Object.entries(spell({ mode: tls.mode, caFile }))
    .filter(([name, value]) => value !== undefined && !given.has(name))
    .map(([name, value]) => `${name}=${value}`)
  const options = query ? [query, ...added] : added
  return options.length > 0 ? `${path}?${options.join('&')}` : rest
}
