/** `adminAuth: token` on real servers, with the AccountSet's Secrets and status in memory. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import type { Endpoint } from '../../controllers/databases/endpoint.ts'
import { SERVERS } from '../../controllers/databases/index.ts'
import { openDatabase } from '../../controllers/operator/connections/open-database.ts'
import { createWorld, RESYNC_MS, secretWith } from '../support/in-memory/operator-world.ts'
import { codeOf } from '../support/pages/code.ts'
import { azureToken, rdsToken } from '../support/samples/tokens.ts'
import { startMariadbWithPam, startPostgresqlWithLdap, type TokenServer } from './token-servers.ts'

const PAST = new Date('2026-01-05T09:15:00Z')
const inAnHour = () => new Date(Date.now() + 3_600_000)

/** Returns the error's message, or undefined if the login works. */
async function logIn(server: TokenServer, changes: Partial<Endpoint>): Promise<string | undefined> {
  const endpoint = { ...server.endpoint, ...changes }
  return SERVERS[endpoint.engine].connect(endpoint, endpoint).then(
    (connection) => void connection.close(),
    (error: Error) => error.message,
  )
}

function createOperator({ endpoint }: TokenServer) {
  const { engine, host, port, username, tls } = endpoint
  const world = createWorld([], 'orders', openDatabase)
  const server = { engine, adminSecret: 'admin', adminAuth: 'token', host, port, database: 'my_app' } as const
  world.edit({ server })
  return {
    world,
    /** Stores the token as the CronJob would, adds an account, and returns the condition Ready. */
    async addAccount(name: string, token: string) {
      world.store(secretWith('admin', { username, password: token, 'ca.crt': tls.ca ?? '' }))
      world.edit({ accounts: [...(world.set().spec.accounts ?? []), { name }] })
      world.clock.aheadMs += RESYNC_MS
      await world.reconcile()
      return world.ready()
    },
  }
}

describe.each([
  ['PostgreSQL with LDAP', startPostgresqlWithLdap, rdsToken],
  ['MariaDB with PAM', () => startMariadbWithPam(['--pam-use-cleartext-plugin']), azureToken],
])('%s', (_, start, createToken) => {
  let server: TokenServer
  beforeAll(async () => {
    server = await start()
  })
  afterAll(() => server?.stop())

  test('the operator reports an expired token without showing it, and recovers with a new one', async () => {
    const [expired, current] = [createToken(PAST), createToken(inAnHour())]
    expect(current.length).toBeGreaterThan(1500)
    await server.accept(current)
    const { world, addAccount } = createOperator(server)

    expect(await addAccount('jane', expired)).toMatchObject({
      reason: 'LoginRefused',
      message: expect.stringContaining(codeOf('#token-expired').trim()),
    })
    expect(await addAccount('li', current)).toMatchObject({ status: 'True' })

    const shown = JSON.stringify([world.set().status, world.logged, world.events])
    for (const token of [expired, current]) expect(shown).not.toContain(token.slice(-12))
  })

  test('a rejected token that has not expired points to the cloud identity', async () => {
    await server.accept(createToken(inAnHour()))
    const message = await logIn(server, { adminAuth: 'token', password: createToken(inAnHour()) })
    expect(message).toContain('has not expired. Check that it was issued for this server and user')
  })

  test('the token works with verify-ca', async () => {
    const password = createToken(inAnHour())
    await server.accept(password)
    const tls = { ...server.endpoint.tls, mode: 'verify-ca' } as const
    expect(await logIn(server, { adminAuth: 'token', password, tls })).toBeUndefined()
  })
})

test('MariaDB gets a cleartext password only with adminAuth token and a verified certificate', async () => {
  const server = await startMariadbWithPam(['--pam-use-cleartext-plugin'])
  onTestFinished(server.stop)
  // The server would accept it, so a failed login shows that it was not sent.
  const password = azureToken(inAnHour())
  await server.accept(password)
  expect(await logIn(server, { adminAuth: 'token', password })).toBeUndefined()

  const unsafe: readonly Partial<Endpoint>[] = [
    {},
    { adminAuth: 'password' },
    { adminAuth: 'token', tls: { mode: 'require' } },
    { adminAuth: 'token', tls: { mode: 'disable' } },
  ]
  for (const changes of unsafe)
    expect(await logIn(server, { password, ...changes }), JSON.stringify(changes)).toContain(
      'it asks for the password in cleartext. If the admin Secret holds a cloud token, set server.adminAuth to token',
    )
})

test("MariaDB's dialog plugin gets an error that names the server option", async () => {
  const server = await startMariadbWithPam([])
  onTestFinished(server.stop)
  const message = await logIn(server, { adminAuth: 'token', password: azureToken(inAnHour()) })
  expect(message).toContain('Turn on pam_use_cleartext_plugin on the server.')
})
