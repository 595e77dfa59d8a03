/** A connection through mysql2, with time limits and with errors that are safe to show. */
import { connect } from 'node:net'
import type { Duplex } from 'node:stream'
import { checksCertificate } from '../../../src/core/client-tls.ts'
import { explain } from '../causes.ts'
import { readServerCertificates } from '../certificates.ts'
import type { AdminClient, Connection } from '../connection.ts'
import { CONNECT_MS } from '../driver.ts'
import type { Endpoint, HostAndPort } from '../endpoint.ts'
import { CERTIFICATE_EXPIRED, withTimeout } from '../errors.ts'
import { createQueryQueue } from '../query-queue.ts'
import { MYSQL_ERRORS } from './errors.ts'
import { createTransport } from './transport.ts'

export const identifier = (name: string): string => `\`${name.replaceAll('`', '``')}\``

/**
 * Runs a statement, with `values` for its `?` placeholders, and returns the rows. The `verifiers` are redacted from any
 * error.
 */
export type Query = <Row>(
  sql: string,
  values?: readonly unknown[],
  verifiers?: readonly string[],
) => Promise<readonly Row[]>

/**
 * Decodes a MySQL verifier, which is a hexadecimal literal. An error could show the decoded text, so that is redacted
 * too.
 */
const asText = (verifier: string): string | undefined =>
  verifier.startsWith('0x') ? Buffer.from(verifier.slice(2), 'hex').toString('latin1') : undefined

function tlsOf({ tls: { mode, ca, cert, key } }: Endpoint) {
  // Without TLS, MySQL wants the password encrypted with a key that it sends.
  if (mode === 'disable') return { allowPublicKeyRetrieval: true }
  const pem = { ...(ca && { ca }), ...(cert && { cert }), ...(key && { key }) }
  return { ssl: { ...pem, rejectUnauthorized: mode !== 'require', verifyIdentity: mode === 'verify-full' } }
}

/** The stream that mysql2 uses, which it replaces when it starts TLS. */
const streamOf = (connection: object): Duplex => Reflect.get(connection, 'stream')

/**
 * Restores the code of an error about an expired certificate. mysql2 overwrites the code of each TLS error, but the
 * socket still has it.
 */
function restoreExpiryCode(error: unknown, stream: Duplex): void {
  if (error instanceof Error && Reflect.get(stream, 'authorizationError') === CERTIFICATE_EXPIRED)
    Object.assign(error, { code: CERTIFICATE_EXPIRED })
}

/** With `sendsBatches`, overlapping queries are sent in one round trip. */
export async function openClient(
  endpoint: Endpoint,
  host: HostAndPort,
  { sendsBatches = false } = {},
): Promise<
  { query: Query } & Pick<AdminClient, 'remoteAddress' | 'giveWayOn' | 'closed' | 'close'> &
    Pick<Connection, 'certificates'>
> {
  const { default: mysql } = await import('mysql2')
  const socket = connect({ host: host.address ?? host.host, port: host.port, noDelay: true })
  // For an IP address, mysql2 gives Node no name to check, and Node would compare the certificate with "localhost".
  Object.assign(socket, { _host: host.host })
  socket.on('error', () => undefined)
  const connection = mysql.createConnection({
    host: host.host,
    port: host.port,
    stream: socket,
    user: endpoint.username,
    password: endpoint.password ?? '',
    connectTimeout: 0,
    multipleStatements: sendsBatches,
    // Disable LOAD DATA LOCAL, with which the server could request the operator's files.
    flags: ['-LOCAL_FILES'],
    // A server must see a token to validate it, so only a verified server may ask for it.
    enableCleartextPlugin: endpoint.adminAuth === 'token' && checksCertificate(endpoint.tls.mode),
    ...tlsOf(endpoint),
  })
  // An aborted TLS handshake emits two errors, and mysql2/promise would leave the second one uncaught. This listener
  // also absorbs later errors, which the next query reports.
  const connecting = new Promise((resolve, reject) => connection.once('connect', resolve).on('error', reject))
  await withTimeout(host, CONNECT_MS, connecting).catch((error: unknown) => {
    restoreExpiryCode(error, streamOf(connection))
    socket.destroy()
    throw explain(MYSQL_ERRORS, error, { endpoint, host, isLogin: true })
  })
  const { run, giveWayOn } = createQueryQueue(
    host,
    createTransport(connection, sendsBatches),
    (error, batch) => {
      const secrets = batch.flatMap(({ verifiers }) => [...verifiers, ...verifiers.map(asText)])
      return explain(MYSQL_ERRORS, error, { endpoint, host, isLogin: false, secrets })
    },
  )

  return {
    query: <Row>(...[sql, values = [], verifiers = []]: Parameters<Query>) =>
      run({ sql, values, verifiers }) as Promise<readonly Row[]>,
    giveWayOn,
    remoteAddress: socket.remoteAddress,
    certificates: readServerCertificates(streamOf(connection)),
    closed: new Promise((resolve) => socket.once('close', resolve)),
    close() {
      // `end` notifies the server, but would then wait for a server that may never answer.
      connection.end(() => undefined)
      socket.destroy()
    },
  }
}
