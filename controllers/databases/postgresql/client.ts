/** A connection through pg, with time limits and with errors that are safe to show. */
import { isIP, type Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { ClientConfig, Client as DriverClient, QueryResult } from 'pg'
import { explain } from '../causes.ts'
import { readServerCertificates } from '../certificates.ts'
import type { AdminClient, Connection } from '../connection.ts'
import { CONNECT_MS, QUERY_MS } from '../driver.ts'
import type { Endpoint, HostAndPort } from '../endpoint.ts'
import { withTimeout } from '../errors.ts'
import { createQueryQueue, type Transport } from '../query-queue.ts'
import { sendBehindPooler } from './behind-pooler.ts'
import { sendDirectly } from './direct.ts'
import { POSTGRESQL_ERRORS } from './errors.ts'
import { type Transaction, toTransaction } from './pipeline.ts'
import { findSecureContext } from './secure-context.ts'
import {
  isAnyDropped,
  SETTINGS,
  type Settings,
  toResetDatabaseSettings,
  toSetLocally,
  toSetWithoutBegin,
  toStartupOptions,
} from './session-settings.ts'
import { isStatementModeError, sendInStatementMode, tryTransaction } from './statement-mode.ts'

export const identifier = (name: string): string => `"${name.replaceAll('"', '""')}"`
export const literal = (text: string): string => `E'${text.replaceAll('\\', '\\\\').replaceAll("'", "''")}'`

/**
 * Runs SQL, and resolves to the rows of its last statement. `verifier` is redacted from any error. Several statements form
 * one transaction. As a list, which has no `values`, they can share a round trip with other queries (see `sendsBatches`).
 *
 * A pooler may be in between (see `behind-pooler.ts`). The SQL must therefore use SET only with LOCAL, and BEGIN only as
 * its first word, which fails in statement mode. Nothing may follow a COMMIT or a ROLLBACK, because it would run without the
 * session's settings. The server may parse the SQL before they apply, so a string with a backslash must be a `literal`.
 */
export type Query = <Row>(
  sql: string | readonly string[],
  values?: readonly unknown[],
  verifier?: string,
) => Promise<readonly Row[]>

export interface Client {
  readonly query: Query
  readonly close: () => void
}

/** Runs the work on a new connection to the named database, and then closes the connection. */
export type InDatabase = <T>(
  database: string,
  work: (query: Query) => Promise<T>,
  options?: ClientOptions,
) => Promise<T>

/** Runs one query on a new connection to the named database. */
export type QueryIn = <Row>(
  database: string,
  sql: string,
  values: readonly unknown[],
) => Promise<readonly Row[]>

export function tlsOf({ tls: { mode, ...pem } }: Endpoint, { host }: HostAndPort): ClientConfig['ssl'] {
  if (mode === 'disable') return false
  return {
    ...pem,
    secureContext: findSecureContext(pem),
    ...(isIP(host) === 0 && { servername: host }),
    rejectUnauthorized: mode !== 'require',
    ...(mode === 'verify-ca' && { checkServerIdentity: () => undefined }),
  }
}

export interface ClientOptions {
  /**
   * Prepares each query that has parameters, so that the server plans it only once. Planning a catalog query takes longer
   * than running it, and a new password waits for several. Use this only if the text of those queries never varies.
   */
  readonly keepsPlans?: boolean
  /**
   * Commits without waiting for a synchronous standby. A waiting commit is invisible and keeps its row locks, so even a
   * password change could block a revocation. Use this only for writes that are repeated if a failover loses them.
   */
  readonly commitsLocally?: boolean
  /** Further settings for the session. */
  readonly settings?: Settings
  /** Resets everything else that `ALTER DATABASE … SET` has set to its built-in default. */
  readonly resetsDatabaseSettings?: boolean
  /** A query to run right after the login, in the same round trip as the check for a pooler. Its result is `firstRows`. */
  readonly firstQuery?: string
  /** The client will neither send BEGIN nor take a lock. That saves the round trips that detect a pooler's mode. */
  readonly isStateless?: boolean
  /** Sends overlapping queries in one round trip. The client must send neither BEGIN nor CREATE DATABASE. */
  readonly sendsBatches?: boolean
}

const settingsOf = ({ keepsPlans, commitsLocally, settings }: ClientOptions): Settings => ({
  ...SETTINGS,
  ...settings,
  // By default, the server would plan the first five runs anew, and few connections live to see a sixth.
  ...(keepsPlans && { plan_cache_mode: 'force_generic_plan' }),
  ...(commitsLocally && { synchronous_commit: 'local' }),
})

function configOf(endpoint: Endpoint, host: HostAndPort, options: ClientOptions): ClientConfig {
  return {
    host: host.address ?? host.host,
    port: host.port,
    user: endpoint.username,
    // With a function, the driver does not look for a password in the environment or in a file.
    password: () => endpoint.password ?? '',
    database: endpoint.adminDatabase ?? 'postgres',
    application_name: 'mintonce-operator',
    options: toStartupOptions(settingsOf(options)),
    ssl: tlsOf(endpoint, host),
  }
}

/**
 * Turns an exception from the parser of pg into a connection error. The parser runs in a `data` listener, where an
 * exception would crash the process. It throws on unsupported messages, such as a request for GSSAPI authentication.
 */
function catchParserErrors(stream: Duplex): void {
  const parsers = stream.listeners('data')
  stream.removeAllListeners('data').on('data', (data) => {
    try {
      for (const parse of parsers) parse(data)
    } catch (error) {
      stream.destroy(error as Error)
    }
  })
}

/** A client of pg that is not connected yet. It reports failures only through `connect` and `query`. */
export async function createDriverClient(config: ClientConfig) {
  const { default: pg } = await import('pg')
  const client = new pg.Client(config)
  const { connection } = client
  // The next query reports a broken connection.
  client.on('error', () => undefined)
  connection.once(config.ssl ? 'sslconnect' : 'connect', () => catchParserErrors(connection.stream))

  function close(): void {
    // `end` notifies the server, but would then wait for a server that may never answer.
    client.end().catch(() => undefined)
    connection.stream.destroy()
  }
  return { client, close }
}

/** If a pooler has dropped any setting, each transaction must apply `settings`, and then run `resets`. */
interface Dropped {
  readonly settings: Settings
  readonly resets: readonly string[]
}

/** Runs the first round trip of a session, which checks for a pooler and runs `firstQuery`. */
async function startSession(
  execute: (sql: string) => Promise<readonly QueryResult[]>,
  options: ClientOptions,
): Promise<{ readonly firstRows: readonly unknown[]; readonly dropped?: Dropped }> {
  const { resetsDatabaseSettings, firstQuery } = options
  const settings = settingsOf(options)
  const isBehindPooler = isAnyDropped(settings)
  const reset = (isLocal: string) => (resetsDatabaseSettings ? [toResetDatabaseSettings(isLocal)] : [])
  const [, check, ...others] = await execute(
    [
      // The level cannot change after the first query. The other settings must wait, as setting one changes its source.
      `SET TRANSACTION ISOLATION LEVEL ${SETTINGS.default_transaction_isolation}`,
      `SELECT WHERE ${isBehindPooler}`,
      ...reset(isBehindPooler),
      ...toSetLocally(settings),
      ...(firstQuery ? [firstQuery] : []),
    ].join('; '),
  )
  const firstRows = (firstQuery && others.at(-1)?.rows) || []
  if (check?.rows.length === 0) return { firstRows }

  // The reset is a query, after which a transaction can no longer become writable.
  const resetRows: readonly { name: string }[] = (resetsDatabaseSettings && others[0]?.rows) || []
  const hasResetReadOnly = resetRows.some(({ name }) => name === 'default_transaction_read_only')
  const restored = { ...(hasResetReadOnly && { default_transaction_read_only: 'off' }), ...settings }
  return { firstRows, dropped: { settings: restored, resets: reset('true') } }
}

interface OpenedClient
  extends Client,
    Pick<AdminClient, 'remoteAddress' | 'closed' | 'giveWayOn'>,
    Pick<Connection, 'certificates' | 'locksReserveConnection'> {
  readonly firstRows: readonly unknown[]
  /** False behind a pooler in statement mode, where an advisory lock would stay in a session that other clients use. */
  readonly canHoldLocks: boolean
}

/** Logs in as the admin user. Its queries run with the session's settings, even if a pooler has dropped them. */
export const openClient = (
  endpoint: Endpoint,
  host: HostAndPort,
  options: ClientOptions = {},
): Promise<OpenedClient> => logIn(endpoint, host, options, options.isStateless === true)

/** Builds the `Query` of a client. */
function createQueries(
  { connection }: DriverClient,
  endpoint: Endpoint,
  host: HostAndPort,
  { send, mayFollow }: Transport<Transaction>,
  { sendsBatches = false }: ClientOptions,
): Pick<OpenedClient, 'query' | 'giveWayOn'> {
  const { run, giveWayOn } = createQueryQueue<{ transaction: Transaction; verifier: string | undefined }>(
    host,
    {
      send(batch, onAnswer) {
        const transactions = batch.map(({ transaction }) => transaction)
        connection.on('commandComplete', onAnswer)
        return send(transactions, onAnswer).finally(() => connection.off('commandComplete', onAnswer))
      },
      mayFollow: (previous, next) => sendsBatches && mayFollow(previous.transaction, next.transaction),
    },
    (error, batch) => {
      const secrets = batch.map(({ verifier }) => verifier)
      return explain(POSTGRESQL_ERRORS, error, { endpoint, host, isLogin: false, secrets })
    },
  )
  const query: Query = <Row>(...[sql, values, verifier]: Parameters<Query>) =>
    run({ transaction: toTransaction(sql, values), verifier }) as Promise<readonly Row[]>
  return { query, giveWayOn }
}

async function logIn(
  endpoint: Endpoint,
  host: HostAndPort,
  options: ClientOptions,
  isStatementMode: boolean,
): Promise<OpenedClient> {
  const { client, close } = await createDriverClient(configOf(endpoint, host, options))

  /** Resolves to the result of each statement. */
  async function execute(sql: string): Promise<QueryResult[]> {
    try {
      return [await withTimeout(host, QUERY_MS, client.query(sql))].flat()
    } catch (error) {
      throw explain(POSTGRESQL_ERRORS, error, { endpoint, host, isLogin: false })
    }
  }

  async function chooseTransport(dropped: Dropped | undefined): Promise<Transport<Transaction>> {
    if (dropped === undefined) return sendDirectly(client, close, options.keepsPlans)
    const { settings, resets } = dropped
    if (isStatementMode) return sendInStatementMode(client, [...toSetWithoutBegin(settings), ...resets])
    await withTimeout(host, QUERY_MS, tryTransaction(client))
    return sendBehindPooler(client, close, [...toSetLocally(settings), ...resets])
  }

  try {
    await withTimeout(host, CONNECT_MS, client.connect())
    const closed = new Promise<void>((resolve) => client.once('end', resolve))
    const { firstRows, dropped } = await startSession(execute, options)
    const transport = await chooseTransport(dropped)
    const { remoteAddress } = client.connection.stream as Socket
    const certificates = readServerCertificates(client.connection.stream)
    const canHoldLocks = !isStatementMode
    const locksReserveConnection = canHoldLocks && dropped !== undefined
    return {
      ...createQueries(client, endpoint, host, transport, options),
      remoteAddress,
      certificates,
      firstRows,
      canHoldLocks,
      locksReserveConnection,
      closed,
      close,
    }
  } catch (error) {
    close()
    // A pooler reveals that mode only by disconnecting the client.
    if (!isStatementMode && isStatementModeError(error)) return logIn(endpoint, host, options, true)
    throw explain(POSTGRESQL_ERRORS, error, { endpoint, host, isLogin: true })
  }
}
