/**
 * `kubectl revoke --account-set`, and the manual's procedures for a whole database. The API server, the servers, both
 * controllers and the commands are real.
 */
import { readFile, writeFile } from 'node:fs/promises'
import { delimiter, dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import {
  type AccountSetPlace,
  setsIn,
  startAccountSetPlace,
} from '../support/control-plane/account-set-place.ts'
import { API_VERSION } from '../support/control-plane/logins-place.ts'
import { build } from '../support/control-plane/shipped.ts'
import { startMariadb } from '../support/databases/mysql.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import { type DatabaseServer, type Login, newPassword, runOnce } from '../support/databases/server.ts'
import { decode } from '../support/kube.ts'
import { codeOf } from '../support/pages/code.ts'
import { command } from '../support/processes/command.ts'
import { buildPlugins, type Plugins } from '../support/processes/plugins.ts'
import { type Running, startProgram } from '../support/processes/program.ts'
import { SOON } from './leak-holder.ts'

const ENGINES = [
  {
    engine: 'postgresql',
    start: () => startPostgresql('debian'),
    web: {},
    prepare: (password: string) => [
      'ALTER ROLE mintonce CREATEDB',
      `CREATE ROLE legacy LOGIN PASSWORD '${password}'`,
    ],
    listUsers: 'SELECT rolname AS name FROM pg_roles ORDER BY 1',
    retire: '#retire-postgresql',
  },
  {
    engine: 'mariadb',
    start: startMariadb,
    web: { dualPassword: true },
    prepare: (password: string) => [
      ...['shop', 'billing'].map((name) => `GRANT ALL ON ${name}.* TO mintonce WITH GRANT OPTION`),
      `CREATE USER legacy IDENTIFIED BY '${password}'`,
    ],
    listUsers:
      'SELECT User AS name FROM mysql.user UNION ALL SELECT CONVERT(username USING utf8) FROM mintonce.users ORDER BY 1',
    retire: '#retire-mysql',
  },
] as const

const LOGINS = ['web', 'jobs']
const TEAMS = { analysts: 'read', support: 'write', admins: 'owner' }
const REJECTED = /authentication failed|not permitted to log in|Access denied|account is locked/

let place: AccountSetPlace
let plugins: Plugins
const programs: { deliver?: Running; operator?: Running } = {}

async function start(program: keyof typeof programs): Promise<void> {
  const account = program === 'deliver' ? 'mintonce-logins' : 'mintonce-operator'
  const config = JSON.parse(await readFile(place.kubeconfig, 'utf8'))
  config.users[0].user.token = await place.plane.tokenOf('mintonce', account)
  const file = join(place.plane.folder, `${program}.kubeconfig`)
  await writeFile(file, JSON.stringify(config))
  programs[program] = await startProgram([join(plugins.bin, 'mintonce'), program, `--kubeconfig=${file}`], {
    ready: /"event":"started"/,
  })
}

function attempt(line: string) {
  const { kubeconfig, binaries, folder } = place.plane
  const PATH = [plugins.bin, dirname(binaries.kubectl), process.env.PATH].join(delimiter)
  const env = { PATH, KUBECONFIG: kubeconfig, KUBECACHEDIR: join(folder, 'kubectl-cache'), KUBERC: 'off' }
  return command('sh', ['-ec', line], { env })
}

async function run(line: string) {
  const ended = await attempt(line)
  expect(ended.code, ended.stderr).toBe(0)
  return ended
}

beforeAll(async () => {
  ;[place, plugins] = await Promise.all([startAccountSetPlace(), buildPlugins()])
  await place.plane.apply(await build('deploy/logins', place.plane))
  await run('kubectl wait --for=condition=Established crd --all')
  await Promise.all([start('deliver'), start('operator')])
})
afterAll(async () => {
  await Promise.all(Object.values(programs).map((program) => program.stop()))
  await Promise.all([plugins?.remove(), place?.stop()])
})

describe.each(ENGINES)('on $engine', { timeout: 600_000 }, (kind) => {
  const { engine } = kind
  const db = engine
  const legacy = { username: 'legacy', password: newPassword() }
  const adapt = (block: string) => block.replaceAll('-n db', `-n ${db}`)
  let server: DatabaseServer
  let usersBefore: unknown[]
  let neighbor: Awaited<ReturnType<typeof hold>>

  const listUsers = async () => (await server.asAdmin(kind.listUsers)).map(({ name }) => String(name))

  /** Opens a session, and returns the function that tries the password and that session. */
  async function hold({ username, password }: Login, database = 'shop') {
    const connect = () => server.connect(username, password, { database })
    const session = await connect()
    const isAdmitted = () =>
      connect()
        .then(runOnce)
        .then(
          () => true,
          (error) => (REJECTED.test(String(error)) ? false : Promise.reject(error)),
        )
    const probe = async () => [await isAdmitted(), await session.query('SELECT 1').then(Boolean, () => false)]
    return { probe, close: session.close }
  }

  const mint = async (args: string): Promise<Login> =>
    JSON.parse((await run(`mintonce mint -n ${db} ${args} --wait=90s -o json`)).stdout).status

  async function delivered(name: string): Promise<Login> {
    const { data } = await place.admin.get(`/api/v1/namespaces/${db}/secrets/${name}`)
    return { username: decode(data.username), password: decode(data.password) }
  }

  async function createSet(name: string, database: string, entries: object): Promise<void> {
    const spec = {
      server: { engine, adminSecret: 'admin', tls: { caSecret: 'ca' }, database, createDatabase: true },
      ...entries,
    }
    await place.admin.create(setsIn(db), {
      apiVersion: API_VERSION,
      kind: 'AccountSet',
      metadata: { name },
      spec,
    })
    await run(`kubectl -n ${db} wait --for=condition=Ready --timeout=90s accountset/${name}`)
  }

  async function deploy(): Promise<void> {
    await createSet('orders', 'shop', {
      accounts: [
        { name: 'web', access: 'owner', deliverTo: `${db}/web`, ...kind.web },
        { name: 'jobs', access: 'write', deliverTo: `${db}/jobs` },
        { name: 'legacy', access: 'read', adopt: true },
        { name: 'unused', access: 'read' },
      ],
      teams: Object.entries(TEAMS).map(([name, access]) => ({ name, access, maxTTL: '1h' })),
    })
    for (const name of LOGINS)
      await place.admin.create(`/apis/${API_VERSION}/namespaces/${db}/logins`, {
        apiVersion: API_VERSION,
        kind: 'Login',
        metadata: { name },
        spec: {
          credentials: { names: [`orders.${name}-a`, `orders.${name}-b`] },
          secret: { caFile: '/ca.crt' },
        },
      })
    await run(`kubectl -n ${db} wait --for=condition=Ready --timeout=90s logins --all`)
  }

  async function holdAll(...more: readonly Login[]) {
    const mints = [...Object.keys(TEAMS).map((team) => `orders.${team}`), 'orders.analysts --parallel']
    const logins = [
      ...more,
      ...(await Promise.all(LOGINS.map(delivered))),
      ...(await Array.fromAsync(mints, mint)),
    ]
    const holders = await Array.fromAsync(logins, (login) => hold(login))
    for (const { close } of holders) onTestFinished(close)
    return async () => new Set((await Array.fromAsync(holders, ({ probe }) => probe())).flat())
  }

  async function followAdvice(stderr: string): Promise<void> {
    const commands = stderr.match(/^ {2}mintonce rotate .*/gm) ?? []
    expect(commands).toHaveLength(LOGINS.length)
    for (const line of commands) await run(line)
    for (const name of LOGINS) (await hold(await delivered(name))).close()
  }

  beforeAll(async () => {
    server = await kind.start()
    for (const statement of kind.prepare(legacy.password)) await server.asAdmin(statement)
    await place.createNamespace(db, server.endpoint)
    await createSet('billing', 'billing', { accounts: [{ name: 'neighbor', access: 'read' }] })
    neighbor = await hold(await mint('billing.neighbor'), 'billing')
    usersBefore = (await listUsers()).filter((name) => name !== legacy.username)
    await deploy()
  }, 600_000)
  afterAll(async () => {
    neighbor?.close()
    await run(`kubectl -n ${db} delete logins,accountsets --all`)
    await server?.stop()
  })

  test('one command ends every password and session, and its advice brings the applications back', async () => {
    const probe = await holdAll(legacy)
    expect(await attempt(`mintonce revoke --account-set ${db}/orders`)).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/jobs-a: Login .*legacy: an adopted password.*web-a: Login /s),
    })
    expect(await probe()).toEqual(new Set([true]))

    // The operator has last searched for other users before it created the database.
    await expect
      .poll(async () => (await place.admin.get(`${setsIn(db)}/orders`)).status.otherUsers?.count, SOON)
      .toBeGreaterThan(0)
    const { stderr } = await run(adapt(codeOf('#leak-database')))
    expect([await probe(), await neighbor.probe()]).toEqual([new Set([false]), [true, true]])
    expect(stderr).toMatch(
      /cannot revoke the admin user in the Secret admin.* does not manage: .*(postgres|root)/,
    )
    await followAdvice(stderr)
    expect(await probe()).toEqual(new Set([false]))
  })

  test('without the operator, it stores every revocation and fails', async () => {
    const probe = await holdAll()
    await programs.operator?.stop()
    const { code, stderr } = await attempt(`${adapt(codeOf('#leak-database')).trim()} --wait=2s`)
    const meanwhile = await probe()
    await start('operator')
    expect([code, meanwhile]).toEqual([8, new Set([true])])
    await expect.poll(probe, SOON).toEqual(new Set([false]))
    await followAdvice(stderr)
    expect(await neighbor.probe()).toEqual([true, true])
  })

  test('the commands impersonate, and --leaked records its reason', async () => {
    const denied = await attempt(`mintonce rotate web -n ${db} --leaked --as=sam`)
    expect(denied).toMatchObject({ code: 1, stderr: expect.stringContaining('You need permission') })
    expect(await attempt(`mintonce access -n ${db} --as=sam`)).toMatchObject({ code: 1 })

    await run(
      `mintonce rotate web -n ${db} --leaked --wait=2m --reason INC-7 --as=sam --as-group=system:masters`,
    )
    const read = await place.mintonce.get({ namespace: db, name: 'orders.web-a' })
    expect(read.ok && read.value.status.history).toContainEqual(
      expect.objectContaining({ operation: 'Revoke', by: 'sam', reason: 'INC-7' }),
    )
  })

  test('retiring it leaves no user or role, and the same manifests then work again', async () => {
    const probe = await holdAll()
    await run(`kubectl -n ${db} delete logins --all\n${adapt(codeOf('#retire-accounts'))}`)
    expect(await probe()).toEqual(new Set([false]))
    const statements = codeOf(kind.retire)
      .replaceAll(/\bapp\b/g, 'shop')
      .replace('db/', `${db}/`)
      .split(/\n(?=DELETE|SELECT)/)
    const results = await Array.fromAsync(statements, (statement) => server.asAdmin(statement))
    for (const row of results.at(-1) ?? []) await server.asAdmin(String(row.run))
    expect(await listUsers()).toEqual(usersBefore)

    await deploy()
    expect(await (await holdAll(await mint('orders.legacy')))()).toEqual(new Set([true]))
    expect(await neighbor.probe()).toEqual([true, true])
  })
})
