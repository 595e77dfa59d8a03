/** A server may quote a statement in its error, and the drivers add the SQL. Neither may leave a connection. */
import { EventEmitter } from 'node:events'
import { inspect } from 'node:util'
import mysql2 from 'mysql2'
import pg from 'pg'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { Endpoint } from '../../../../controllers/databases/endpoint.ts'
import { SERVERS } from '../../../../controllers/databases/index.ts'
import { openClient } from '../../../../controllers/databases/mysql/client.ts'
import { createScans } from '../../../../controllers/databases/scans.ts'
import { serve } from '../../../support/network/loopback.ts'

const PASSWORD = 'q7Zp2Lw9Xk4Vb8Nm'
const VERIFIER = 'R5tY8uI3oP6aS1dF4gH7jK0l'

/** Accepts the login's checks, and quotes the statement with the verifier in an error of the server. */
function answer(sql: string, fields: object): readonly object[] {
  if (sql.includes(VERIFIER)) {
    const message = `refused near ${sql.slice(0, sql.indexOf(VERIFIER) + 12)} for ${PASSWORD}`
    throw Object.assign(new Error(message), { sql, ...fields })
  }
  return [{ name: 'mintonce', adminUser: 'mintonce@%', rolname: 'jane', gid: 'g', database: 'd' }]
}

/** `command` is what mysql2 returns for a query. */
function fakeDrivers(fields: object, command?: EventEmitter): void {
  const spies = [
    vi.spyOn(pg.Client.prototype, 'connect').mockResolvedValue(undefined as never),
    vi.spyOn(pg.Client.prototype, 'query').mockImplementation(async (query) => {
      // A pipeline, which looks for the cause of a denial, finds no rows.
      if (typeof query !== 'string') return (query as { callback: () => void }).callback()
      const sql = String(query)
      const result = { rows: answer(sql, fields) }
      // The first round trip finds no pooler.
      return sql.startsWith('SET TRANSACTION') ? [{ rows: [] }, { rows: [] }, result] : result
    }),
    vi.spyOn(mysql2, 'createConnection').mockImplementation(() => {
      function query(sql: string, callback: (error: unknown, results?: unknown) => void) {
        const results = async () => sql.split(';\n').map((each) => answer(each, fields))
        results().then((all) => callback(null, all.length > 1 ? all : all[0]), callback)
        return command
      }
      const connection = Object.assign(new EventEmitter(), { query, format: mysql2.format, end() {} })
      queueMicrotask(() => connection.emit('connect'))
      return connection as never
    }),
  ]
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore()
  })
}

test.each([
  ['postgresql', { severity: 'ERROR', code: '22023' }],
  ['postgresql', { severity: 'ERROR', code: '42501' }],
  ['postgresql', {}],
  ['mysql', { sqlState: '42000', errno: 1064 }],
  ['mysql', { sqlState: 'HY000', errno: 1205 }],
  ['mariadb', { sqlState: '42000', errno: 1227 }],
  ['mariadb', {}],
] as const)('%s, %j: the error keeps the reason, and has no secret', async (engine, fields) => {
  fakeDrivers(fields)
  const { port } = await serve(() => undefined)
  const credentials = { username: 'mintonce', password: PASSWORD }
  const endpoint: Endpoint = {
    engine,
    host: '127.0.0.1',
    port,
    ...credentials,
    replicas: [],
    tls: { mode: 'disable' },
  }
  const client = await SERVERS[engine].connect(endpoint, endpoint)
  onTestFinished(client.close)
  const connection = client.bind({
    endpoint,
    scans: createScans()(new Map()),
    inspect: (work) => work(),
    inBackground: (work) => work(),
  })

  const change = { do: 'setPassword', verifier: VERIFIER, validUntil: 0, marker: { owner: 'o' } } as const
  const error = inspect(await connection.change('jane', change).catch((caught: unknown) => caught), {
    depth: 9,
  })
  expect(error).toMatch(/refused near (SET LOCAL lock_timeout = 400; )?ALTER/)
  expect(error).not.toContain(VERIFIER.slice(0, 6))
  expect(error).not.toContain(PASSWORD.slice(0, 6))
})

test.each([[{ _rows: [[]] }], [{ _resultIndex: 1 }], [{}]])(
  'a failed batch ends the connection if mysql2 shows only %j of its progress',
  async (progress) => {
    fakeDrivers({ sqlState: 'HY000', errno: 1205 }, Object.assign(new EventEmitter(), progress))
    const host = { host: '127.0.0.1', port: (await serve(() => undefined)).port }
    const endpoint: Endpoint = {
      engine: 'mysql',
      ...host,
      username: 'mintonce',
      replicas: [],
      tls: { mode: 'disable' },
    }
    const { query, close } = await openClient(endpoint, host, { sendsBatches: true })
    onTestFinished(close)
    const outcomes = await Promise.allSettled([query('has run'), query(VERIFIER), query('has not run')])
    const reason = { reason: 'Unreachable', message: expect.stringContaining('mysql2') }
    expect(outcomes).toMatchObject([{ reason }, { reason }, { reason }])
  },
)
