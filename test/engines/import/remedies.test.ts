/** On a real PostgreSQL: the advice that `import` gives works, and so do the connection strings that it rewrites. */
import { expect, test } from 'vitest'
import { parseManifests } from '../../../src/k8s/node-yaml.ts'
import { installPostgresql } from '../../support/databases/postgresql.ts'
import { newPassword, runOnce } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { deployment, secret, toEnv } from '../../support/in-memory/import-world.ts'
import type { Anything } from '../../support/kube.ts'
import { codeOf } from '../../support/pages/code.ts'
import { succeed } from '../../support/processes/command.ts'
import { HOST } from './kit.ts'
import { startContainer } from './kubelet.ts'
import { startMigration } from './migration.ts'
import { SERVERS, setUp, web } from './postgresql-setting.ts'

const { state, kit, enter } = setUp(SERVERS[0])

async function createShop(database: string, password = newPassword()) {
  const user = { username: `${database}_app`, password }
  await kit.asAdmin(`CREATE USER ${user.username} PASSWORD $$${password}$$`)
  await kit.asAdmin(`CREATE DATABASE ${database} OWNER ${user.username}`)
  await runOnce(await enter(database, user), 'CREATE TABLE orders (id int)')
  const migrate = (objects: readonly object[], flags: readonly string[] = []) =>
    startMigration({ kit, admin: state.admin, database, objects, flags, passwords: [password] })
  return { user, migrate }
}

/** Runs a PostgreSQL client against the test's server, whichever host its arguments name. */
async function runClient([name = '', ...args]: readonly string[], variables: object = {}) {
  const [command, words] = (await installPostgresql(SERVERS[0].source)).commandOf(name, args)
  const address = { PGHOSTADDR: '127.0.0.1', PGPORT: String(state.server.endpoint.port) }
  return succeed(command, words, { env: { ...variables, ...address } })
}

const waitForNoSession = (username: string) =>
  eventually(
    'the sessions are closed',
    async () =>
      (await kit.asAdmin(`SELECT FROM pg_stat_activity WHERE usename = '${username}'`)).length === 0,
  )

test.each(['new', 'keep'])(
  'psql accepts a quoted connection string at every step of --strategy %s',
  async (choice) => {
    const database = `quoted_${choice}`
    const { user, migrate } = await createShop(database, String.raw`p w';x=\y`)
    const DSN = String.raw`host=${HOST} dbname = '${database}' user=${user.username} password='p w\';x=\\y' keepalives=1 options='-c work_mem=7MB'`
    const migration = await migrate(deployment('shop/web', { env: toEnv({ DSN }) }), [
      `--strategy=${choice}`,
      `--app-name=store-${choice}`,
    ])
    for (const steps of [[], migration.steps.slice(0, -1), migration.steps.slice(-1)]) {
      expect(await migration.follow(steps)).toBeUndefined()
      const { variables } = startContainer(migration.cluster, 'shop/deployment/web')
      expect(await runClient(['psql', '-Xc', 'SHOW work_mem', variables.DSN ?? ''])).toContain('7MB')
      await waitForNoSession(user.username)
    }
    expect(migration.cluster.find('Login', 'shop', `store-${choice}-login`)).toBeDefined()
    await expect(enter(database, user)).rejects.toThrow()
  },
)

test.each([
  ['the database', 'main', false],
  ['the database and the user', 'both_args', true],
])(
  'a pg_dump job with %s in its arguments rotates with zero downtime after one edit',
  async (_, database, hasUserFlag) => {
    const { user, migrate } = await createShop(database)
    // Without a database of this name, the job could not be relying on the default.
    await kit.asAdmin(`CREATE DATABASE ${user.username}`)
    function migrateWith(flags: readonly string[], variables: Record<string, string>) {
      const env = toEnv({ PGPASSWORD: user.password, ...variables })
      const containers = [{ name: 'dump', command: ['pg_dump', '-h', HOST, ...flags, database], env }]
      const spec = { jobTemplate: { spec: { template: { spec: { containers } } } } }
      return migrate([
        ...web(user, database, 'web'),
        { kind: 'CronJob', metadata: { namespace: 'shop', name: 'backup' }, spec },
      ])
    }
    const before = await (hasUserFlag
      ? migrateWith(['-U', user.username], {})
      : migrateWith([], { PGUSER: user.username }))
    expect(before.strategies).toEqual(['keep'])
    expect(before.text).not.toContain('names no database')
    const edit = /In shop\/cronjob\/backup, (.*?)\. /.exec(before.text)?.[1]
    expect(edit?.match(/PG\S+/g)).toEqual([
      ...(hasUserFlag ? [`PGUSER=${user.username},`] : []),
      'PGDATABASE',
    ])

    const after = await migrateWith([], { PGUSER: user.username, PGDATABASE: database })
    expect(after.strategies).toEqual(['alternate'])
    expect(await after.follow()).toBeUndefined()
    await after.rotateAll()
    const { commandLine, variables } = startContainer(after.cluster, 'shop/cronjob/backup')
    expect(await runClient(commandLine, variables)).toContain('CREATE TABLE public.orders')
  },
)

