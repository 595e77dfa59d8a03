/** On a real PostgreSQL: which workloads an import moves, and when its last step stops. */
import { describe, expect, test } from 'vitest'
import { admits } from '../../support/databases/logins.ts'
import { type Login, newPassword, runOnce } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { deployment, secret, toEnv } from '../../support/in-memory/import-world.ts'
import type { Anything } from '../../support/kube.ts'
import { HOST } from './kit.ts'
import { startContainer } from './kubelet.ts'
import { type Migration, startMigration } from './migration.ts'
import { SERVERS, setUp } from './postgresql-setting.ts'

const { state, kit, enter, addHbaRules } = setUp(SERVERS[0])

let shops = 0

/** A database with one table, and the ordinary user that owns it. Its workloads have names of their own too. */
async function createShop(database = `shop${++shops}`, password = newPassword()) {
  const user = { username: `${database}_app`, password }
  await kit.asAdmin(`CREATE USER ${user.username} PASSWORD $$${password}$$`)
  await kit.asAdmin(`CREATE DATABASE ${database} OWNER ${user.username}`)
  await runOnce(await enter(database, user), 'CREATE TABLE orders (id int); INSERT INTO orders VALUES (1)')
  const urlOf = ({ username, password }: Login = user, host = HOST) =>
    `postgres://${username}:${encodeURIComponent(password)}@${host}/${database}`
  const variables = { PGHOST: HOST, PGDATABASE: database, PGUSER: user.username, PGPASSWORD: password }
  return {
    ...{ database, user, urlOf, variables },
    title: `shop/deployment/${database}`,
    web: (container: object = { env: toEnv(variables) }, pod?: object) =>
      deployment(`shop/${database}`, container, pod),
    migrate: (objects: readonly object[], flags: readonly string[] = []) =>
      startMigration({
        kit,
        admin: state.admin,
        database,
        objects,
        flags,
        passwords: [password, encodeURIComponent(password)],
      }),
    hasOldPassword: () => admits(state.server, user.username, password, { database }),
    /** Reads the table as a client with these credentials would. */
    async expectToWork({ username = '', password = '' }: Partial<Login>) {
      const client = await enter(database, { username, password })
      expect(await client.query('TABLE orders')).toEqual([{ id: 1 }])
      client.close()
    },
  }
}

type Shop = Awaited<ReturnType<typeof createShop>>

const fromUrl = (url = ''): Login => ({
  username: decodeURIComponent(new URL(url).username),
  password: decodeURIComponent(new URL(url).password),
})
const fromVariables = ({ PGUSER = '', PGPASSWORD = '' }: Record<string, string>): Login => ({
  username: PGUSER,
  password: PGPASSWORD,
})
const variablesOf = ({ cluster }: Migration, title: string, container?: string) =>
  startContainer(cluster, title, container).variables

const cronJob = (name: string, container: object) => ({
  kind: 'CronJob',
  metadata: { namespace: 'shop', name },
  spec: {
    suspend: true,
    jobTemplate: { spec: { template: { spec: { containers: [{ name: 'main', ...container }] } } } },
  },
})

async function expectFinished(shop: Shop, migration: Migration): Promise<void> {
  expect(await migration.follow()).toBeUndefined()
  expect(await shop.hasOldPassword()).toBe(false)
}

/** The last step must stop with this cause, and leave the old password alone. */
async function expectStopped(shop: Shop, migration: Migration, cause: string): Promise<void> {
  const stop = await migration.follow()
  expect(stop?.step).toMatch(/^Revoke the old password/)
  expect(stop?.output).toContain(cause)
  expect(migration.cluster.writes.filter((write) => !write.includes('/secrets'))).toEqual([])
  expect(await shop.hasOldPassword()).toBe(true)
}

