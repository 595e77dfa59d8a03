/** The way to a least-privilege admin user, with SQL that a master user runs exactly as it is printed. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { writeHandover } from '../../../cli/import/postgresql/handover.ts'
import { type PostgresqlServer, startPostgresql } from '../../support/databases/postgresql.ts'
import { scriptsIn } from '../../support/databases/printed-scripts.ts'
import { imitateRdsForPostgresql } from '../../support/databases/rds.ts'
import { type Login, newPassword } from '../../support/databases/server.ts'
import { ROOT } from '../../support/root.ts'
import { addLevels, createShop, type Shop, superuserOf } from './access-kit.ts'
import { actsAs, versionOf } from './access-postgresql.ts'
import { createKit } from './kit.ts'

const ORDERS = "CREATE TABLE orders (id serial, item text); INSERT INTO orders (item) VALUES ('a teapot');"

async function expectWorking(shop: Shop, { owner, write, read }: Awaited<ReturnType<typeof addLevels>>) {
  await (await shop.enter(owner)).query('ALTER TABLE orders ADD note text; CREATE TABLE later (id serial)')
  await (await shop.enter(write)).query(
    "INSERT INTO orders (item) VALUES ('a cup'); INSERT INTO later DEFAULT VALUES",
  )
  expect(await (await shop.enter(read)).query('SELECT FROM orders, later')).toHaveLength(2)
}

describe.each([
  ['PostgreSQL 15', 'debian'],
  ['PostgreSQL 18', 'conda-forge'],
] as const)('an existing database on %s', (_, source) => {
  let server: PostgresqlServer
  beforeAll(async () => {
    server = await startPostgresql(source, { imitatesRds: true })
  })
  afterAll(() => server?.stop())
  const kit = createKit('postgresql', () => server)
  const asMaster = (sql: string, database = 'postgres') => server.psql(server.master as Login, database, sql)

  const membershipsOfMaster = () =>
    kit.asAdmin(
      `SELECT to_jsonb(m) - 'oid' AS grant FROM pg_auth_members m WHERE member = 'master'::regrole ORDER BY 1`,
    )
  const hasOwnRole = async ({ name }: Shop) =>
    (await kit.asAdmin(`SELECT FROM pg_roles WHERE rolname = '${name}_owner'`)).length > 0
  const messagesOf = async (shop: Shop, operator = shop.operator) => [
    ...new Set((await shop.settle(operator)).flatMap(({ message }) => message ?? [])),
  ]

  /** The master user has created the owner, and has left that role again. */
  async function createExisting(attributes: string, isClosed: boolean) {
    const shop = await createShop(kit)
    const app = `${shop.name}_app`
    await asMaster(
      `CREATE ROLE ${app} ${attributes}; GRANT ${app} TO master; CREATE DATABASE ${shop.name} OWNER ${app};`,
    )
    const closing = isClosed ? `REVOKE ALL ON DATABASE ${shop.name} FROM PUBLIC;` : ''
    await asMaster(`SET ROLE ${app}; ${ORDERS} ${closing} RESET ROLE; REVOKE ${app} FROM master;`, shop.name)
    return { shop, app, users: await addLevels(shop) }
  }

  test.each([
    ['closed', true],
    ['open', false],
  ])('needs one message if its owner can log in, and it is %s to PUBLIC', async (_, isClosed) => {
    const { shop, app, users } = await createExisting('LOGIN', isClosed)
    const before = await membershipsOfMaster()
    const [message = '', ...others] = await messagesOf(shop)
    expect(others).toEqual([])
    expect(message).toMatch(new RegExp(`owners: \\["${app}"\\]$`))
    expect(message.includes('GRANT CONNECT')).toBe(isClosed)
    expect(message.includes('WITH ADMIN TRUE, INHERIT FALSE, SET TRUE')).toBe((await versionOf(kit)) >= 16)

    expect(await asMaster(scriptsIn(message).join(' '))).toBe('')
    const results = await shop.apply(shop.open({ owners: [app] }))
    expect(results.flatMap(({ warnings = [] }) => warnings)).toEqual([
      expect.stringContaining(`"${app}" can log in`),
    ])
    expect(await actsAs(shop, users.owner)).toBe(app)
    await expectWorking(shop, users)
    expect([await hasOwnRole(shop), await membershipsOfMaster()]).toEqual([false, before])
  })

  test.each([
    ['cannot log in', 'NOLOGIN', true],
    ['is already listed', 'LOGIN', true],
    ['is already listed, and the database is open', 'LOGIN', false],
  ])('needs at most one script if its owner %s', async (_, attributes, isClosed) => {
    const { shop, app, users } = await createExisting(attributes, isClosed)
    const open = () => shop.open({ owners: attributes === 'LOGIN' ? [app] : [] })
    const messages = await messagesOf(shop, open())
    const [script = '', ...others] = new Set(messages.flatMap(scriptsIn))
    expect([others, messages.join().includes('owners:')]).toEqual([[], false])
    expect(await asMaster(script)).toBe('')
    await shop.apply(open())
    await expectWorking(shop, users)
  })

  test('accepts DATABASE_owner in place of the suggested owner if server.owners lists it', async () => {
    const { shop, users } = await createExisting('LOGIN', false)
    await asMaster((await messagesOf(shop)).flatMap(scriptsIn).join(' '))
    await shop.apply(shop.open({ owners: [`${shop.name}_owner`] }))
    expect(await actsAs(shop, users.owner)).toBe(`${shop.name}_owner`)
  })

  test("ends the advice with handover.sql if the tables are the master user's, and that is enough", async () => {
    const shop = await createShop(kit)
    await asMaster(`CREATE DATABASE ${shop.name};`)
    await asMaster(ORDERS, shop.name)
    const users = await addLevels(shop)
    const results = await shop.settle()
    expect(results[0]?.message).toMatch(/handover\.sql that it writes\.$/)
    expect(JSON.stringify(results)).not.toContain('owners: [')

    const [waiting] = await shop.settle(shop.open({ owners: [`${shop.name}_owner`] }))
    expect(waiting?.message).toContain('does not exist')

    const names = { oldOwner: 'master', operatorUser: 'mintonce', otherOwners: [] }
    await asMaster(writeHandover({ databases: [shop.name], ...names }), shop.name)
    await shop.apply(shop.open({ owners: [`${shop.name}_owner`] }))
    await expectWorking(shop, users)
  })
})