/** The server's StatefulSet and pod, with an exporter that is configured as in Bitnami's chart. */
function serverWithExporter(username: string, passwordVariable: object, isMounted: boolean) {
  const env = [
    ...toEnv({ DATA_SOURCE_URI: '127.0.0.1:5432/shop?sslmode=disable', DATA_SOURCE_USER: username }),
    passwordVariable,
  ]
  const volumeMounts = isMounted ? [{ name: 'passwords', mountPath: '/secrets/' }] : []
  const spec = {
    containers: [
      { name: 'postgresql', image: 'bitnami/postgresql:17' },
      { name: 'metrics', env, volumeMounts },
    ],
    volumes: [{ name: 'passwords', secret: { secretName: 'pg' } }],
  }
  const template = { metadata: { labels: { app: 'shop-db' } }, spec }
  const ownerReferences = [{ kind: 'StatefulSet', name: 'pg', controller: true }]
  const status = { phase: 'Running', podIP: '10.244.0.2' }
  return [
    { kind: 'StatefulSet', metadata: { namespace: 'db', name: 'pg' }, spec: { template } },
    { kind: 'Pod', metadata: { namespace: 'db', name: 'pg-0', ownerReferences }, spec, status },
  ]
}

test.each([
  ['file', { name: 'DATA_SOURCE_PASS_FILE', value: '/secrets/password' }],
  ['variable', { name: 'DATA_SOURCE_PASS', valueFrom: { secretKeyRef: { name: 'pg', key: 'password' } } }],
])(
  'an exporter with the password in a %s is one finding, which the guide resolves',
  async (place, variable) => {
    const database = `metrics_${place}`
    const { user, migrate } = await createShop(database)
    const oldSession = await enter(database, user)
    const { cluster, follow, command } = await migrate([
      secret('db', 'pg', { password: user.password }),
      ...serverWithExporter(user.username, variable, place === 'file'),
      ...web(user, database, place),
    ])
    const { output = '' } = (await follow()) ?? {}
    expect(output.match(/\[[-\w]+:\S+\]/g)).toEqual(['[old-password:db/statefulset/pg]'])
    expect(output).toContain('.md#a-metrics-sidecar')
    expect(output).not.toContain('has no session')

    await kit.forThisTest(
      codeOf('#existing-exporter-user').replace('shop', database),
      'DROP OWNED BY exporter; DROP USER exporter',
    )
    const password = newPassword()
    await kit.asAdmin(`ALTER USER exporter PASSWORD '${password}'`)
    cluster.put(secret('db', 'exporter', { password }))
    const [values]: readonly Anything[] = parseManifests(codeOf('#existing-exporter-values'), () => undefined)
    const server = cluster.find('StatefulSet', 'db', 'pg')
    server.spec.template.spec.containers[1].env.push(...values.metrics.extraEnvVars)
    cluster.rollOut(server)
    // This session can no longer be the exporter's.
    expect((await command('finish')).text).toContain(`[sessions:${user.username}]`)
    oldSession.close()
    await waitForNoSession(user.username)
    expect(await command('finish')).toMatchObject({ code: 0 })
    await expect(enter(database, user)).rejects.toThrow()

    const { DATA_SOURCE_NAME = '' } = startContainer(cluster, 'db/statefulset/pg', 'metrics').variables
    const uri = DATA_SOURCE_NAME.replace('5432/shop', `${state.server.endpoint.port}/${database}`)
    await runClient(['psql', '-Xc', 'SELECT pg_ls_waldir()', uri])
    await expect(runClient(['psql', '-Xc', 'TABLE orders', uri])).rejects.toThrow('permission denied')
  },
)

test('afterwards, the URL comes from the Login, and pg_stat_activity hides the queries of the application', async () => {
  const { user, migrate } = await createShop('differences')
  const { cluster, follow, rotateAll } = await migrate(web(user, 'differences'))
  expect(await follow()).toBeUndefined()
  cluster.find('Login', 'shop', 'differences-login').spec.secret.data.DATABASE_URL +=
    '?application_name=edited'
  await rotateAll()
  const { DATABASE_URL = '' } = startContainer(cluster, 'shop/deployment/differences').variables
  const ownRow = 'SELECT application_name, state, query FROM pg_stat_activity WHERE pid = pg_backend_pid()'
  const run = (sql: string) => runClient(['psql', '-XAtc', sql, DATABASE_URL])
  expect(await run(ownRow)).toContain('edited||<insufficient privilege>')
  expect(await run(`SET ROLE NONE; ${ownRow}`)).toContain('edited|active|SET ROLE NONE')
})