describe('the plan', () => {
  test('works for a Deployment with the name of its user', async () => {
    const shop = await createShop()
    await kit.asAdmin(`ALTER ROLE ${shop.user.username} RENAME TO blog`)
    shop.user.username = 'blog'
    const migration = await shop.migrate(deployment('shop/blog', { env: toEnv({ URL: shop.urlOf() }) }))
    await expectFinished(shop, migration)
    await shop.expectToWork(fromUrl(variablesOf(migration, 'shop/deployment/blog').URL))
  })

  test('of two imports for one workload has two Logins, even if neither is applied yet', async () => {
    const [orders, stock] = [await createShop(), await createShop()]
    const objects = deployment('shop/both', {
      env: toEnv({ ORDERS_URL: orders.urlOf(), STOCK_URL: stock.urlOf() }),
    })
    const [first, second] = [await orders.migrate(objects), await stock.migrate(objects)]
    const namesOf = async ({ read }: Migration) =>
      (await read('logins.yaml')).map(({ metadata }) => metadata.name)
    expect([await namesOf(first), await namesOf(second)]).toEqual([
      [`both-${orders.database}-login`],
      [`both-${stock.database}-login`],
    ])

    await expectFinished(orders, first)
    const moved = first.cluster.objects.filter(
      ({ kind, metadata }) => metadata.namespace === 'shop' && kind !== 'Login',
    )
    for (const object of moved) second.cluster.put(object)
    await expectFinished(stock, second)
    const variables = variablesOf(second, 'shop/deployment/both')
    await orders.expectToWork(fromUrl(variables.ORDERS_URL))
    await stock.expectToWork(fromUrl(variables.STOCK_URL))
  })
})

test('a database that pg_hba.conf closes to the admin user does not stop verify', async () => {
  const [shop, closed] = [await createShop(), await createShop()]
  await addHbaRules(`host ${closed.database} all all reject`)
  await expectFinished(shop, await shop.migrate(shop.web()))
})

describe('an unrelated workload', () => {
  test('with the right user and a wrong password gets no credentials', async () => {
    const shop = await createShop()
    const migration = await shop.migrate([
      ...shop.web(),
      ...deployment('other/web', { env: toEnv({ ...shop.variables, PGPASSWORD: 'a-guess' }) }),
    ])
    expect(migration.text).toContain(
      `other/deployment/web may use ${shop.user.username}, but its password is wrong.`,
    )
    await expectFinished(shop, migration)
    expect(
      migration.cluster.objects
        .filter(({ metadata }) => metadata.namespace === 'other')
        .map(({ kind }) => kind),
    ).toEqual(['Deployment', 'Pod'])
  })

  test('is not moved because a path has the name of the database, or because it shares the admin user', async () => {
    const [shop, other] = [await createShop('app'), await createShop()]
    const asAdmin = { ...other.variables, PGUSER: state.admin.username, PGPASSWORD: state.admin.password }
    const migration = await shop.migrate([
      ...shop.web(),
      ...other.web({ env: toEnv({ ...other.variables, HOME: '/app', NAME: 'app' }) }),
      ...deployment('shop/wiki', { env: toEnv({ ...asAdmin, HOME: '/app' }) }),
    ])
    expect(Object.keys(migration.files).filter((file) => file.startsWith('patches/'))).toEqual([
      'patches/shop.deployment.app.yaml',
    ])
    await expectFinished(shop, migration)
    await other.expectToWork(fromVariables(variablesOf(migration, other.title)))
  })
})

