/** AccountSets that share a connection, on every kind of server. */
import { expect, onTestFinished, test } from 'vitest'
import { NoFreeConnection } from '../../../controllers/databases/errors.ts'
import { SERVERS } from '../../../controllers/databases/index.ts'
import { createPool } from '../../../controllers/operator/connections/pool.ts'
import { sleep } from '../../../src/core/time-limit.ts'
import { isAlive } from '../../support/databases/logins.ts'
import { type Client, newPassword } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { type Kit, NO_RESULTS, OWNER } from './kit.ts'
import { startProxy } from './proxy.ts'

export function testSharing({ account, open, server }: Kit): void {
  test('two AccountSets take turns on one connection, each with its own database', async () => {
    const [pool, proxy] = [createPool(), await startProxy(server().endpoint.port)]
    const first = open({ port: proxy.port }, { pool })
    const second = open({ port: proxy.port, database: 'missing' }, { pool })
    for (const _ of [1, 2]) {
      expect(await first.converge('a/orders', [])).toEqual(NO_RESULTS)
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

  test('an idle connection that the server closes is reopened without a reconciliation', async () => {
    const proxy = await startProxy(server().endpoint.port)
    await open({ port: proxy.port }).converge(OWNER, [])
    proxy.disconnect()
    await eventually('there is a new one', async () => proxy.connections === 2 && proxy.countOpen() === 1)
  })

  test('a revocation replaces a connection that was dropped silently', async () => {
    const proxy = await startProxy(server().endpoint.port)
    const user = account({}, open({ port: proxy.port }))
    const password = await user.live()
    proxy.dropSilently()
    user.revoke()
    await user.reconcile()
    expect(await user.admits(password)).toBe(false)
    await eventually('the silent one has been closed', async () => proxy.countOpen() === 1)
  })

  test('a neighbor that waits gives up the only connection and its mutex, and then starts again', async () => {
    let isFull = false
    const pool = createPool((endpoint, host) =>
      isFull
        ? Promise.reject(new NoFreeConnection('Unreachable', 'too many clients'))
        : SERVERS[endpoint.engine].connect(endpoint, host),
    )
    const [user, neighbor] = [account({}, open({}, { pool })), account({}, open({}, { pool }))]
    const password = await user.live()
    await neighbor.apply()
    await eventually('one connection is left', async () => pool.clients.list(() => true).length === 1)
    isFull = true

    const [asked, kubernetes] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    const minted = await neighbor.mint()
    const reread = () => {
      asked.resolve()
      return kubernetes.promise.then(neighbor.secret.read)
    }
    const waiting = open({}, { pool }).converge(OWNER, [{ ...neighbor.desired(), reread }])
    await asked.promise
    user.revoke()
    await expect(user.reconcile()).rejects.toThrow('too many clients')
    expect(await user.admits(password)).toBe(false)

    expect(await neighbor.reconcile(open()), 'another operator').toMatchObject({ state: 'Applied' })
    isFull = false
    kubernetes.resolve()
    expect(await waiting).toMatchObject({ results: [{ state: 'Applied' }] })
    expect(await neighbor.admits(minted)).toBe(true)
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
