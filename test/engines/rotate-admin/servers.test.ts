/** `mintonce rotate-admin` on real servers. test/plain-node/4-operator/admin-password.test.ts runs the program and its CronJob. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { FIELD_SERVERS, MAIN_SERVERS } from '../../support/databases/field.ts'
import { type DatabaseServer, HOST, newPassword } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { createWorld, RESYNC_MS, secretWith } from '../../support/in-memory/operator-world.ts'
import { createKit, type Kit, OWNER } from '../account-sets/kit.ts'
import { testInterruptions } from './interruptions.ts'
import { createPlace } from './place.ts'

describe.each(FIELD_SERVERS.map((each) => [each.name, each] as const))('%s', (_, fieldServer) => {
  const { engine, start } = fieldServer
  let server: DatabaseServer
  beforeAll(async () => {
    server = await start()
  })
  afterAll(() => server?.stop())
  const kit = createKit(engine, () => server)

  if (MAIN_SERVERS.includes(fieldServer)) {
    testCopies(kit)
    testInterruptions(kit)
  }
  testAdminUsers(kit)
  if (engine !== 'postgresql') testMysqlAccounts(kit)
})

function testCopies(kit: Kit): void {
  test('refuses to lock out an AccountSet that has the same admin user in another Secret, unless forced', async () => {
    const place = await createPlace(kit)
    await place.settle()
    /** Its spec does not show that it has the same server, because the address is in its Secret. */
    async function addNeighbor(name: string, username: string, password: string) {
      const { engine, host, port, tls } = kit.server().endpoint
      const world = createWorld([], name, (endpoint) => kit.open(endpoint))
      world.store(secretWith('copy', { username, password, host, port: `${port}`, 'ca.crt': tls.ca ?? '' }))
      world.edit({ server: { engine, adminSecret: 'copy' } })
      await world.reconcile()
      expect(world.ready()).toMatchObject({ status: 'True' })
      return world.set()
    }
    const sharer = await addNeighbor('billing', 'mintonce', place.firstPassword)
    const before = place.secret()
    expect(await place.rotate({ neighbors: [sharer] })).toEqual({
      code: 1,
      output: expect.stringMatching(/would lock out AccountSet "billing".*adminSecret to admin.*--force/),
    })
    expect([place.secret(), await place.works(place.firstPassword)]).toEqual([before, true])

    expect(await place.rotate({ neighbors: [sharer], isForced: true })).toEqual({
      code: 0,
      output: expect.stringContaining('warning: AccountSet billing'),
    })
    await place.expectFinished()

    const otherPassword = newPassword()
    await kit.forThisTest(
      kit.isPostgresql
        ? `CREATE USER other_admin SUPERUSER PASSWORD '${otherPassword}'`
        : `CREATE USER other_admin IDENTIFIED BY '${otherPassword}'; GRANT ALL ON *.* TO other_admin WITH GRANT OPTION`,
      'DROP USER other_admin',
    )
    const edited = { ...sharer, metadata: { ...sharer.metadata, generation: 9 } }
    const unrelated = await addNeighbor('reports', 'other_admin', otherPassword)
    expect(await place.rotate({ neighbors: [edited, unrelated] })).toEqual({
      code: 0,
      output: expect.not.stringContaining('warning: AccountSet'),
    })
  })

  test('keeps both passwords until a lagging replica has the new one', async () => {
    const replica = await kit.server().startReplica()
    onTestFinished(replica.stop)
    const place = await createPlace(kit, { replicas: [`${HOST}:${replica.port}`, `${HOST}:1`] })
    const worksOnReplica = (password = '') =>
      kit.connect('mintonce', password, { port: replica.port }).then(Boolean, () => false)
    await eventually('the replica has caught up', () => worksOnReplica(place.firstPassword))

    await replica.pause()
    expect(await place.rotate({ pauseMs: 30_000 })).toEqual({
      code: 1,
      output: expect.stringMatching(/still rejects the new password.*keep both keys/),
    })
    expect([await worksOnReplica(place.secret().password), await place.works(place.secret().next)]).toEqual([
      true,
      true,
    ])

    await replica.resume()
    expect(await place.rotate()).toEqual({
      code: 0,
      output: expect.stringContaining(`warning: cannot check the new password on the replica ${HOST}:1`),
    })
    expect(await worksOnReplica(place.secret().password)).toBe(true)
  })

  test('after a restore, logs in with an earlier password and rotates it', async () => {
    const place = await createPlace(kit)
    await place.settle()
    const dump = await kit.server().dump()
    for (const _ of [1, 2]) expect((await place.rotate()).code).toBe(0)
    await kit.server().restore(dump)
    expect(await place.works(place.firstPassword)).toBe(true)

    const restarted = place.world.startProcess()
    await restarted()
    expect(place.world.ready()?.reason).toBe('LoginRefused')
    expect(await place.rotate()).toEqual({
      code: 0,
      output: expect.stringContaining('from the key previous-2'),
    })
    await place.expectFinished()
    await place.expectRevokeWorks(restarted)
  })
}