describe('every copy of the password moves', () => {
  test('in an init container, in the variables of Flyway, and in the URL of a replica', async () => {
    const shop = await createShop(undefined, `p@ss/w:rd ${newPassword()}`)
    const { username, password } = shop.user
    const env = toEnv({
      SPRING_DATASOURCE_URL: `jdbc:postgresql://${HOST}/${shop.database}`,
      ...{ SPRING_DATASOURCE_USERNAME: username, SPRING_DATASOURCE_PASSWORD: password },
      ...{ SPRING_FLYWAY_USER: username, SPRING_FLYWAY_PASSWORD: password },
      REPLICA_URL: shop.urlOf(shop.user, 'shop-db-read.db'),
    })
    const migration = await shop.migrate(
      [...shop.web({ env }, { initContainers: [{ name: 'wait', env: toEnv(shop.variables) }] })],
      ['--replicas=shop-db-read'],
    )
    expect(migration.strategies).toEqual(['alternate'])
    await expectFinished(shop, migration)
    const variables = variablesOf(migration, shop.title)
    await shop.expectToWork({
      username: variables.SPRING_DATASOURCE_USERNAME,
      password: variables.SPRING_DATASOURCE_PASSWORD,
    } as Login)
    await shop.expectToWork({
      username: variables.SPRING_FLYWAY_USER,
      password: variables.SPRING_FLYWAY_PASSWORD,
    } as Login)
    await shop.expectToWork(fromUrl(variables.REPLICA_URL))
    await shop.expectToWork(fromVariables(variablesOf(migration, shop.title, 'wait')))
  })

  test('in a CronJob that runs pg_dump -U, which keeps the user', async () => {
    const shop = await createShop(undefined, `p@ss/w:rd${newPassword()}`)
    const { username, password } = shop.user
    const fromSecret = (name: string, key: string) => ({
      name,
      valueFrom: { secretKeyRef: { name: 'db', key } },
    })
    const migration = await shop.migrate([
      secret('shop', 'db', {
        password,
        dsn: `host=${HOST} dbname=${shop.database} user=${username} password=${password}`,
      }),
      ...shop.web({ env: [fromSecret('DSN', 'dsn')] }),
      cronJob('backup', {
        command: ['pg_dump', '-h', HOST, '-U', username, shop.database],
        env: [fromSecret('PGPASSWORD', 'password')],
      }),
    ])
    expect(migration.strategies).toEqual(['keep'])
    expect(await migration.follow(migration.steps.slice(0, -1))).toBeUndefined()
    // Only a URI may have the old password percent-encoded.
    expect(variablesOf(migration, shop.title).DSN).toContain(`password=${password}`)

    expect((await migration.command('finish')).code).toBe(0)
    expect(await shop.hasOldPassword()).toBe(false)
    await shop.expectToWork({
      username,
      password: variablesOf(migration, 'shop/cronjob/backup').PGPASSWORD,
    } as Login)
  })

  test('for a workload with two users, one of which it shares with another workload', async () => {
    const shop = await createShop()
    const reader = { username: `${shop.database}_reader`, password: newPassword() }
    await kit.asAdmin(`CREATE USER ${reader.username} PASSWORD '${reader.password}'`)
    await runOnce(await enter(shop.database, shop.user), `GRANT SELECT ON orders TO ${reader.username}`)
    const migration = await shop.migrate([
      ...shop.web({ env: toEnv({ URL: shop.urlOf(), READ_URL: shop.urlOf(reader) }) }),
      ...deployment(`reports/${shop.database}`, { env: toEnv({ URL: shop.urlOf(reader) }) }),
    ])
    await expectFinished(shop, migration)
    const { URL: url, READ_URL } = variablesOf(migration, shop.title)
    const reports = fromUrl(variablesOf(migration, `reports/deployment/${shop.database}`).URL)
    for (const credentials of [fromUrl(url), fromUrl(READ_URL), reports]) await shop.expectToWork(credentials)
    await expect(runOnce(await enter(shop.database, reports), 'DELETE FROM orders')).rejects.toThrow(
      'permission denied',
    )
    expect(await admits(state.server, reader.username, reader.password, { database: shop.database })).toBe(
      false,
    )
  })
})

