/**
 * docs/operations/leaked-passwords.md, docs/operations/leaked-passwords.md and `mintonce rotate`, with a real API server,
 * the Login controller, the operator and real databases.
 */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { EXIT } from '../../cli/kubectl/exit-codes.ts'
import {
  type AccountSetPlace,
  setsIn,
  startAccountSetPlace,
} from '../support/control-plane/account-set-place.ts'
import { GROUP } from '../support/control-plane/aggregated.ts'
import { registerApiService } from '../support/control-plane/api-service.ts'
import { changeServer } from '../support/control-plane/confirmation.ts'
import { API_VERSION } from '../support/control-plane/logins-place.ts'
import { build } from '../support/control-plane/shipped.ts'
import { succeed } from '../support/control-plane/stand-ins.ts'
import { startMariadb, startMysql } from '../support/databases/mysql.ts'
import { installPostgresql, startPostgresql } from '../support/databases/postgresql.ts'
import { type DatabaseServer, type Login, newPassword } from '../support/databases/server.ts'
import { eventually } from '../support/eventually.ts'
import { type Anything, decode } from '../support/kube.ts'
import { startWire, type Wire } from '../support/network/wire.ts'
import { type BlockId, codeOf } from '../support/pages/code.ts'
import { type Followed, follow } from '../support/pages/follow.ts'
import { readText } from '../support/pages/page.ts'
import { command } from '../support/processes/command.ts'
import { buildPlugins, type Plugins } from '../support/processes/plugins.ts'
import { freePorts } from '../support/processes/ports.ts'
import { type Running, startProgram } from '../support/processes/program.ts'
import { adminLogin } from '../support/samples/admin-login.ts'
import { sized } from '../support/soak.ts'
import { type Holder, lockByHand, logsIn, runSql, SOON, startHolder } from './leak-holder.ts'

const POSTGRESQL = {
  engine: 'postgresql',
  start: () => startPostgresql('debian'),
  rights: { role: 'app' },
  web: {},
  list: '#leak-list-postgresql',
  newPassword: '#leak-new-password-postgresql',
  unlockOperator: 'ALTER ROLE mintonce LOGIN',
  unlock: ({ username, password }: Login) =>
    `ALTER ROLE "${username}" LOGIN PASSWORD '${password}' VALID UNTIL 'infinity'`,
  /** What a thief does with the operator's login. */
  intrude: "CREATE ROLE backdoor LOGIN CREATEROLE PASSWORD 'second'",
} as const
const MARIADB = {
  engine: 'mariadb',
  start: startMariadb,
  rights: { privileges: ['SELECT'] },
  web: { dualPassword: true },
  list: '#leak-list-mariadb',
  newPassword: '#leak-new-password-mariadb',
  unlockOperator: "ALTER USER mintonce@'%' ACCOUNT UNLOCK",
  unlock: ({ username, password }: Login) =>
    `ALTER USER '${username}'@'%' IDENTIFIED BY '${password}' ACCOUNT UNLOCK`,
  intrude: `CREATE USER backdoor IDENTIFIED BY 'second';
    ALTER USER mintonce IDENTIFIED VIA mysql_native_password USING PASSWORD('first') OR mysql_native_password USING PASSWORD('second')`,
} as const
const MYSQL = {
  ...MARIADB,
  engine: 'mysql',
  start: startMysql,
  list: '#leak-list-mysql',
  newPassword: '#leak-new-password-mysql',
  intrude: `CREATE USER backdoor IDENTIFIED BY 'second';
    ALTER USER mintonce IDENTIFIED BY 'second'; ALTER USER mintonce IDENTIFIED BY 'first' RETAIN CURRENT PASSWORD`,
} as const

let place: AccountSetPlace
let plugins: Plugins
let page: Followed
let adminPage: Followed
/** The helper and the operator reach kube-apiserver through it. */
let apiWire: Wire
const programs: { deliver?: Running; operator?: Running } = {}
/** Each server has its own namespaces, in place of the page's `db` and `shop`. */
let db: string
let shop: string
const NEW_ADMIN_PASSWORD = newPassword()