function testAdminUsers(kit: Kit): void {
  test('a connection that the operator opens for grants uses the rotated password', async () => {
    const place = await createPlace(kit)
    let password = place.firstPassword
    const passwordSource = {
      current: () => ({ password }),
      async refresh() {
        password = place.secret().password ?? ''
      },
    }
    const database = kit.open({ password, passwordSource, createDatabase: true })
    expect(await database.hasDatabase('my_app')).toBe(true)
    expect((await place.rotate()).code).toBe(0)
    await eventually('the database is prepared', async () => {
      const answer = await database.converge(OWNER, [])
      expect(JSON.stringify(answer)).not.toMatch(/refused|rejected the admin user/)
      return !('lacksDatabase' in answer) && password !== place.firstPassword
    })
  })

  test("a superuser needs --allow-superuser, and only that user's key of a chart's Secret changes", async () => {
    const place = await createPlace(kit, {
      adminUser: 'it"s `root`',
      adminSecretKeys: { password: 'root-password' },
    })
    const [user, password] = ['it"s `root`', newPassword()]
    const name = kit.isPostgresql ? '"it""s `root`"' : '`it"s ``root```'
    const grant = kit.isPostgresql ? `ALTER USER ${name} SUPERUSER` : `GRANT ALL ON *.* TO ${name}`
    await kit.forThisTest(`${kit.createUser(name, password)}; ${grant}`, `DROP USER ${name}`)
    place.storeSecret({ 'root-password': password, password: 'of-the-application' })

    expect(await place.rotate()).toEqual({
      code: 1,
      output: expect.stringContaining('add --allow-superuser'),
    })
    expect((await place.rotate({ allowSuperuser: true })).code).toBe(0)
    const secret = place.secret()
    expect(secret).toMatchObject({ password: 'of-the-application', 'root-password.previous-1': password })
    expect([await place.works(secret['root-password'], user), await place.works(password, user)]).toEqual([
      true,
      false,
    ])
  })

  test("a cloud's master user needs --allow-superuser", async ({ skip }) => {
    const { master } = kit.server()
    if (!master) return skip()
    const place = await createPlace(kit)
    place.storeSecret({ ...master })
    expect(await place.rotate()).toEqual({
      code: 1,
      output: expect.stringContaining('add --allow-superuser'),
    })
    expect((await place.rotate({ allowSuperuser: true })).code).toBe(0)
    expect(await place.works(place.secret().password, master.username)).toBe(true)
  })

  test('a resync after a rotation keeps the database open', async () => {
    const place = await createPlace(kit)
    await place.settle()
    await place.rotate()
    place.world.clock.aheadMs += RESYNC_MS
    await place.expectRevokeWorks()
    expect(place.opened()).toBe(1)
  })
}

function testMysqlAccounts(kit: Kit): void {
  const withAccountAt = (host: string, password: string) =>
    kit.forThisTest(
      `${kit.createUser(`mintonce@'${host}'`, password)}; GRANT SELECT ON mysql.* TO mintonce@'${host}'`,
      `DROP USER mintonce@'${host}'`,
    )

  test('rejects a connection that uses another account than the operator may, as a tunnel does', async () => {
    const place = await createPlace(kit)
    await withAccountAt(HOST, place.firstPassword)
    expect(await place.rotate()).toEqual({
      code: 1,
      output: expect.stringContaining('Run the command inside the cluster'),
    })
    expect(place.secret().next).toBeUndefined()
  })

  test('warns that the account at localhost keeps its password', async () => {
    const place = await createPlace(kit)
    await withAccountAt('localhost', newPassword())
    expect(await place.rotate()).toEqual({
      code: 0,
      output: expect.stringContaining('`mintonce`@`localhost` does not change'),
    })
  })

  test('removes a second password', async () => {
    const place = await createPlace(kit)
    const [first, second] = [place.firstPassword, newPassword()]
    await kit.asAdmin(
      kit.engine === 'mysql'
        ? `ALTER USER mintonce IDENTIFIED BY '${second}' RETAIN CURRENT PASSWORD`
        : `ALTER USER mintonce IDENTIFIED VIA mysql_native_password USING PASSWORD('${first}') OR mysql_native_password USING PASSWORD('${second}')`,
    )
    expect(await place.works(second)).toBe(true)
    expect((await place.rotate()).code).toBe(0)
    expect(await place.works(second)).toBe(false)
    await place.expectFinished()
  })

  test('rejects a read-only server', async () => {
    const place = await createPlace(kit)
    await kit.forThisTest('SET GLOBAL read_only = 1', 'SET GLOBAL read_only = 0')
    expect(await place.rotate()).toEqual({ code: 1, output: expect.stringContaining('is read-only') })
  })

  test.runIf(kit.engine === 'mariadb')('rejects an admin user that would lose unix_socket', async () => {
    const place = await createPlace(kit)
    await kit.asAdmin(
      `ALTER USER mintonce IDENTIFIED VIA mysql_native_password USING PASSWORD('${place.firstPassword}') OR unix_socket`,
    )
    expect(await place.rotate()).toEqual({
      code: 1,
      output: expect.stringContaining('authenticates with unix_socket'),
    })
  })
}
