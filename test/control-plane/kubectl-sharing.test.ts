/** The commands of a team member share one password. kubectl, kube-apiserver, the operator and PostgreSQL are real. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmod, readdir, readFile, stat } from 'node:fs/promises'
import { delimiter, dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import {
  type AccountSetPlace,
  setsIn,
  startAccountSetPlace,
} from '../support/control-plane/account-set-place.ts'
import { succeed } from '../support/control-plane/stand-ins.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import type { DatabaseServer } from '../support/databases/server.ts'
import { eventually } from '../support/eventually.ts'
import { socketFolder } from '../support/network/socket-folder.ts'
import { codeOf } from '../support/pages/code.ts'
import { command } from '../support/processes/command.ts'
import { buildPlugins, type Plugins } from '../support/processes/plugins.ts'
import { bareEnv, type Running, startProgram } from '../support/processes/program.ts'
import { installPrograms } from '../support/tools/debian.ts'
import { logsIn, SOON } from './leak-holder.ts'
import { serveAsPod } from './stand-in-kubelet.ts'

const MINT = ['mint', '-n', 'db', 'orders.analysts', '--wait=2m']
const QUERY = `psql postgres -XAtc "select user || ' $PGPASSWORD'" 2>&1`

let place: AccountSetPlace
let plugins: Plugins
let server: DatabaseServer
let operator: Running
let env: Record<string, string>

const asAdmin = (line: string) => succeed(place.plane, line.split(' '))
const asMaria = (...args: readonly string[]) => command('kubectl', args, { env })
const readOwn = () => asMaria('get', '-n', 'db', 'credential', 'orders.analysts', '-o', 'json')
const readStatus = async () => JSON.parse((await readOwn()).stdout).status
const folder = () => join(`${env.TMPDIR}`, `mintonce-${process.geteuid?.()}`)
const servePrimary = () => serveAsPod(place.admin, server.endpoint.port)

beforeAll(async () => {
  ;[place, plugins, server] = await Promise.all([
    startAccountSetPlace(),
    buildPlugins(),
    startPostgresql('debian'),
  ])
  const { plane, kubeconfig } = place
  operator = await startProgram(
    [join(plugins.bin, 'mintonce'), 'operator', `--kubeconfig=${kubeconfig}`, '--port=0'],
    {
      ready: /"event":"started"/,
      env: { MINTONCE_LISTEN_ADDRESS: '127.0.0.1' },
    },
  )
  await place.createNamespace('db', server.endpoint)
  await place.createSet('db', 'orders', [{ name: 'report' }], {
    clientHost: 'orders.db.svc:5432',
    clientTLS: { mode: 'require' },
  })
  const teams = [{ name: 'analysts', maxTTL: '8h' }]
  await place.admin.change(`${setsIn('db')}/orders`, ({ spec }) => Object.assign(spec, { teams }))
  await asAdmin('apply -f examples/account-sets/team-rbac.yaml')
  const { psql } = await installPrograms('psql')
  env = {
    KUBECONFIG: await plane.kubeconfigFor('maria@example.org', ['analysts']),
    KUBECACHEDIR: join(plane.folder, 'kubectl-cache'),
    KUBERC: 'off',
    PATH: [plugins.bin, dirname(plane.binaries.kubectl), dirname(psql), process.env.PATH].join(delimiter),
  }
  await eventually('she can read her team', async () => (await readOwn()).code === 0)
})
beforeEach(async () => {
  env.TMPDIR = await socketFolder()
})
afterAll(async () => {
  await operator?.stop()
  await Promise.all([plugins?.remove(), server?.stop(), place?.stop()])
})

function parseLogin(line: string, stderr: string) {
  expect(line, stderr).toMatch(/^\w+ \w+$/)
  const [username = '', password = ''] = line.split(' ')
  return { username, password }
}

function start(...args: readonly string[]) {
  const child = spawn('kubectl', [...MINT, ...args], { env: bareEnv(env) })
  onTestFinished(() => void child.kill('SIGKILL'))
  let stderr = ''
  child.stderr.on('data', (chunk) => {
    stderr += chunk
  })
  child.stdin.on('error', () => undefined)
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  const readLine = async (): Promise<string> => (await lines.next()).value ?? ''
  return { child, readLine, stderr: () => stderr, closed: once(child, 'close') }
}

/** Starts a command that connects to the database for each line of input. Resolves after its first connection. */
async function open(...flags: readonly string[]) {
  const started = start(...flags, '--', 'sh', '-c', `while read line; do ${QUERY}; done`)
  const { child, readLine, stderr, closed } = started
  async function connect() {
    child.stdin.write('\n')
    return parseLogin(await readLine(), stderr())
  }
  const login = await connect()
  async function exit() {
    child.stdin.end()
    expect(await closed, stderr()).toEqual([0, null])
    expect(stderr()).not.toContain(login.password)
    return { ...login, stderr: stderr() }
  }
  return { ...started, ...login, connect, exit }
}