const kubectl = (line: string) => succeed(place.plane, line.split(' '))
const run = (program: string, line: string, kubeconfig = place.plane.kubeconfig) =>
  command(join(plugins.bin, program), [...line.split(' '), `--kubeconfig=${kubeconfig}`])

async function start(program: keyof typeof programs): Promise<void> {
  const token = await place.plane.tokenOf(
    'mintonce',
    program === 'deliver' ? 'mintonce-logins' : 'mintonce-operator',
  )
  const config = JSON.parse(await readFile(place.kubeconfig, 'utf8'))
  config.clusters[0].cluster.server = `https://127.0.0.1:${apiWire.port}`
  config.users[0].user.token = token
  const file = join(place.plane.folder, `${program}.kubeconfig`)
  await writeFile(file, JSON.stringify(config))
  const flags = [`--kubeconfig=${file}`, ...(program === 'operator' ? ['--resync=2s'] : [])]
  programs[program] = await startProgram([join(plugins.bin, 'mintonce'), program, ...flags], {
    ready: /"event":"started"/,
  })
}

beforeAll(async () => {
  ;[place, plugins] = await Promise.all([startAccountSetPlace(), buildPlugins()])
  await place.plane.apply(await build('deploy/logins', place.plane))
  await kubectl('wait --for=condition=Established crd --all')
  apiWire = await startWire(Number(new URL(place.plane.url).port))
  const adapt = (block: string) => {
    const moved = block.replaceAll('-n db', `-n ${db}`).replaceAll('-n shop', `-n ${shop}`)
    return `PATH=${plugins.bin}:$PATH\nNEW_PASSWORD=${NEW_ADMIN_PASSWORD}\n${moved}`
  }
  page = await follow('docs/operations/leaked-passwords.md', place.plane, adapt)
  adminPage = await follow('docs/operations/leaked-passwords.md', place.plane, adapt)
  await Promise.all([start('deliver'), start('operator')])
})
afterAll(async () => {
  await Promise.all(Object.values(programs).map((program) => program.stop()))
  apiWire?.stop()
  await Promise.all([page?.remove(), adminPage?.remove(), plugins?.remove(), place?.stop()])
})

const SERVERS = sized<readonly (typeof POSTGRESQL | typeof MARIADB | typeof MYSQL)[]>({
  usual: [POSTGRESQL, MARIADB],
  soak: [POSTGRESQL, MARIADB, MYSQL],
})

