/** Follows "Unmanaged users and imports" in docs/databases/pgbouncer.md while an application works through a real PgBouncer. */
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { confirmation } from '../support/control-plane/confirmation.ts'
import {
  asAdministrator,
  createLookupUser,
  type PgbouncerConfig,
  pgbouncerIniFor,
  startPgbouncer,
  userlistOf,
} from '../support/databases/pgbouncer.ts'
import { HOST, newPassword, runOnce } from '../support/databases/server.ts'
import { codeOf } from '../support/pages/code.ts'
import { stepsIn } from '../support/pages/import-steps.ts'
import { timeFor } from '../support/soak.ts'
import { deploy } from './import-application.ts'
import { enter } from './import-layout.ts'
import { POSTGRESQL, startPostgresqlHost } from './import-postgresql.ts'
import {
  attempt,
  type Cluster,
  createNamespace,
  editFile,
  follow,
  importLineOf,
  NO_LOGIN,
  run,
  type Shop,
  SOON,
  startCluster,
} from './import-shop.ts'

vi.setConfig({ testTimeout: timeFor(600_000) })

const INSERT = 'INSERT INTO orders DEFAULT VALUES'
const DISCONNECTED = /ECONNREFUSED|ECONNRESET|EPIPE|Connection terminated|not queryable/

let cluster: Cluster
beforeAll(async () => {
  cluster = await startCluster()
})
afterAll(() => cluster?.stop())

/** Starts PgBouncer, and creates the pod and the Secret through which `import` sees it. */
async function deployPgbouncer({ host, name }: Shop, initial: Required<PgbouncerConfig>) {
  const pgbouncer = await startPgbouncer(host.server, initial)
  onTestFinished(pgbouncer.stop)
  const { admin } = cluster.place
  const path = `/api/v1/namespaces/${name}`
  const metadata = { name: 'pgbouncer' }
  const toData = ({ users, ini = pgbouncerIniFor(host.server) }: PgbouncerConfig) => ({
    stringData: { 'pgbouncer.ini': ini, 'userlist.txt': userlistOf(users) },
  })
  await admin.create(`${path}/secrets`, { metadata, ...toData(initial) })
  const volumeMounts = [{ name: 'config', mountPath: '/etc/pgbouncer' }]
  const spec = {
    containers: [{ name: 'pgbouncer', image: 'pgbouncer', volumeMounts }],
    volumes: [{ name: 'config', secret: { secretName: 'pgbouncer' } }],
  }
  await admin.create(`${path}/pods`, { metadata, spec })
  const status = { phase: 'Running', podIP: HOST }
  await admin.change(`${path}/pods/pgbouncer/status`, (pod) => Object.assign(pod, { status }))

  async function update(action: 'reload' | 'restart', config: PgbouncerConfig): Promise<void> {
    await admin.change(`${path}/secrets/pgbouncer`, (secret) => Object.assign(secret, toData(config)))
    await pgbouncer[action](config)
  }
  return { ...pgbouncer, update }
}

/** An application on an imitation of RDS, behind a PgBouncer that has only an `auth_file`. */
async function startApplication(name: string) {
  const host = await startPostgresqlHost('conda-forge', true)
  const { server } = host
  onTestFinished(server.stop)
  const database = 'my_app'
  const shop = { cluster, host, family: POSTGRESQL, name, database }
  const old = { username: 'app', password: newPassword() }
  await asAdministrator(server, `ALTER ROLE app LOGIN PASSWORD '${old.password}'`)
  await runOnce(await enter(host, database, old), 'CREATE TABLE orders (id serial)')
  await createNamespace(shop)

  const ini = pgbouncerIniFor(server).replace(
    /^(mintonce_auth|auth_(user|dbname|query)|client_tls_\w+) = .*\n/gm,
    '',
  )
  const pgbouncer = await deployPgbouncer(shop, { users: [old], ini })
  const pooled = { ...server, endpoint: { ...server.endpoint, port: pgbouncer.port } }
  const failures: string[] = []
  const application = await deploy(
    { admin: cluster.place.admin, server: pooled, namespace: name, database },
    { name: 'web', login: old, statements: [INSERT, 'SELECT pg_sleep(0.3)'] },
    failures,
  )
  onTestFinished(application.stop)
  return { shop, old, pgbouncer, application, failures }
}