const runOnce = async (...flags: readonly string[]) => (await open(...flags)).exit()

test('ten parallel commands of a new member mint once, and revoke once when they exit together', async () => {
  await servePrimary()
  const commands = await Promise.all(Array.from({ length: 10 }, () => open()))
  expect(new Set(commands.map(({ password }) => password)).size).toBe(1)
  const { uid } = JSON.parse((await readOwn()).stdout).metadata
  for (const file of await readdir(folder(), { withFileTypes: true }))
    if (file.isFile()) expect(await readFile(join(folder(), file.name), 'utf8')).toBe(uid)

  for (const result of await Promise.all(commands.map(({ exit }) => exit()))) {
    expect(result.stderr).not.toMatch(/warning|error/i)
    expect(await logsIn(server, result)).toBe(false)
  }
  expect((await readStatus()).history).toMatchObject([{ operation: 'Revoke' }, { operation: 'Mint' }])
  expect(await readdir(folder())).toEqual([])
})

test('a command succeeds if it starts while the last one is revoking', async () => {
  await servePrimary()
  const last = await open()
  // The operator cannot apply the revocation until it is resumed.
  process.kill(operator.pid, 'SIGSTOP')
  const resume = () => void process.kill(operator.pid, 'SIGCONT')
  onTestFinished(resume)
  const exited = last.exit()
  await expect.poll(readStatus, SOON).toMatchObject({ password: { origin: 'Revoked' } })
  const { mtimeMs } = await stat(folder())
  const opening = open()
  await eventually('it has tried to lock', async () => (await stat(folder())).mtimeMs > mtimeMs)
  resume()

  const [next] = await Promise.all([opening, exited])
  expect(await logsIn(server, last)).toBe(false)
  await next.connect()
  expect(await logsIn(server, await next.exit())).toBe(false)
})

test('a short command leaves the password of --hold and its expiry time unchanged', async () => {
  await servePrimary()
  const hold = start('--hold', '--ttl=5h')
  await expect.poll(hold.stderr, SOON).toContain('Press Ctrl-C')
  const { password, history } = await readStatus()
  const short = await runOnce()
  expect(short.stderr).toContain(`It expires at ${password.expiresAt}.`)
  expect(await readStatus()).toMatchObject({ password, history })
  expect(await logsIn(server, short)).toBe(true)

  hold.child.kill('SIGINT')
  await hold.closed
  expect(await logsIn(server, short)).toBe(false)
})

test('a job does not borrow a password that expires long before its own would', async () => {
  await servePrimary()
  const hold = start('--hold', '--ttl=4m')
  await expect.poll(hold.stderr, SOON).toContain('Press Ctrl-C')
  const job = await open()
  const { at, expiresAt } = (await readStatus()).password
  expect(Date.parse(expiresAt) - Date.parse(at)).toBe(8 * 3_600_000)

  hold.child.kill('SIGINT')
  await hold.closed
  await job.connect()
  expect(await logsIn(server, await job.exit())).toBe(false)
})

test('a borrower lends and revokes after the first command is killed', async () => {
  await servePrimary()
  const [first, second] = [await open(), await open()]
  first.child.kill('SIGKILL')
  await first.closed
  expect((await runOnce()).password).toBe(first.password)
  await second.connect()
  expect(await logsIn(server, await second.exit())).toBe(false)
  expect(await readdir(folder())).toEqual([])
})

test('mints if the only lender is stopped, which later revokes the new password', async () => {
  await servePrimary()
  const stopped = await open()
  stopped.child.kill('SIGSTOP')
  const second = await open()
  expect(second.password).not.toBe(stopped.password)
  expect((await runOnce()).password).toBe(second.password)
  await second.exit()
  stopped.child.kill('SIGCONT')
  await stopped.exit()
  expect(await logsIn(server, second)).toBe(false)
})

