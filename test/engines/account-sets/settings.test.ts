/** Settings that need a server of their own. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import { startGalera } from '../../support/databases/galera.ts'
import { isAlive } from '../../support/databases/logins.ts'
import { startMariadb, startMysql } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import type { Client, DatabaseServer } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { codeOf } from '../../support/pages/code.ts'
import { IS_SOAK } from '../../support/soak.ts'
import { createKit, NO_RESULTS, OWNER } from './kit.ts'

async function kitFor<Server extends DatabaseServer>(engine: Endpoint['engine'], starting: Promise<Server>) {
  const server = await starting
  onTestFinished(server.stop)
  return { ...createKit(engine, () => server), started: server }
}

describe('MariaDB with latin1, lower-case names and a password plugin', () => {
  let server: DatabaseServer
  beforeAll(async () => {
    const latin1 = ['--character-set-server=latin1', '--skip-character-set-client-handshake']
    const flags = [...latin1, '--lower-case-table-names=1', '--skip-strict-password-validation']
    server = await startMariadb({ flags, plugins: ['simple_password_check'] })
  })
  afterAll(() => server?.stop())
  const { account, asAdmin, forThisTest, open } = createKit('mariadb', () => server)

  test('stores a non-ASCII name unchanged', async () => {
    const user = account({ username: 'Jürgen 名' })
    await user.live()
    const hex = Buffer.from(user.username).toString('hex')
    expect(await asAdmin(`SELECT 1 FROM mysql.global_priv WHERE HEX(User) = UPPER('${hex}')`)).toHaveLength(1)
  })

  test('privileges on the database Shop are granted and revoked', async () => {
    await asAdmin(
      'CREATE DATABASE Shop; CREATE TABLE Shop.t (a INT); GRANT ALL ON Shop.* TO mintonce WITH GRANT OPTION',
    )
    const user = account({ privileges: ['SELECT', 'INSERT'] }, open({ database: 'Shop' }))
    const password = await user.live()
    await (await user.connect(password)).query('INSERT INTO Shop.t VALUES (1)')

    // 0.3.0 noted the name as the AccountSet spells it.
    await asAdmin(`UPDATE mintonce.users SET note = REPLACE(note, '"shop"', '"Shop"')`)
    user.spec = { privileges: ['SELECT'] }
    expect(await user.apply()).not.toHaveProperty('warnings')
    await expect((await user.connect(password)).query('INSERT INTO Shop.t VALUES (1)')).rejects.toThrow(
      'denied',
    )
  })

  test('reports a plugin that rejects verifiers, and still locks a revoked user and terminates its sessions', async () => {
    const user = account()
    const password = await user.live()
    const session = await user.connect(password)
    await forThisTest(
      'SET GLOBAL strict_password_validation = ON',
      'SET GLOBAL strict_password_validation = OFF',
    )
    const named = { state: 'Failed', message: expect.stringContaining('strict_password_validation = OFF') }
    expect(await account().settle()).toMatchObject(named)
    user.revoke()
    expect(await user.settle()).toMatchObject(named)
    expect([await user.admits(password), await isAlive(session)]).toEqual([false, false])
  })
})

test("with the manual's reserved connections, a new operator revokes a user that has used up PostgreSQL's connections", async () => {
  const settings = { max_connections: 10, superuser_reserved_connections: 1, reserved_connections: 2 }
  const { account, asAdmin, open, problemOf } = await kitFor(
    'postgresql',
    startPostgresql('conda-forge', { settings }),
  )
  const first = open()
  const user = account({}, first)
  const password = await user.live()
  await first.close()

  const sessions: Client[] = []
  await eventually('the user has every connection', async () => {
    await user.connect(password).then(
      (session) => sessions.push(session),
      () => undefined,
    )
    // The superuser has the seventh.
    return sessions.length === 6
  })
  expect((await problemOf())?.message).toContain('reserved_connections')
  await asAdmin(codeOf('#login-postgresql-reserved'))
  user.revoke()
  await user.apply(open())
  expect(await Promise.all(sessions.map(isAlive))).not.toContain(true)
})

describe.runIf(IS_SOAK)('with SOAK=1', () => {
  test('reports the minimum supported version on PostgreSQL 13', async () => {
    const { problemOf } = await kitFor('postgresql', startPostgresql('conda-forge-13'))
    expect((await problemOf())?.message).toContain('needs PostgreSQL 14 or newer')
  })

  test("MySQL's generated certificate needs verify-ca", async () => {
    const { problemOf, started } = await kitFor('mysql', startMysql({ generatesCertificate: true }))
    expect((await problemOf())?.message).toContain('verify-ca')
    expect(await problemOf({ tls: { ...started.endpoint.tls, mode: 'verify-ca' } })).toBeUndefined()
  })

  test('a Galera node that is not listed gets a warning, and a listed one loses its sessions', async () => {
    const { account, open, started } = await kitFor('mariadb', startGalera())
    const { port } = started.second
    const user = account()
    const password = await user.live()
    expect((await user.apply()).warnings).toEqual([
      expect.stringContaining('knows of 1 replica or cluster node'),
    ])
    await eventually('the second node has the user', () => user.admits(password, { port }))
    const session = await user.connect(password, { port })

    const database = open({ replicas: [{ host: started.endpoint.host, port }] })
    user.revoke()
    expect(await user.apply(database)).not.toHaveProperty('warnings')
    expect([await isAlive(session), await user.admits(password, { port })]).toEqual([false, false])
    expect(await database.converge(OWNER, [])).toEqual(NO_RESULTS)
  })
})
