/** The real drivers against servers that misbehave. test/engines/account-sets has the real servers. */
import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import type { Change } from '../../../../../controllers/databases/change.ts'
import type { Connection } from '../../../../../controllers/databases/connection.ts'
import type { DesiredUser } from '../../../../../controllers/databases/desired-user.ts'
import { CONNECT_MS } from '../../../../../controllers/databases/driver.ts'
import type { Endpoint } from '../../../../../controllers/databases/endpoint.ts'
import { openDatabase } from '../../../../../controllers/operator/connections/open-database.ts'
import { type MemoryConnection, poolOf, serverInMemory } from '../server.ts'

const PASSWORD = 'q7Zp2Lw9Xk4Vb8Nm'
const endpointOf = (engine: Endpoint['engine'], port: number): Endpoint => ({
  ...{ engine, host: '127.0.0.1', port, username: 'mintonce', password: PASSWORD },
  ...{ replicas: [], tls: { mode: 'require' } },
})

async function listen(onConnection: (socket: Socket) => void): Promise<number> {
  const server = createServer((socket) => onConnection(socket.on('error', () => undefined)))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return (server.address() as AddressInfo).port
}

describe.each(['postgresql', 'mysql', 'mariadb'] as const)('%s', (engine) => {
  test('an unresponsive server times out, and its connection is closed', async () => {
    const connected = Promise.withResolvers<Socket>()
    const database = openDatabase(endpointOf(engine, await listen(connected.resolve)))
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
    onTestFinished(() => void vi.useRealTimers())
    const answer = database.converge('o', [])
    const socket = await connected.promise
    const closed = new Promise((resolve) => socket.resume().on('close', resolve))
    await vi.advanceTimersByTimeAsync(CONNECT_MS)
    expect(await answer).toMatchObject({ problem: { reason: 'TimedOut' } })
    await closed
  })

  test('a server that closes the connection is reported as unreachable', async () => {
    const database = openDatabase(endpointOf(engine, await listen((socket) => socket.destroy())))
    expect(await database.converge('o', [])).toMatchObject({ problem: { reason: 'Unreachable' } })
  })
})

test('sends no password to a PostgreSQL server without TLS', async () => {
  const port = await listen((socket) => socket.once('data', () => socket.write('N')))
  expect(await openDatabase(endpointOf('postgresql', port)).converge('o', [])).toMatchObject({
    problem: { reason: 'CertificateRefused', message: expect.stringContaining('does not offer TLS') },
  })
})

describe('with a connection in memory', () => {
  const desired = (reread: DesiredUser['reread']): DesiredUser => ({
    ...{ username: 'jane', password: { is: 'notIssued' }, secretVersion: '1', countsSessions: false, reread },
  })

  function open(more: Partial<Connection> = {}) {
    const calls: string[] = []
    const record = async (call: string) => void calls.push(call)
    const connection: MemoryConnection = {
      ...serverInMemory().connect(),
      findUsers: async () => new Map(),
      change: (_, change: Change) => record(change.do),
      tryMutex: () => record('take').then(() => ({ is: 'taken' })),
      releaseMutex: () => record('release'),
      close: () => void record('close'),
      ...more,
    }
    return { calls, database: openDatabase(endpointOf('postgresql', 0), { pool: poolOf(() => connection) }) }
  }

  test.each([
    ['is gone', async () => undefined],
    ['cannot be read', () => Promise.reject(new Error(PASSWORD))],
  ])('nothing is written for a Secret that %s', async (_, reread) => {
    const { calls, database } = open()
    const answer = await database.converge('o', [desired(reread)])
    expect(answer).toMatchObject({ results: [{ state: 'Pending', secretVersion: '1' }] })
    expect(JSON.stringify(answer)).not.toContain(PASSWORD)
    expect(calls).toEqual(['take', 'release'])
  })

  test('two reconciliations do not share the lock of one connection, and close waits for them', async () => {
    const { calls, database } = open()
    const reconcile = () => database.converge('o', [desired(async () => undefined)])
    await Promise.all([reconcile(), reconcile(), database.close()])
    expect(calls).toEqual(['take', 'release', 'take', 'release', 'close'])
  })

  test('a write that has no effect is not reported as applied', async () => {
    const user = desired(async () => user)
    expect(await open().database.converge('o', [user])).toMatchObject({ results: [{ state: 'Pending' }] })
  })

  test('a grant that has no effect is reported', async () => {
    const marker = { owner: 'o', rights: [{ memberOf: 'app' }] }
    const found = { isLocked: true, marker, actsAs: [], privileges: [] }
    const { database } = open({ findUsers: async () => new Map([['jane', found]]) })
    const user: DesiredUser = { ...desired(async () => user), memberOf: ['app'] }
    expect(await database.converge('o', [user])).toMatchObject({
      results: [{ state: 'Failed', message: expect.stringContaining('does not show it') }],
    })
  })

  test('an unexpected error does not reject, and its message is not shown', async () => {
    const { database } = open({ requireWritable: () => Promise.reject(new TypeError(PASSWORD)) })
    const answer = JSON.stringify(await database.converge('o', []))
    expect(answer).toContain('TypeError')
    expect(answer).not.toContain(PASSWORD)
  })
})
