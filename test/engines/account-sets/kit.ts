/** What the tests of this folder share. It also checks every answer of `converge` for secrets, and for SQL that is unsafe to paste. */
import { randomBytes } from 'node:crypto'
import { expect, onTestFinished } from 'vitest'
import type { Connection } from '../../../controllers/databases/connection.ts'
import type { Database } from '../../../controllers/databases/database.ts'
import type { DesiredPassword, DesiredUser } from '../../../controllers/databases/desired-user.ts'
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import { SERVERS } from '../../../controllers/databases/index.ts'
import type { UserResult } from '../../../controllers/databases/results.ts'
import { openDatabase } from '../../../controllers/operator/connections/open-database.ts'
import { createPool, type Pool } from '../../../controllers/operator/connections/pool.ts'
import type { Resolve } from '../../../controllers/operator/connections/replicas.ts'
import type { Timing } from '../../../controllers/operator/converge/preparation.ts'
import { valueId } from '../../../src/credentials/secret/value-location.ts'
import { formats } from '../../../src/formats/index.ts'
import { admits } from '../../support/databases/logins.ts'
import { ROLE_KEYWORD } from '../../support/databases/role-keywords.ts'
import {
  type Client,
  type ClientOptions,
  type DatabaseServer,
  newPassword,
} from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'

export const OWNER = 'db/orders'
/** The answer for an AccountSet without users or problems. */
export const NO_RESULTS = {
  results: [],
  adminIsSuperuser: expect.any(Boolean),
  adminUserId: expect.any(String),
}
export type Kit = ReturnType<typeof createKit>
export type Account = ReturnType<Kit['account']>
type Spec = Partial<Omit<DesiredUser, 'password' | 'secretVersion'>>

interface Ways {
  readonly pool?: Pool
  readonly resolve?: Resolve
  readonly timing?: Timing
}

/** A pool of real connections, with some of their calls replaced. */
export const poolWith = (replace: (connection: Connection) => Partial<Connection>): Pool =>
  createPool(async (endpoint, host) => {
    const client = await SERVERS[endpoint.engine].connect(endpoint, host)
    const withReplacements = (connection: Connection) => ({ ...connection, ...replace(connection) })
    return { ...client, bind: (binding) => withReplacements(client.bind(binding)) }
  })

/** A script that does not start by setting its search path. */
const UNSAFE_SQL = /: (DO \$|GRANT |REVOKE |ALTER |DROP |ROLLBACK |CREATE )/

/** The SQL in a message, from the first of these words to the last semicolon. */
export function sqlIn(message: string | undefined, firstWords: string): string {
  const sql = new RegExp(`(${firstWords}) .*;`).exec(message ?? '')?.[0]
  if (sql === undefined) throw new Error(`no ${firstWords} in: ${message}`)
  return sql
}