test.each(['master user', 'superuser'])(
  'admin-user.sql transfers what the operator has created as a %s',
  async (kind) => {
    const server = await startPostgresql('conda-forge', { imitate: imitateRdsForPostgresql })
    onTestFinished(server.stop)
    const kit = createKit('postgresql', () => server)
    const previous = kind === 'superuser' ? await superuserOf(kit) : (server.master as Login)
    const shop = await createShop(kit, { ...previous, database: 'app', createDatabase: true })
    const users = await addLevels(shop)
    await shop.apply()
    await (await shop.enter(users.owner)).query(ORDERS)

    const neighbor = await createShop(kit, { ...previous, createDatabase: true }, 'db/reports')
    const ofNeighbor = await addLevels(neighbor)
    await neighbor.apply()
    await (await neighbor.enter(ofNeighbor.owner)).query(ORDERS)

    const script = await readFile(join(ROOT, 'examples/account-sets/admin-user.sql'), 'utf8')
    await expect(server.psql(previous, 'postgres', script.replace('db/orders', 'db/order'))).rejects.toThrow(
      'No user on this server belongs to the AccountSet',
    )
    expect(await server.psql(previous, 'postgres', script)).not.toContain('WARNING')
    const password = newPassword()
    await server.psql(previous, 'postgres', `ALTER ROLE mintonce PASSWORD '${password}';`)
    const operator = shop.open({ username: 'mintonce', password })
    expect((await shop.apply(operator)).flatMap(({ warnings = [] }) => warnings)).toEqual([])
    await expectWorking(shop, users)
    expect(
      await kit.asAdmin("SELECT FROM pg_auth_members WHERE roleid = 'mintonce'::regrole AND inherit_option"),
    ).toEqual([])

    users.write.spec = { access: 'read' }
    users.owner.revoke()
    await shop.apply(operator)
    await expect((await shop.enter(users.write)).query('DELETE FROM orders')).rejects.toThrow(
      'permission denied',
    )
    await expect(shop.enter(users.owner)).rejects.toThrow()

    // The other AccountSet keeps the previous admin user, until the script runs for it too.
    const mayAlter = `SELECT FROM pg_roles WHERE rolname = '${ofNeighbor.write.username}' AND pg_has_role('mintonce', oid, 'MEMBER WITH ADMIN OPTION')`
    expect(await kit.asAdmin(mayAlter)).toEqual([])
    ofNeighbor.write.spec = { access: 'read' }
    await neighbor.apply()
    const forNeighbor = script
      .replace('db/orders', 'db/reports')
      .replaceAll(/(?<=^\\set \w+ )app/gm, neighbor.name)
    expect(await server.psql(previous, 'postgres', forNeighbor)).not.toContain('WARNING')
    ofNeighbor.read.spec = { access: 'write' }
    await neighbor.apply(neighbor.open({ username: 'mintonce', password }))
    await (await neighbor.enter(ofNeighbor.read)).query('DELETE FROM orders')
  },
)