/** Steps 1 to 3 of the page, and the switch of the application. */
async function importUntilFinish(name: string, flags = '') {
  const { shop, old, pgbouncer, application, failures } = await startApplication(name)
  const { server, admin } = shop.host
  const lookupUser = await createLookupUser(server)
  await asAdministrator(server, codeOf('#pgbouncer-schema').replace('TO mintonce;', `TO ${admin.username};`))

  const poolerFlags = `--pooler-auth-user pgbouncer --client-host ${HOST}:${pgbouncer.port}`
  const steps = stepsIn(
    await run(shop, `mintonce ${importLineOf(shop)} --name ${name} ${poolerFlags} ${flags}`),
  )
  const move = steps.findIndex(({ title }) => title.startsWith('Move the applications'))
  await follow(shop, steps.slice(0, move))
  await pgbouncer.update('reload', { users: [lookupUser, old] })
  await follow(shop, steps.slice(move, move + 1))
  await application.settle()

  const finish = `mintonce import finish ${name} ${cluster.flags}`
  const finding = `old-password:${name}/pod/pgbouncer`
  const early = await attempt(shop, finish)
  expect(early).toMatchObject({ code: 1, stdout: expect.stringContaining(`[${finding}]`) })
  expect(early.stdout).toContain('docs/databases/pgbouncer.md')
  expect(failures).toEqual([])

  async function expectFinished(): Promise<void> {
    await expect(pgbouncer.connect(old.username, old.password)).rejects.toThrow(NO_LOGIN)
    await expect(server.connect(old.username, old.password)).rejects.toThrow(NO_LOGIN)
    expect(application.newestPod().variables.DATABASE_URL).toContain(`:${pgbouncer.port}/`)
    await runOnce(await application.newestPod().connect(), INSERT)
  }
  const removeOldUser = () => pgbouncer.update('restart', { users: [lookupUser] })
  return { shop, pgbouncer, application, failures, finish, finding, removeOldUser, expectFinished }
}

test('with new usernames, no login is rejected, and psql verifies the certificate of PgBouncer', async () => {
  const { shop, pgbouncer, failures, finish, removeOldUser, expectFinished } =
    await importUntilFinish('alternating')
  await removeOldUser()
  await run(shop, finish)
  await expectFinished()

  await editFile(shop, 'accountset.yaml', (text) =>
    text
      .replace(/^metadata: \{/m, `$& annotations: ${JSON.stringify(confirmation().annotations)},`)
      .replace(/(clientTLS:[\s{]*mode: )[\w-]+/, '$1verify-full')
      .replace('  accounts:\n', '$&    - { name: jane, access: read }\n'),
  )
  const where = `-n ${shop.name} ${cluster.flags}`
  await run(shop, `kubectl apply -k ${shop.name} ${cluster.flags}`)
  await run(shop, `kubectl wait accountset ${shop.name} --for=condition=Ready --timeout=2m ${where}`)
  const psql = `psql -XAt -c '\\getenv mode PGSSLMODE' -c "SELECT 'has orders' FROM orders LIMIT 1" -c '\\echo :mode'`
  expect(await run(shop, `kubectl mint ${shop.name}.jane ${where} -- ${psql}`)).toBe(
    'has orders\nverify-full\n',
  )
  expect(await pgbouncer.log()).toContain('user=jane tls=TLS')
  expect(failures.filter((failure) => !DISCONNECTED.test(failure))).toEqual([])
})

test('with a kept username, the new pod can log in after the restart of PgBouncer', async () => {
  const { shop, application, finish, finding, removeOldUser, expectFinished } = await importUntilFinish(
    'kept',
    '--strategy keep',
  )
  const oldPod = application.newestPod()
  async function restartForNewPod(): Promise<void> {
    await expect.poll(application.newestPod, SOON).not.toBe(oldPod)
    await expect(application.newestPod().connect()).rejects.toThrow(NO_LOGIN)
    await removeOldUser()
  }
  await Promise.all([run(shop, `${finish} --accept ${finding}`), restartForNewPod()])
  await expectFinished()
})
