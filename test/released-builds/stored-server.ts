/** A real server that holds the users of a stored format, and logs what the operator's login does to them. */
import { readFile } from 'node:fs/promises'
import { isDeepStrictEqual } from 'node:util'
import { readMarker } from '../../controllers/databases/ownership-marker.ts'
import type { Client, DatabaseServer } from '../support/databases/server.ts'
import type { Anything } from '../support/kube.ts'
import type { StoredSets } from '../support/samples/stored-account-sets.ts'
import type { OnDemand } from './on-demand.ts'

export type Servers = Readonly<Record<StoredSets['engine'], OnDemand<DatabaseServer>>>

interface Dialect {
  readonly startLog: string
  readonly readLog: (server: DatabaseServer) => Promise<readonly string[]>
  readonly setsPassword: RegExp
  readonly endsPassword: RegExp
  readonly selectNote: (username: string) => string
  readonly selectNotes: string
  /** Matches a statement that writes only a marker, and captures the username and the marker as SQL spells it. */
  readonly writesNote: RegExp
  readonly lock: (key: StoredSets['lock']['key']) => string
  /** An advisory lock holds only in one database. */
  readonly adminDatabase: string
}

const POSTGRESQL: Dialect = {
  startLog: "ALTER ROLE mintonce SET log_statement = 'all'",
  async readLog({ asAdmin }) {
    const [row] = await asAdmin("SELECT pg_read_file('../server.log') AS log")
    // The further lines of an entry are indented.
    const entries = String(row?.log).split(/\n(?=\S)/)
    return entries.flatMap((entry) => /LOG: +(?:statement|execute \S+): (.*)/s.exec(entry)?.[1] ?? [])
  },
  setsPassword: /PASSWORD E?'/,
  endsPassword: /PASSWORD NULL/,
  selectNote: (username) =>
    `SELECT shobj_description(oid, 'pg_authid') AS note FROM pg_roles WHERE rolname = '${username}'`,
  selectNotes: "SELECT rolname AS username, shobj_description(oid, 'pg_authid') AS note FROM pg_roles",
  writesNote: /^COMMENT ON ROLE "([^"]+)" IS +E?'(\{.*\})'\s*$/s,
  lock: (key) => `SELECT pg_advisory_lock(${key})`,
  adminDatabase: 'postgres',
}

const MYSQL: Dialect = {
  startLog: "SET GLOBAL log_output = 'TABLE', GLOBAL general_log = 1",
  async readLog({ asAdmin }) {
    const rows = await asAdmin('SELECT CONVERT(argument USING utf8mb4) AS statement FROM mysql.general_log')
    // MariaDB logs a batch as one entry. A line break within a string is escaped.
    return rows.flatMap(({ statement }) => String(statement).split(';\n'))
  },
  setsPassword: /IDENTIFIED.*ACCOUNT UNLOCK/s,
  endsPassword: /IDENTIFIED.*ACCOUNT LOCK/s,
  selectNote: (username) => `SELECT note FROM mintonce.users WHERE username = '${username}'`,
  selectNotes: 'SELECT CONVERT(username USING utf8mb4) AS username, note FROM mintonce.users',
  writesNote:
    /^INSERT INTO mintonce\.users \(username, note\) VALUES \('([^']+)', '(\{.*\})'\) ON DUPLICATE/s,
  lock: (key) => `DO GET_LOCK('${key}', 60)`,
  adminDatabase: 'mintonce',
}

const HAS_TABLE = "SELECT 1 FROM information_schema.tables WHERE table_schema = 'mintonce'"

const DIALECTS = { postgresql: POSTGRESQL, mysql: MYSQL, mariadb: MYSQL }

/** Finds a write anywhere in a batch of statements. Other forms of `SET` affect only the session that runs them. */
const WRITE =
  /(^|;)\s*(ALTER|COMMENT|CREATE|DELETE|DROP|GRANT|INSERT|REPLACE|REVOKE|UPDATE|SET (PASSWORD|DEFAULT ROLE|GLOBAL|PERSIST\w*))\b/
/** MariaDB's way to give one query a time limit. */
const TIME_LIMIT = /^SET STATEMENT max_statement_time ?= ?\S+ FOR /
const REFUSED = /authentication failed|not permitted to log in|Access denied/

export type StoredServer = Awaited<ReturnType<typeof observe>>

export const SOON = { timeout: 120_000, interval: 100 }

export const isAlive = (session: Client | undefined) =>
  session?.query('SELECT 1').then(
    () => true,
    () => false,
  )

/** The operator's login. */
export function connectAsOperator({ connect, endpoint }: DatabaseServer): Promise<Client> {
  const { engine, username, password = '' } = endpoint
  return connect(username, password, { database: DIALECTS[engine].adminDatabase })
}

/** Only psql can run a dump of PostgreSQL. */
export async function restoreDump(server: DatabaseServer, file: string): Promise<void> {
  if (server.endpoint.engine === 'postgresql') await server.restore(file)
  else await server.asAdmin(await readFile(file, 'utf8'))
}