test('does not lend to another member, or to an administrator who impersonates her', async () => {
  await servePrimary()
  const maria = await open()
  const li = await runOnce(`--kubeconfig=${await place.plane.kubeconfigFor('li@example.org', ['analysts'])}`)
  expect(li.username).toMatch(/^li_/)
  expect([await logsIn(server, li), await logsIn(server, maria)]).toEqual([false, true])

  const admin = await runOnce(
    `--kubeconfig=${place.plane.kubeconfig}`,
    '--as=maria@example.org',
    '--as-group=analysts',
  )
  expect(admin.password).not.toBe(maria.password)
})

test('--keep mints, and a borrower does not revoke its password', async () => {
  await servePrimary()
  const [first, kept, borrower] = [await open(), await open('--keep'), await open()]
  expect([first, borrower].map(({ password }) => password === kept.password)).toEqual([false, true])
  for (const { exit } of [first, kept, borrower]) await exit()
  expect(await logsIn(server, kept)).toBe(true)
})

test('does not borrow through a folder that others can open', async () => {
  await servePrimary()
  const first = await open()
  await chmod(folder(), 0o777)
  const second = await runOnce()
  expect(second.password).not.toBe(first.password)
  expect(second.stderr).toContain(`warning: cannot use ${folder()}`)
})

test('tells a running command that its password has expired', async () => {
  await servePrimary()
  const { stderr } = start('--ttl=10s', '--wait=0', '--', 'cat')
  await expect.poll(stderr, SOON).toContain('The password has expired. For a new one, exit')
})

test('--forward reaches a replica that lags by one second', async () => {
  const replica = await server.startReplica()
  onTestFinished(replica.stop)
  await replica.asAdmin("ALTER SYSTEM SET recovery_min_apply_delay = '1s'")
  await replica.asAdmin('SELECT pg_reload_conf()')
  await serveAsPod(place.admin, replica.port)
  // The Service selects only the primary.
  await asAdmin('-n db label pod orders-0 app-')
  expect((await runOnce('--forward=pod/orders-0:5432')).username).toMatch(/^maria_/)
})

test('a second AccountSet sends its team to a replica, as the manual describes', async () => {
  const replica = await server.startReplica()
  onTestFinished(replica.stop)
  await serveAsPod(place.admin, replica.port)
  await place.admin.create('/api/v1/namespaces/db/services', {
    metadata: { name: 'orders-ro' },
    spec: { selector: { app: 'orders' }, ports: [{ port: 5432 }] },
  })
  const { host, username } = server.endpoint
  await server.asAdmin(`ALTER ROLE "${username}" SUPERUSER`)
  const reports = parse(codeOf('#teams-replica'))
  Object.assign(reports.spec.server, { host, adminSecret: 'admin', replicas: [`${host}:${replica.port}`] })
  await place.createSet('db', 'first', [{ name: 'web', access: 'read' }], {
    database: 'app',
    createDatabase: true,
  })
  await place.admin.create(setsIn('db'), reports)
  await asAdmin('-n db wait --for=condition=Ready --timeout=2m accountset/first accountset/reports')

  const mint = ['mint', '-n', 'db', 'reports.analysts', '--wait=2m', `--kubeconfig=${place.plane.kubeconfig}`]
  const query = ['psql', '-XAtc', 'select current_database(), pg_is_in_recovery()']
  const { stdout, stderr } = await command('kubectl', [...mint, '--', ...query], { env })
  expect(stdout, stderr).toBe('app|t\n')
  expect(stderr).not.toMatch(/warning|error/i)
})

test('a member who may no longer mint cannot borrow', async () => {
  await servePrimary()
  const first = await open()
  await place.admin.change(
    '/apis/rbac.authorization.k8s.io/v1/namespaces/db/roles/orders-analysts',
    ({ rules }) => {
      for (const rule of rules)
        rule.resources = rule.resources.filter((name: string) => name !== 'credentials/mint')
    },
  )
  await expect.poll(() => asMaria(...MINT, '--dry-run=server'), SOON).toMatchObject({ code: 3 })
  expect(await asMaria(...MINT, '--', 'echo', 'ran')).toMatchObject({ code: 3, stdout: '' })
  expect(await logsIn(server, await first.exit())).toBe(false)
})
