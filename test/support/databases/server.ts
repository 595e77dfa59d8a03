/** A real database server on loopback, prepared for the operator with the SQL of docs/databases/admin-user.md. */
import { randomBytes } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import { type Authority, createAuthority } from '../certificates.ts'
import type { Place } from '../processes/place.ts'

export type Rows = readonly Readonly<Record<string, unknown>>[]

export interface Client {
  /** Runs one or more statements, and returns the rows of a single one. */
  readonly query: (sql: string) => Promise<Rows>
  readonly close: () => void
}

export interface Login {
  readonly username: string
  readonly password: string
}

export interface ClientOptions {
  /** Another port, such as a proxy's or a replica's. */
  readonly port?: number
  readonly database?: string
  /** PostgreSQL's settings for this connection, such as `-c role=app`. */
  readonly options?: string
  /** MySQL and MariaDB: connect through the Unix socket. */
  readonly usesSocket?: boolean
  /** MySQL and MariaDB: encrypt the connection. The default, except through the socket. */
  readonly usesTls?: boolean
}

/** It has the database `my_app`, and except on MariaDB the role `app`, which has all rights there. */
export interface DatabaseServer {
  /** The least-privilege admin user, with TLS verified. The certificate names only 127.0.0.1. */
  readonly endpoint: Endpoint
  /** Only in an imitation of a managed service: its master user, which has created the least login. */
  readonly master?: Login
  /** Has signed the server's certificate. The server trusts its client certificates. */
  readonly authority: Authority
  /** Runs SQL as the superuser. */
  readonly asAdmin: Client['query']
  /** Logs in. On PostgreSQL, it uses no TLS. */
  readonly connect: (username: string, password: string, options?: ClientOptions) => Promise<Client>
  readonly startReplica: () => Promise<Replica>
  /** Dumps the whole server with pg_dumpall, mysqldump or mariadb-dump, and returns the file. The next dump replaces it. */
  readonly dump: () => Promise<string>
  /** Runs a dump in the server's command-line client. */
  readonly restore: (file: string) => Promise<void>
  /** Stops the server without a shutdown, and starts it again on the same port. */
  readonly crash: () => Promise<void>
  readonly stop: () => Promise<void>
}

export interface Replica extends Pick<DatabaseServer, 'asAdmin' | 'stop'> {
  readonly port: number
  /** Resolves when the replica has stopped applying changes. */
  readonly pause: () => Promise<void>
  readonly resume: () => Promise<void>
}

/** Runs SQL as PostgreSQL's superuser, on a new connection to the database, or to `postgres`. */
export type AsSuperuser = (sql: string, database?: string) => Promise<Rows>

export const HOST = '127.0.0.1'
export const newPassword = (): string => randomBytes(16).toString('hex')

export async function createCa(place: Place): Promise<Authority> {
  const authority = await createAuthority(place.folder, 'ca')
  await place.give(authority.certFile)
  return authority
}

/** Runs SQL on a connection that is used for nothing else. */
export async function runOnce(client: Client, ...statements: readonly string[]): Promise<void> {
  try {
    for (const sql of statements) await client.query(sql)
  } finally {
    client.close()
  }
}

export async function leastLogin(
  engine: Endpoint['engine'],
  port: number,
  caFile: string,
): Promise<Endpoint & Login> {
  const tls = { mode: 'verify-full', ca: await readFile(caFile, 'utf8') } as const
  const login = { username: 'mintonce', password: newPassword() }
  return { engine, host: HOST, port, ...login, database: 'my_app', replicas: [], tls }
}