export function createKit(engine: Endpoint['engine'], server: () => DatabaseServer) {
  const isPostgresql = engine === 'postgresql'
  const verifiers: string[] = []
  let accounts = 0

  function open(changes: Partial<Endpoint> = {}, ways: Ways = {}): Database {
    const endpoint = { ...server().endpoint, ...changes }
    const { converge, ...others } = openDatabase(endpoint, ways)
    onTestFinished(others.close)
    return {
      ...others,
      async converge(owner, users, teams, options) {
        const answer = await converge(owner, users, teams, options)
        const secrets = [
          ...verifiers.map((verifier) => verifier.slice(-24)),
          endpoint.password || 'no password',
        ]
        const text = JSON.stringify(answer, (_, value) => (value instanceof Map ? [...value] : value))
        expect(secrets.filter((secret) => text.includes(secret))).toEqual([])
        if (isPostgresql) for (const pattern of [UNSAFE_SQL, ROLE_KEYWORD]) expect(text).not.toMatch(pattern)
        return answer
      },
    }
  }

  async function connect(username: string, password: string, options?: ClientOptions): Promise<Client> {
    const client = await server().connect(username, password, options)
    onTestFinished(client.close)
    return client
  }

  async function verifierOf(password: string): Promise<string> {
    const verifier = await formats
      .get(SERVERS[engine].format)
      ?.derive({ username: '', password }, { randomBytes })
    verifiers.push(verifier ?? '')
    return verifier ?? ''
  }

  const sqlName = (name: string) =>
    isPostgresql ? `"${name.replaceAll('"', '""')}"` : `\`${name.replaceAll('`', '``')}\`@'%'`

  /** An account and its Secret. `mint` and `revoke` change only the Secret. */
  function account(first: Spec = {}, database: Database = open()) {
    const username = first.username ?? `user-${++accounts}`
    const secret = createSecret()
    const self = {
      username,
      sql: sqlName(username),
      spec: first,
      secret,
      revoke: secret.revoke,
      async mint(expiresAt?: string): Promise<string> {
        const password = newPassword()
        secret.mint(await verifierOf(password), expiresAt)
        return password
      },
      desired: (): DesiredUser => ({
        username,
        countsSessions: false,
        ...secret.read(),
        reread: async () => secret.read(),
        ...self.spec,
      }),
      /** One pass. */
      reconcile: (other = database, owner = OWNER) => resultOf(other, owner, self.desired()),
      /** Repeats the pass while it is `Pending`, as the operator does. */
      async settle(other = database, owner = OWNER): Promise<UserResult> {
        let result: UserResult | undefined
        await eventually(`${username} is not Pending`, async () => {
          result = await self.reconcile(other, owner)
          return result.state !== 'Pending'
        })
        return result as UserResult
      },
      async apply(other = database): Promise<UserResult> {
        const result = await self.settle(other)
        expect(result.message).toBeUndefined()
        expect(result).toMatchObject({ state: 'Applied', secretVersion: secret.read().secretVersion })
        return result
      },
      /** Mints, and applies that. */
      async live(): Promise<string> {
        const password = await self.mint()
        await self.apply()
        return password
      },
      connect: (password: string, options?: ClientOptions) => connect(username, password, options),
      admits: (password: string, options?: ClientOptions) => admits(server(), username, password, options),
    }
    return self
  }

  return {
    ...{ engine, isPostgresql, server, open, account, connect, verifierOf },
    asAdmin: (sql: string) => server().asAdmin(sql),
    /** Runs `sql` as the superuser now, and `undo` after the test. */
    async forThisTest(sql: string, undo: string): Promise<void> {
      await server().asAdmin(sql)
      onTestFinished(async () => void (await server().asAdmin(undo)))
    },
    /** Why a new operator cannot use the server. */
    async problemOf(changes: Partial<Endpoint> = {}) {
      const answer = await open(changes).converge(OWNER, [])
      return 'problem' in answer ? answer.problem : undefined
    },
    ...statementsFor(isPostgresql),
  }
}

/** `user` is a name in SQL. */
const statementsFor = (isPostgresql: boolean) => ({
  createUser: (user: string, password: string) =>
    `CREATE USER ${user} ${isPostgresql ? 'PASSWORD' : 'IDENTIFIED BY'} '${password}'`,
  unlock: (user: string) => `ALTER USER ${user} ${isPostgresql ? 'LOGIN' : 'ACCOUNT UNLOCK'}`,
  lock: (user: string) => `ALTER USER ${user} ${isPostgresql ? 'NOLOGIN' : 'ACCOUNT LOCK'}`,
})

async function resultOf(database: Database, owner: string, user: DesiredUser): Promise<UserResult> {
  const answer = await database.converge(owner, [user])
  if ('problem' in answer) throw new Error(answer.problem.message)
  return answer.results[0] as UserResult
}

export function createSecret() {
  let password: DesiredPassword = { is: 'notIssued' }
  let version = 1
  let lastRevokeId: string | undefined
  const write = (next: DesiredPassword) => {
    password = next
    version++
  }
  return {
    read: () => ({ password, secretVersion: String(version) }),
    write,
    mint: (verifier: string, expiresAt?: string) =>
      write({ is: 'live', id: valueId(verifier), verifier, expiresAt, lastRevokeId }),
    revoke() {
      lastRevokeId = `revoke-${version}`
      write({ is: 'revoked', id: lastRevokeId })
    },
  }
}