/** The id that 0.7.0 and later store for a server. It must not come from the operator's code, which is under test. */
export async function readServerId(
  engine: StoredSets['engine'],
  { asAdmin }: Pick<DatabaseServer, 'asAdmin'>,
): Promise<string> {
  if (engine === 'postgresql') {
    const [row] = await asAdmin('SELECT extract(epoch FROM pg_postmaster_start_time())::text AS id')
    return String(row?.id)
  }
  const uuid = engine === 'mysql' ? '@@server_uuid' : 'NULL'
  const [row = {}] = await asAdmin(`SELECT ${uuid}, CONCAT(@@server_id), @@hostname, CONCAT(@@port)`)
  return JSON.stringify(Object.values(row))
}

/** A test server has another port than the one on which the samples were made. */
export const replacePort = (text: string, stored: number, actual: number): string =>
  text.replace(new RegExp(`(?<=^|127\\.0\\.0\\.1(:| -p | port=))${stored}\\b`, 'g'), String(actual))

/** Keeps all other bytes, because a value may be UTF-16. */
export function replacePortInSecret(secret: Anything, stored: number, actual: number): Anything {
  const entries = Object.entries<string>(secret.data).map(([key, value]) => [
    key,
    btoa(replacePort(atob(value), stored, actual)),
  ])
  return { ...secret, data: Object.fromEntries(entries) }
}

/** Returns the statements that may have changed one of the servers during `work`. */
export async function recordWrites(
  sites: readonly { readonly server: StoredServer }[],
  work: () => Promise<unknown>,
): Promise<readonly string[]> {
  const readAll = () => Promise.all(sites.map(({ server }) => server.readAllWrites()))
  const before = await readAll()
  await work()
  return (await readAll()).flatMap((writes, index) => writes.slice(before[index]?.length))
}

/** Parses a marker without the clusters, which no sample can know. Adding them also spells out an empty `rights` field. */
export function parseNote(note: string): Anything {
  const { clusters: _clusters, ...marker } = JSON.parse(note).mintonce
  return { rights: [], ...marker }
}

/** Leaves out each write that only adds the cluster to a marker, as an upgrade does once. `stored` has the first markers. */
function withoutClusterRecords(
  { writesNote }: Dialect,
  stored: Awaited<ReturnType<Client['query']>>,
  writes: readonly string[],
): readonly string[] {
  const markers = new Map(stored.map(({ username, note }) => [username, readMarker(String(note))]))
  return writes.filter((statement) => {
    const [, username, text = ''] = writesNote.exec(statement) ?? []
    const [before, after] = [markers.get(username), readMarker(text.replace(/\\(.)|'(')/g, '$1$2'))]
    markers.set(username, after)
    const { clusters, ...rest } = after ?? {}
    return !(clusters && isDeepStrictEqual(rest, before))
  })
}

/** Starts the log of a server that has its samples. */
export async function observe(server: DatabaseServer) {
  const dialect = DIALECTS[server.endpoint.engine]
  const hasNotes = server.endpoint.engine === 'postgresql' || (await server.asAdmin(HAS_TABLE)).length > 0
  const stored = hasNotes ? await server.asAdmin(dialect.selectNotes) : []
  await server.asAdmin(dialect.startLog)
  const start = (await dialect.readLog(server)).length

  /** The statements that may have changed something since then, from the server's own log. */
  async function readAllWrites(): Promise<readonly string[]> {
    const writes = (await dialect.readLog(server))
      .slice(start)
      .map((statement) => statement.replace(/^SET LOCAL lock_timeout = \d+; /, ''))
      .filter((statement) => WRITE.test(statement.replace(TIME_LIMIT, '')))
    return withoutClusterRecords(dialect, stored, writes)
  }

  /** Those that have changed each user or its note. */
  async function readWrites(): Promise<(username: string) => readonly string[]> {
    const writes = await readAllWrites()
    return (name) => writes.filter((statement) => new RegExp(`["'\`]${name}["'\`]`).test(statement))
  }

  /** What has happened to a user's password, in order. */
  async function passwordChanges(name: string): Promise<readonly ('set' | 'ended')[]> {
    return (await readWrites())(name).flatMap((statement) => {
      if (dialect.setsPassword.test(statement)) return 'set'
      return dialect.endsPassword.test(statement) ? 'ended' : []
    })
  }

  async function readNote(name: string): Promise<Anything> {
    const [row] = await server.asAdmin(dialect.selectNote(name))
    return parseNote(String(row?.note))
  }

  /** Takes a user's lock as the released operator does. `close` releases it. */
  async function takeLock(key: StoredSets['lock']['key']): Promise<Pick<Client, 'close'>> {
    const client = await connectAsOperator(server)
    await client.query(dialect.lock(key))
    // An operator at work keeps sending statements. Today's operator ends a holder that has gone silent.
    const working = setInterval(() => isAlive(client), 500)
    return {
      close() {
        clearInterval(working)
        client.close()
      },
    }
  }

  async function admits(name: string, text: string, port = server.endpoint.port): Promise<boolean> {
    try {
      const client = await server.connect(name, text, { port })
      client.close()
      return true
    } catch (error) {
      if (REFUSED.test(String(error))) return false
      throw error
    }
  }

  return { ...server, readAllWrites, readWrites, passwordChanges, readNote, takeLock, admits }
}
