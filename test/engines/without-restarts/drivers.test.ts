/** The recipes of examples/libraries/README.md with the real drivers. The test plays the kubelet. */
import { mkdtemp, rename, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { parse } from 'yaml'
import { scratchFolder } from '../../../dev/release/common.ts'
import { eventually } from '../../support/eventually.ts'
import { type BlockId, codeOf } from '../../support/pages/code.ts'
import { type Command, django, hikari, nodePostgres, psycopg, type Query, startClient } from './clients.ts'
import { type Delivered, type RotatingLogin, startRotatingLogin } from './rotating-login.ts'

const REJECTED = 'password authentication failed'

const scratch = await scratchFolder()
const MOUNT = join(scratch.path, 'database')

/** A block of the page, with the mount path and the database of this test. */
const recipe = (id: BlockId) => codeOf(id).replaceAll('/etc/database', MOUNT).replace('"app"', '"my_app"')

const [serviceFile] = parse(recipe('#no-restart-pod')).spec.containers[0].env
const POD_ENV = { [serviceFile.name]: serviceFile.value }
const PSYCOPG = recipe('#no-restart-psycopg')
const NODE = recipe('#no-restart-node')
const withMaxAge = (value: string) =>
  `${recipe('#no-restart-django')}DATABASES["default"]["CONN_MAX_AGE"] = ${value}`

let login: RotatingLogin
/** The Secret at the start of each test. */
let old: Delivered

/** Replaces all files at once, as the kubelet does. libpq ignores a password file that others can read. */
async function mount(secret: Delivered): Promise<void> {
  const folder = await mkdtemp(join(scratch.path, 'version-'))
  for (const [key, value] of Object.entries(secret))
    await writeFile(join(folder, key), value, { mode: 0o600 })
  await symlink(folder, `${MOUNT}.new`)
  await rename(`${MOUNT}.new`, MOUNT)
}

/** Queries without interruption while `work` runs, and returns all answers. */
async function underLoad(query: Query, work: (answers: readonly string[]) => Promise<void>) {
  const answers = [await query()]
  let isDone = false
  async function load(): Promise<void> {
    while (!isDone) {
      await sleep(200)
      answers.push(await query())
    }
  }
  await Promise.all([load(), work(answers).finally(() => (isDone = true))])
  return [...answers, await query()]
}

async function finishRotation(): Promise<void> {
  await login.endOverlap()
  await login.reaches('Delivered')
}

const waitsForSessions = () =>
  expect.poll(login.ready).toMatchObject({
    reason: 'WaitingForSessions',
    message: expect.stringContaining('still has a session'),
  })

beforeAll(async () => {
  const manifest = parse(recipe('#no-restart-login'))
  Object.assign(manifest.spec.secret.data, parse(recipe('#no-restart-passfile')).spec.secret.data)
  login = await startRotatingLogin(manifest)
})
beforeEach(async () => {
  await finishRotation()
  old = await login.delivered()
  await mount(old)
})
afterAll(async () => {
  await login?.stop()
  await scratch.remove()
})

// The lifetimes are shorter than on the page. HikariCP accepts no less than 30 seconds.
test.each<[string, () => Command | Promise<Command>]>([
  ['psycopg', () => psycopg(PSYCOPG)],
  ['Django', () => django(recipe('#no-restart-django'))],
  ['Django with CONN_MAX_AGE', () => django(withMaxAge('2'))],
  ['pgJDBC with HikariCP', () => hikari(recipe('#no-restart-hikari').replace('=300000', '=30000'))],
  ['node-postgres', () => nodePostgres(NODE.replace('Seconds: 300', 'Seconds: 2'))],
])('%s moves to the new account with no failed query', async (_, command) => {
  const answers = await underLoad(startClient(await command(), POD_ENV), async (answers) => {
    const next = await login.startRotation()
    await mount(next)
    await eventually('the client uses the new account', async () => answers.includes(next.username))
    await finishRotation()
  })
  const { username } = await login.delivered()
  expect([...new Set(answers)]).toEqual([old.username, username])
  await expect(login.logIn(old)).rejects.toThrow(REJECTED)
})

test.each<[string, () => Command | Promise<Command>, string]>([
  [
    "node-postgres's password callback",
    () => nodePostgres(recipe('#no-restart-node-callback'), { keepsConnection: false }),
    REJECTED,
  ],
  [
    "libpq's password file",
    () => psycopg(`connection = psycopg.connect(user="${old.username}", passfile="${MOUNT}/pgpass")`),
    'no password supplied',
  ],
])('%s fails as soon as the file changes, during the overlap', async (_, command, error) => {
  const { host, port } = login.endpoint
  const query = startClient(await command(), { PGHOST: host, PGPORT: String(port), PGDATABASE: 'my_app' })
  const next = await login.startRotation()
  expect(await query()).toBe(old.username)
  await mount(next)
  expect(await query()).toContain(error)
  await login.logIn(old)
})

test.each<[string, () => Command | Promise<Command>]>([
  ['node-postgres', () => nodePostgres(NODE.replace('maxLifetimeSeconds: 300', 'idleTimeoutMillis: 0'))],
  ['Django', () => django(withMaxAge('None'))],
])('without a maximum lifetime, %s keeps working and the rotation waits', async (_, command) => {
  const answers = await underLoad(startClient(await command(), POD_ENV), async () => {
    await mount(await login.startRotation())
    await login.endOverlap()
    await waitsForSessions()
  })
  expect([...new Set(answers)]).toEqual([old.username])
  await login.logIn(old)
})

test('an idle Django worker delays the rotation until its next request', async () => {
  const query = startClient(await django(withMaxAge('5')), POD_ENV)
  expect(await query()).toBe(old.username)
  const next = await login.startRotation()
  await mount(next)
  await sleep(5000)
  await login.endOverlap()
  await waitsForSessions()
  expect(await query()).toBe(next.username)
  await login.reaches('Delivered')
})

test('if the overlap ends before the files change, connections fail until they do', async () => {
  const query = startClient(await psycopg(PSYCOPG), POD_ENV)
  const next = await login.startRotation()
  await finishRotation()
  expect(await query()).toContain(REJECTED)
  await mount(next)
  expect(await query()).toBe(next.username)
})

test('{username} in a service file is percent-encoded, and the server rejects it', async () => {
  const { secret } = parse(recipe('#no-restart-login').replace('{rawUsername}', '{username}')).spec
  await login.edit({ secret })
  await login.reaches('Delivered')
  await mount(await login.delivered())
  const query = startClient(await psycopg(PSYCOPG), POD_ENV)
  expect(await query()).toContain(`${REJECTED} for user "web%40shop-`)
})

test('no password is in a log', () => {
  expect(login.findLoggedPasswords()).toEqual([])
})