describe('the last step stops', () => {
  test.each([
    [
      'a variable is listed twice',
      ({ urlOf }: Shop) => ['URL', 'URL'].map((name) => ({ name, value: urlOf() })),
      'lists the variable URL twice',
    ],
    [
      'a variable has two URIs',
      ({ urlOf }: Shop) => toEnv({ URL: `${urlOf()},${urlOf()}` }),
      'among other text',
    ],
    [
      'the options hold a secret',
      ({ urlOf }: Shop) => toEnv({ URL: `${urlOf()}?options=-c%20app.key%3Dthe-key` }),
      'sets options, which could hold a secret',
    ],
  ])('if %s, and the manual step is skipped', async (_, envOf, reason) => {
    const shop = await createShop()
    const migration = await shop.migrate(shop.web({ env: envOf(shop) }))
    expect(migration.text).toContain(reason)
    expect(Object.values(migration.files).join()).not.toContain('the-key')
    await expectStopped(
      shop,
      migration,
      `${shop.title} has the old password of ${shop.user.username} in the variable URL`,
    )
    expect([
      (await migration.command('verify')).code,
      (await migration.command('verify', '--ready')).code,
    ]).toEqual([0, 1])
  })

  test('until the pods below a partition are replaced', async () => {
    const shop = await createShop()
    const [{ spec }, pod] = shop.web() as Anything[]
    const metadata = { namespace: 'shop', name: shop.database }
    pod.metadata.ownerReferences = [{ kind: 'StatefulSet', name: shop.database, controller: true }]
    const updateStrategy = { rollingUpdate: { partition: 1 } }
    const migration = await shop.migrate([
      { kind: 'StatefulSet', metadata, spec: { ...spec, updateStrategy } },
      pod,
    ])
    await expectStopped(shop, migration, 'Replace them manually, because its rolling update has a partition.')

    migration.cluster.rollOut(migration.cluster.find('StatefulSet', 'shop', shop.database))
    expect((await migration.command('finish')).code).toBe(0)
    expect(await shop.hasOldPassword()).toBe(false)
  })

  test.each([
    [
      "in libpq's quotes, next to another secret",
      (user: string) => String.raw`host=${HOST} user=${user} password='a\'b\\c d:e' sslpassword=other`,
    ],
    [
      'in a password file with other lines',
      (user: string) => String.raw`${'# shop\n'}${HOST}:5432:*:${user}:a'b\\c d\:e`,
    ],
  ])('for a short password that is escaped %s', async (_, textOf) => {
    const shop = await createShop(undefined, String.raw`a'b\c d:e`)
    const other = deployment('shop/other', { env: toEnv({ CONFIG: textOf(shop.user.username) }) })
    const migration = await shop.migrate([...shop.web(), ...other])
    await expectStopped(shop, migration, '[old-password:shop/deployment/other]')
  })

  test("for a user mapping in another of the server's databases", async () => {
    const [shop, reports] = [await createShop(), await createShop()]
    const { username, password } = shop.user
    await runOnce(
      await enter(reports.database),
      `CREATE EXTENSION postgres_fdw; CREATE SERVER shop FOREIGN DATA WRAPPER postgres_fdw OPTIONS (dbname '${shop.database}')`,
      `CREATE USER MAPPING FOR PUBLIC SERVER shop OPTIONS (user '${username}', password '${password}')`,
    )
    const migration = await shop.migrate(shop.web())
    await expectStopped(shop, migration, `for the foreign server shop in the database ${reports.database}`)
  })

  test('for a workload with a wrong password that a trust rule lets in', async () => {
    const shop = await createShop()
    await addHbaRules(`host all ${shop.user.username} 10.244.0.0/16 trust`)
    const stale = deployment('other/web', { env: toEnv({ ...shop.variables, PGPASSWORD: 'outdated' }) })
    const migration = await shop.migrate([...shop.web(), ...stale])
    await expectStopped(shop, migration, 'a trust rule may let it in anyway')
  })

  test('for a client that appears after the plan, until its finding is accepted', async () => {
    const shop = await createShop()
    const data = secret('shop', 'db', shop.variables)
    const migration = await shop.migrate([data, ...shop.web({ envFrom: [{ secretRef: { name: 'db' } }] })])
    migration.cluster.put(cronJob('late', { args: [`run --host ${HOST} --key ${shop.user.password}`] }))
    await expectStopped(shop, migration, '[old-password:shop/cronjob/late]')

    expect((await migration.command('finish', '--accept=old-password:shop/cronjob/late')).code).toBe(0)
    expect(await shop.hasOldPassword()).toBe(false)
    expect(await migration.command('verify')).toMatchObject({
      code: 1,
      text: expect.stringContaining('shop/cronjob/late has the revoked password'),
    })
  })

  test('while the old user has a session', async () => {
    const shop = await createShop()
    const session = await enter(shop.database, shop.user)
    const migration = await shop.migrate(shop.web())
    await expectStopped(shop, migration, `${shop.user.username} has 1 session from 127.0.0.1.`)

    session.close()
    const open = `SELECT FROM pg_stat_activity WHERE usename = '${shop.user.username}'`
    await eventually('the session has ended', async () => (await kit.asAdmin(open)).length === 0)
    expect((await migration.command('finish')).code).toBe(0)
  })
})