describe.each(SERVERS)('on $engine', (kind) => {
  const { engine } = kind
  /** For steps that are the same on every server. */
  const testOnce = (name: string, steps: () => Promise<void>) => kind === POSTGRESQL && test(name, steps)
  let server: DatabaseServer
  /** The operator reaches the database through it. */
  let databaseWire: Wire

  const setPath = () => `${setsIn(db)}/orders`
  const loginsPath = () => `/apis/${API_VERSION}/namespaces/${shop}/logins`
  const editLogin = (change: object) =>
    place.admin.change(`${loginsPath()}/orders`, ({ spec }) => Object.assign(spec, change))

  async function readReady(path: string): Promise<Anything> {
    const { metadata, status } = await place.admin.get(path)
    return status?.observedGeneration === metadata.generation && status.conditions?.[0]
  }
  const loginReaches = (reason: string) =>
    eventually(
      `the Login is ${reason}`,
      async () => (await readReady(`${loginsPath()}/orders`))?.reason === reason,
    )
  const setBecomesReady = (status: 'True' | 'False') =>
    eventually(
      `the AccountSet's Ready is ${status}`,
      async () => (await readReady(setPath()))?.status === status,
    )

  async function delivered(): Promise<Login> {
    const { data } = await place.admin.get(`/api/v1/namespaces/${shop}/secrets/orders`)
    return { username: decode(data.username), password: decode(data.password) }
  }
  const expectApplicationWorks = async () => expect(await logsIn(server, await delivered())).toBe(true)

  async function mint(line: string): Promise<Login> {
    const { code, stdout, stderr } = await run('kubectl-mint', `-n ${db} ${line} --wait=90s`)
    expect(code, stderr).toBe(0)
    const [, username = '', password = ''] = /username: (.*)\npassword: (.*)/.exec(stdout) ?? []
    return { username, password }
  }
  const holdPerson = async () => startHolder(server, await mint('orders.jane'))
  const holdMember = async () =>
    startHolder(server, await mint('orders.analysts --as=jane@example.org --as-group=system:masters'))
  const holdApplication = async () => startHolder(server, await delivered())

  beforeAll(async () => {
    ;[db, shop] = [`db-${engine}`, `shop-${engine}`]
    server = await kind.start()
    databaseWire = await startWire(server.endpoint.port)
    await place.createNamespace(db, { ...server.endpoint, port: databaseWire.port })
    const web = { name: 'web', ...kind.rights, ...kind.web, deliverTo: `${shop}/orders` }
    await place.createSet(db, 'orders', [web, { name: 'jane', ...kind.rights }], { engine })
    const teams = [{ name: 'analysts', ...kind.rights, maxTTL: '1h' }]
    await place.admin.change(setPath(), ({ spec }) => Object.assign(spec, { teams }))
    await place.admin.create('/api/v1/namespaces', { metadata: { name: shop } })
    await place.admin.create(loginsPath(), {
      apiVersion: API_VERSION,
      kind: 'Login',
      metadata: { name: 'orders' },
      spec: {
        credentials: { namespace: db, names: ['orders.web-a', 'orders.web-b'] },
        secret: { caFile: '/etc/database/ca.crt' },
      },
    })
    await loginReaches('Delivered')
  })
  afterAll(async () => {
    await kubectl(`-n ${shop} delete login orders`)
    await kubectl(`-n ${db} delete accountset orders`)
    await kubectl(`-n ${db} delete secrets --all`)
    databaseWire?.stop()
    await server?.stop()
  })

  test('recovers from a leaked application password between rotations', async () => {
    const holder = await holdApplication()
    const printed = await page.run('#leak-login')
    await holder.expectOut()
    await expectApplicationWorks()
    const shown = codeOf('#leak-login-output').replaceAll('db/', `${db}/`).replace('shop/', `${shop}/`)
    expect(printed.split('\n')).toEqual(expect.arrayContaining(shown.split('\n')))
    expect(printed).not.toContain((await delivered()).password)
  })

  testOnce(
    'the command needs only the rights that the page names, and says which one is missing',
    async () => {
      const kubeconfig = await place.plane.kubeconfigFor('on-call', [])
      const rotate = (flag: string) => run('mintonce', `rotate orders -n ${shop} ${flag}`, kubeconfig)
      async function allow(namespace: string, verb: string, group: string, resource: string): Promise<void> {
        const rbac = { apiVersion: 'rbac.authorization.k8s.io/v1', metadata: { namespace, name: verb } }
        await place.plane.apply([
          { ...rbac, kind: 'Role', rules: [{ apiGroups: [group], resources: [resource], verbs: [verb] }] },
          {
            ...rbac,
            kind: 'RoleBinding',
            roleRef: { kind: 'Role', name: verb },
            subjects: [{ kind: 'User', name: 'on-call' }],
          },
        ])
      }
      expect(await rotate('--wait')).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('You need permission to get logins'),
      })

      // The helper reads this number rounded.
      await kubectl(
        `-n ${shop} patch login orders --type=merge -p {"spec":{"rotation":{"request":9007199254740993}}}`,
      )
      await loginReaches('Delivered')
      for (const verb of ['get', 'patch']) await allow(shop, verb, `delivery.${GROUP}`, 'logins')
      await allow(db, 'get', GROUP, 'credentials')
      const first = await delivered()
      expect(await rotate('--wait')).toMatchObject({ code: 0, stderr: '' })
      expect(await logsIn(server, first)).toBe(false)

      const holder = await holdApplication()
      const refused = await rotate('--leaked')
      expect(refused.stderr).toMatch(/cannot create resource "credentials\/revoke".*may still work/s)
      expect([refused.code, await holder.isIn()]).toEqual([1, true])

      await allow(db, 'create', GROUP, 'credentials/revoke')
      await expect.poll(() => rotate('--leaked'), SOON).toMatchObject({ code: 0, stderr: '' })
      await holder.expectOut()
      await expectApplicationWorks()
    },
  )

  testOnce('the command in the warning of kubectl revoke restores the application', async () => {
    await loginReaches('Delivered')
    const old = await delivered()
    const revoke = (flag: string) => run('kubectl-revoke', `-n ${db} orders.${old.username} ${flag}`)
    const dryRun = await revoke('--dry-run=server')
    const [warning, recovery] = /^Warning: Login .* run: mintonce (.*)$/m.exec(dryRun.stderr) ?? []
    expect(recovery).toBe(`rotate orders -n ${shop}`)
    expect((await revoke('--wait=90s')).stderr).toContain(warning)
    await loginReaches('Revoked')

    expect((await run('mintonce', `${recovery}`)).code).toBe(0)
    await loginReaches('Delivered')
    await expectApplicationWorks()
    expect(await logsIn(server, old)).toBe(false)
  })

  test('recovers from a leak of both application passwords during a rotation', async () => {
    const old = await delivered()
    await editLogin({ restart: false, overlapSeconds: 3600 })
    expect((await run('mintonce', `rotate orders -n ${shop}`)).code).toBe(0)
    await loginReaches('Overlapping')
    const fresh = await delivered()
    const oldSession = await server.connect(old.username, old.password)
    const holder = await startHolder(server, fresh)

    await page.run('#leak-login')
    await holder.expectOut()
    await expect(oldSession.query('SELECT 1')).rejects.toThrow()
    expect(await logsIn(server, old)).toBe(false)
    await expectApplicationWorks()
  })

  testOnce("an application's password, revoked first and rotated later", async () => {
    const holder = await holdApplication()
    await page.run('#leak-login-by-hand')
    await holder.expectOut()
    await expectApplicationWorks()
  })

  testOnce("a person's password, and the history says who minted it", async () => {
    const holder = await holdPerson()
    const printed = await page.run('#leak-person')
    await holder.expectOut()
    const { username } = JSON.parse(await kubectl('auth whoami -o json')).status.userInfo
    expect(JSON.parse(printed.slice(printed.indexOf('[{')))).toMatchObject([
      { operation: 'Revoke' },
      { operation: 'Mint', by: username, at: expect.any(String) },
    ])
  })

  testOnce("a team member's password", async () => {
    const holder = await holdMember()
    await page.run('#leak-member')
    await holder.expectOut()
  })

  test.each(['--person=jane@example.org', '--everyone orders.analysts'])(
    '%s locks a revoked member who was unlocked manually',
    async (whose) => {
      const member = await mint('orders.analysts --as=jane@example.org --as-group=system:masters')
      const revoke = () => run('kubectl-revoke', `-n ${db} ${whose} --wait=90s`)
      expect((await revoke()).code).toBe(0)

      // The operator must not find the change at a resync before the command has listed the Credentials.
      await programs.operator?.stop()
      await server.asAdmin(kind.unlock(member))
      expect(await logsIn(server, member)).toBe(true)
      const unconfirmed = await run('kubectl-revoke', `-n ${db} ${whose} --wait=1ms`)
      await start('operator')
      expect(unconfirmed.code).toBe(8)
      expect((await revoke()).code).toBe(0)
      expect(await logsIn(server, member)).toBe(false)
    },
  )

  testOnce('a Login that only lists an account does not revoke it', async () => {
    const person = await mint('orders.jane')
    await place.admin.create(loginsPath(), {
      apiVersion: API_VERSION,
      kind: 'Login',
      metadata: { name: 'unrelated' },
      spec: { credentials: { namespace: db, names: ['orders.jane'] } },
    })
    const { code, stderr } = await run('mintonce', `rotate unrelated -n ${shop} --leaked --timeout=5s`)
    await kubectl(`-n ${shop} delete login unrelated`)
    expect(await logsIn(server, person)).toBe(true)
    expect([code, stderr]).toEqual([1, expect.stringContaining('orders.jane was not revoked')])
  })

  testOnce('while the helper is down', async () => {
    await programs.deliver?.stop()
    const holder = await holdApplication()
    const rotation = page.run('#leak-login')
    await expect.poll(holder.isIn, SOON).toBe(false)
    await start('deliver')
    await rotation
    await holder.expectOut()
    await expectApplicationWorks()
  })

  async function revokeWithoutOperator(begin: () => unknown, end: () => unknown): Promise<void> {
    const holder = await holdPerson()
    await begin()
    expect(await run('kubectl-revoke', `-n ${db} orders.jane --wait=0`)).toMatchObject({ code: 0 })
    expect(await holder.isIn()).toBe(true)
    await lockByHand(server, 'jane')
    await holder.expectOut()

    await end()
    await page.run('#leak-person')
    await holder.expectOut()
    expect(await logsIn(server, await mint('orders.jane'))).toBe(true)
    await holder.expectOut()
  }

  testOnce('while the operator is down', () =>
    revokeWithoutOperator(
      () => programs.operator?.stop(),
      () => start('operator'),
    ),
  )

  testOnce('while the operator cannot reach the database', () =>
    revokeWithoutOperator(databaseWire.cut, databaseWire.reconnect),
  )

  /** Holds a person's password, a member's, and both of the application's. */
  async function holdEverything(): Promise<readonly Holder[]> {
    const old = await holdApplication()
    await editLogin({ restart: false, overlapSeconds: 3600 })
    expect((await run('mintonce', `rotate orders -n ${shop}`)).code).toBe(0)
    await loginReaches('Overlapping')
    return [old, await holdApplication(), await holdPerson(), await holdMember()]
  }

  /** Runs each recipe in its own shell, with `set -e`. The operator must then need no further command. */
  async function storeWithoutOperator(...recipes: readonly BlockId[]): Promise<void> {
    const holders = await holdEverything()
    await programs.operator?.stop()
    const results = await Promise.all(recipes.map((id) => page.run(id).catch(String)))
    const areIn = await Promise.all(holders.map((holder) => holder.isIn()))
    await start('operator')
    expect(results).toEqual(recipes.map((id) => expect.stringContaining(`${id} ended with 8`)))
    expect(areIn).not.toContain(false)
    for (const holder of holders) await expect.poll(() => holder.expectOut(), SOON).toBeUndefined()

    // No recipe has gone on to request a new password.
    await loginReaches('Revoked')
    await page.run(...recipes, '#leak-login')
    await expectApplicationWorks()
  }

  testOnce('without the operator, the recipes for a Login and for people store every revocation', () =>
    storeWithoutOperator('#leak-login-by-hand', '#leak-person', '#leak-member'),
  )

  testOnce('without the operator, the recipe for admin credentials stores every revocation', () =>
    storeWithoutOperator('#leak-everything'),
  )

  testOnce("without the operator, CloudNativePG's recipe goes on to terminate the sessions", async () => {
    const password = newPassword()
    await server.asAdmin(`CREATE ROLE dba SUPERUSER LOGIN PASSWORD '${password}'`)
    onTestFinished(async () => void (await server.asAdmin('DROP ROLE dba')))
    const { host, port } = server.endpoint
    const psql = `${(await installPostgresql('debian')).bin}/psql -XqAt -v ON_ERROR_STOP=1 -h ${host} -p ${port}`
    // There is no pod to run psql in.
    const standIn = `kubectl() {
      if [ "$3" = exec ]; then PGPASSWORD=${password} ${psql} -U dba my_app; else command kubectl "$@"; fi
    }`
    const recipe = await follow('docs/databases/using-cloudnativepg.md', place.plane, (block) => {
      const moved = block.replace(/^namespace=.*/, `namespace=${db} cluster=orders account=jane owner=app`)
      return `PATH=${plugins.bin}:$PATH\n${standIn}\n${moved}`
    })
    onTestFinished(recipe.remove)

    const holder = await holdPerson()
    await programs.operator?.stop()
    onTestFinished(() => start('operator'))
    await recipe.run('#leak-end-postgresql-sessions')
    await holder.expectOut()
  })

  testOnce('while a fail-closed webhook on Secrets is down', async () => {
    const holder = await holdApplication()
    const [closedPort] = await freePorts(1)
    const webhook = {
      name: 'lineage.example.org',
      admissionReviewVersions: ['v1'],
      clientConfig: { url: `https://127.0.0.1:${closedPort}/` },
      rules: [{ apiGroups: [''], apiVersions: ['v1'], resources: ['secrets'], operations: ['UPDATE'] }],
      sideEffects: 'None',
    }
    const setFailurePolicy = (failurePolicy: string) =>
      place.plane.apply([
        {
          apiVersion: 'admissionregistration.k8s.io/v1',
          kind: 'MutatingWebhookConfiguration',
          metadata: { name: 'lineage' },
          webhooks: [{ ...webhook, failurePolicy }],
        },
      ])
    const tryRevoke = () => run('kubectl-revoke', `-n ${db} orders.jane --dry-run=server`)
    await setFailurePolicy('Fail')
    onTestFinished(async () => void (await kubectl('delete mutatingwebhookconfiguration lineage')))
    await expect.poll(tryRevoke, SOON).not.toMatchObject({ code: 0 })

    const stderr = expect.stringMatching(/webhook "lineage.example.org".*nothing was stored/)
    expect(await run('kubectl-mint', `-n ${db} orders.jane`)).toMatchObject({
      code: EXIT.unavailable,
      stderr,
    })
    expect(await run('mintonce', `rotate orders -n ${shop} --leaked`)).toMatchObject({ code: 1, stderr })
    expect(await holder.isIn()).toBe(true)

    await setFailurePolicy('Ignore')
    await expect.poll(tryRevoke, SOON).toMatchObject({ code: 0 })
    await page.run('#leak-login')
    await holder.expectOut()
    await expectApplicationWorks()
  })

  testOnce('a person and a member, while mintonce itself is down', async () => {
    const holders = [await holdPerson(), await holdMember()]
    const { items } = await place.admin.get(`/apis/${GROUP}/v1alpha1/namespaces/${db}/credentials`)
    const member = items.find(({ spec }: Anything) => spec.person).metadata.name
    const { accounts } = (await place.admin.get(setPath())).spec
    const setAccounts = (accounts: object) =>
      place.admin.change(setPath(), ({ spec }) => Object.assign(spec, { accounts }))
    await kubectl(`delete apiservice v1alpha1.${GROUP}`)
    onTestFinished(async () => {
      await registerApiService(place.plane, place.entry.port, GROUP)
      await setAccounts(accounts)
      await setBecomesReady('True')
    })
    const rotate = () => run('mintonce', `rotate orders -n ${shop} --leaked`)
    await expect.poll(async () => (await place.mintonce.list(db)).ok, SOON).toBe(false)
    const { code, stderr } = await rotate()
    expect([code, stderr]).toEqual([1, expect.stringMatching(/may still work.*"During an outage"/)])

    await setAccounts(accounts.filter(({ name }: Anything) => name !== 'jane'))
    await kubectl(`-n ${db} delete secret ${member}.account`)
    for (const holder of holders) await expect.poll(() => holder.expectOut(), SOON).toBeUndefined()
    await expectApplicationWorks()
  })

  test('recovers from a leak while kube-apiserver is down', async () => {
    const { username } = await delivered()
    const holder = await holdApplication()
    apiWire.cut()
    await lockByHand(server, 'mintonce')
    await lockByHand(server, username)
    await holder.expectOut()

    apiWire.reconnect()
    // The operator is back, has tried to log in, and has undone nothing.
    await setBecomesReady('False')
    await holder.expectOut()

    for (const name of ['orders.web-a', 'orders.web-b'])
      expect((await run('kubectl-revoke', `-n ${db} ${name} --wait=0`)).code).toBe(0)
    expect(await readText('docs/operations/leaked-passwords.md')).toContain(`\`${kind.unlockOperator}\``)
    await server.asAdmin(kind.unlockOperator)
    await page.run('#leak-login-by-hand')
    await holder.expectOut()
    await expectApplicationWorks()
  })

  test('recovers from leaked admin credentials', async () => {
    const stolen = { username: 'mintonce', password: server.endpoint.password ?? '' }
    const holders = [await holdPerson(), await holdMember(), await holdApplication()]
    const thief = await startHolder(server, stolen)
    await thief.session.query(kind.intrude)
    const listNames = async () => (await runSql(server, kind.list)).map(({ name }) => String(name))

    await lockByHand(server, 'mintonce')
    expect(await listNames()).toEqual(expect.arrayContaining(['backdoor', 'jane']))
    await lockByHand(server, 'backdoor')
    const password = newPassword()
    await runSql(server, kind.newPassword, (sql) => sql.replace('CHANGE-ME', password))
    await place.admin.change(`/api/v1/namespaces/${db}/secrets/admin`, ({ data }) => {
      data.uri = btoa(decode(data.uri).replace(stolen.password, password))
    })
    await adminPage.run('#leak-everything', '#leak-everything-rotate')

    for (const holder of [thief, ...holders]) await holder.expectOut()
    for (const username of ['mintonce', 'backdoor'])
      expect(await logsIn(server, { username, password: 'second' })).toBe(false)
    await expectApplicationWorks()
    const users = (await listNames()).filter((name) => !['postgres', 'root', 'mysql'].includes(name))
    expect(users).toEqual(['mintonce', (await delivered()).username])
  })

  testOnce('a Login that delivers the admin Secret', async () => {
    const [account, login] = adminLogin('orders-admin', 'mintonce')
    for (const { metadata } of [account, login]) metadata.namespace = db
    account.metadata.annotations[`${GROUP}/deliver-to`] = `${db}/orders-admin`
    await place.plane.apply([account, login])
    await kubectl(`-n ${db} wait --for=condition=Ready --timeout=90s login/orders-admin`)
    const readPassword = async () =>
      decode((await place.admin.get(`/api/v1/namespaces/${db}/secrets/orders-admin`)).data.password)
    const stolen = { username: 'mintonce', password: await readPassword() }
    await server.asAdmin(`ALTER ROLE mintonce PASSWORD '${stolen.password}'`)
    const { host, database } = server.endpoint
    await place.admin.change(
      setPath(),
      changeServer({ adminSecret: 'orders-admin', host, port: databaseWire.port, database }),
    )
    await setBecomesReady('True')

    const { code, stderr } = await run('mintonce', `rotate orders-admin -n ${db} --leaked`)
    expect(await readPassword()).toBe(stolen.password)
    expect([code, stderr]).toEqual([1, expect.stringContaining('"If a Login delivers the admin Secret"')])

    const thief = await startHolder(server, stolen)
    await lockByHand(server, 'mintonce')
    await runSql(server, kind.newPassword, (sql) => sql.replace('CHANGE-ME', NEW_ADMIN_PASSWORD))
    await adminPage.run('#detach-admin-login', '#leak-admin-login')
    await adminPage.run('#leak-everything', '#leak-everything-rotate')
    await thief.expectOut()
    await expectApplicationWorks()
    expect(await readPassword()).toBe(NEW_ADMIN_PASSWORD)
  })
})

test('every command on the page was run', () => {
  // whole-database.test.ts runs that block.
  expect(page.left().filter((id) => adminPage.left().includes(id))).toEqual(['#leak-database'])
})
