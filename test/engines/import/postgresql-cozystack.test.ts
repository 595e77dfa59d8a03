/** A user of Cozystack's Postgres chart owns the tables. Cozystack 1.7 drops such a user when it leaves the values. */
import { expect, test } from 'vitest'
import { createScenario, ORDERS, USE_ORDERS } from './postgresql-scenario.ts'
import { SERVERS, setUp, web } from './postgresql-setting.ts'

const setting = setUp(SERVERS[0])

function chartObjects(values: object): readonly object[] {
  const metadata = (labels: object) => ({ namespace: 'db', name: 'postgres-shop', labels })
  const application = {
    'apps.cozystack.io/application.kind': 'Postgres',
    'apps.cozystack.io/application.name': 'shop',
  }
  const service = { selector: { app: 'shop-db' }, ports: [{ port: 5432 }] }
  return [
    { kind: 'Service', metadata: metadata({ 'cnpg.io/cluster': 'postgres-shop' }), spec: service },
    { kind: 'Cluster', metadata: metadata({ 'helm.toolkit.fluxcd.io/name': 'postgres-shop' }), spec: {} },
    { kind: 'HelmRelease', metadata: metadata(application), spec: { values } },
  ]
}

const createApplication = (database: string, admin: readonly string[]) =>
  createScenario(setting, {
    database,
    sql: `${ORDERS}; CREATE ROLE :db_admin ROLE :app; ALTER DATABASE :db OWNER TO :db_admin`,
    flags: ['--host=postgres-shop'],
    workloads: (user) => [
      ...web(user, database),
      ...chartObjects({ users: { [user.username]: {} }, databases: { [database]: { roles: { admin } } } }),
    ],
  })

test("after the printed SQL, the application survives the removal of the chart's user", async () => {
  const { start, run } = await createApplication('orders', ['orders_app'])
  const { text } = await start()
  expect(text).toContain('This plan depends on the role orders_app.')
  await run(/REASSIGN OWNED[^;]*;[^;]*;/.exec(text)?.[0] ?? '')

  const migration = await start()
  expect(migration.text).not.toContain('This plan depends')
  await migration.expectUnharmed(USE_ORDERS)
  const before = await migration.runQueries(USE_ORDERS)
  await run('DROP OWNED BY :app; DROP ROLE :app')
  await migration.rotateAll()
  expect(await migration.runQueries(USE_ORDERS)).toEqual(before)
})

test('a user that the chart does not list as an admin gets the warning without the SQL', async () => {
  const { text } = await (await createApplication('carts', [])).start()
  expect(text).toContain('This plan depends on the role carts_app.')
  expect(text).not.toContain('REASSIGN')
})
