/** AccountSets that share a connection, on every kind of server. */
import { expect, onTestFinished, test } from 'vitest'
import { createPool } from '../../../src/controllers/operator/connections/pool.ts'
import { sleep } from '../../../src/core/time-limit.ts'
import { type Client, newPassword } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { isAlive, type Kit, OWNER } from './kit.ts'
import { startProxy } from './proxy.ts'

export function testSharing({ account, open, server }: Kit): void {
  test('two AccountSets take turns on one connection, each with its own database', async () => {
    const [pool, proxy] = [createPool(), await startProxy(server().endpoint.port)]
    const first = open({ port: proxy.port }, { pool })
    const second = open({ port: proxy.port, database: 'missing' }, { pool })
    for (const _ of [1, 2]) {
      expect(await first.converge('a/orders', [])).toEqual({ results: [] })
      expect(await second.converge('b/orders', [])).toHaveProperty('databaseState')
    }
    await eventually('one connection is left', async () => proxy.countOpen() === 1)
    await Promise.all([first.close(), second.close()])
    await eventually('that one has closed', async () => !proxy.isConnected())
  })

  test('recognizes one server behind two addresses', async () => {
    const [pool, proxy] = [createPool(), await startProxy(server().endpoint.port)]
    for (const changes of [{}, { port: proxy.port }]) await open(changes, { pool }).converge(OWNER, [])
    const [direct, proxied] = pool.clients.list(() => true)
    expect(proxied).toHaveProperty('server', direct?.server)
  })

  test('a wrong admin password fails although a neighbor has a connection open', async () => {
    const pool = createPool()
    const neighbor = account({}, open({}, { pool }))
    await neighbor.apply()
    const answer = await open({ password: newPassword() }, { pool }).converge(OWNER, [])
    expect(answer).toMatchObject({ problem: { reason: 'LoginRefused' } })
    await neighbor.apply()
  })

  test('terminates the sessions of a client that keeps the server full', async () => {
    const pool = createPool()
    const [user, neighbor] = [account({}, open({}, { pool })), account({}, open({}, { pool }))]
    const password = await user.live()
    await neighbor.apply()

    const sessions: Client[] = []
    const client = { isRunning: true, lastError: '' }
    async function keepConnecting(): Promise<void> {
      while (client.isRunning) {
        try {
          sessions.push(await server().connect(user.username, password))
        } catch (error) {
          client.lastError = String(error)
          await sleep(10)
        }
      }
    }
    const connecting = keepConnecting()
    onTestFinished(async () => {
      client.isRunning = false
      await connecting
      for (const session of sessions) session.close()
    })
    await eventually('the server is full', async () => /too many|slots are reserved/i.test(client.lastError))

    user.revoke()
    // The neighbor's check takes the idle connection first. The server may still be too full to confirm the revocation.
    await Promise.all([neighbor.apply(), user.reconcile().catch(() => undefined)])
    expect(await Promise.all(sessions.map(isAlive))).not.toContain(true)
    await user.apply()
  })
}
