/**
 * docs/databases/pgbouncer.md with a real PgBouncer, PostgreSQL, operator and Login controller. There is no node, so the test
 * runs the application's pods as loops in this process. The tests build on each other.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { setsIn } from '../support/control-plane/account-set-place.ts'
import {
  API_VERSION,
  openShop,
  type Place,
  RESTART,
  type Shop,
  startPlace,
} from '../support/control-plane/logins-place.ts'
import { build } from '../support/control-plane/shipped.ts'
import {
  asAdministrator,
  createLookupUser,
  type Pgbouncer,
  pgbouncerIniFor,
  startPgbouncer,
} from '../support/databases/pgbouncer.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import { type DatabaseServer, type Login, newPassword, runOnce } from '../support/databases/server.ts'
import { type Anything, decode } from '../support/kube.ts'
import { type Followed, follow } from '../support/pages/follow.ts'
import { type Running, startProgram } from '../support/processes/program.ts'
import { builtFile } from '../support/tools/own-build.ts'

const SOON = { timeout: 60_000, interval: 250 }
/** What the page promises for a rotation. PgBouncer's default settings would need ten minutes. */
const TWO_MINUTES = { timeout: 120_000, interval: 500 }
const LEGACY: Login = { username: 'legacy', password: newPassword() }

let place: Place
let postgres: DatabaseServer
let pgbouncer: Pgbouncer
let lookupUser: Login
let shop: Shop
let page: Followed
const programs: Running[] = []
/** Passwords and verifiers. */
const secrets: string[] = []

async function start(command: 'operator' | 'deliver'): Promise<void> {
  const account = command === 'operator' ? 'mintonce-operator' : 'mintonce-logins'
  const flags = [`--kubeconfig=${await place.kubeconfigOf('mintonce', account)}`, '--port=0']
  const program = await startProgram([process.execPath, await builtFile('cli.js'), command, ...flags], {
    ready: /"event":"started"/,
    env: { MINTONCE_LISTEN_ADDRESS: '127.0.0.1', MINTONCE_LOG_LEVEL: 'debug' },
  })
  programs.push(program)
}

async function createAccountSet(): Promise<void> {
  const { username, password, host, port, database, tls } = postgres.endpoint
  const stringData = { username, password, 'ca.crt': tls.ca }
  await place.admin.create(shop.paths.accounts, { metadata: { name: 'admin' }, stringData })
  await place.admin.create(setsIn(shop.db), {
    apiVersion: API_VERSION,
    kind: 'AccountSet',
    metadata: { name: 'orders' },
    spec: {
      server: {
        engine: 'postgresql',
        adminSecret: 'admin',
        host,
        port,
        database,
        tls: { caSecret: 'admin' },
      },
      accounts: [
        { name: 'web', role: 'app', deliverTo: `${shop.namespace}/orders` },
        { name: 'jane', role: 'app' },
        { name: 'joe', role: 'app' },
        { name: 'legacy', role: 'app', adopt: true },
      ],
      teams: [{ name: 'analysts', role: 'app', maxTTL: '1h' }],
    },
  })
}

beforeAll(async () => {
  place = await startPlace()
  await place.plane.apply(await build('deploy/operator', place.plane))
  await place.plane.kubectl(['wait', '--for=condition=Established', 'crd', '--all'])
  postgres = await startPostgresql('conda-forge', { imitatesRds: true })
  await postgres.asAdmin(`CREATE USER legacy PASSWORD '${LEGACY.password}';
    GRANT legacy TO mintonce WITH ADMIN TRUE, INHERIT FALSE, SET FALSE`)
  lookupUser = await createLookupUser(postgres)
  pgbouncer = await startPgbouncer(postgres, { users: [lookupUser, LEGACY] })

  shop = await openShop(place, { accounts: ['orders.web-a', 'orders.web-b'], roles: [], hasAccounts: false })
  await createAccountSet()
  await start('operator')
  page = await follow('docs/databases/pgbouncer.md', place.plane, (block) =>
    block
      .replaceAll('-n db', `-n ${shop.db}`)
      .replace('pgbouncer.db.svc:6432', `127.0.0.1:${pgbouncer.port}`),
  )
})
afterAll(async () => {
  await Promise.all(programs.map((program) => program.stop()))
  await Promise.all([page?.remove(), pgbouncer?.stop(), postgres?.stop(), place?.stop()])
})

async function issue(verb: 'mint' | 'revoke', account: string): Promise<Login> {
  const address = { namespace: shop.db, name: `orders.${account}` }
  const answer: Anything = await place.mintonce[verb](address)
  expect(answer).toMatchObject({ ok: true })
  const readApplied = async () => Object(await place.mintonce.get(address)).value.status.conditions[0]
  await expect.poll(readApplied, SOON).toMatchObject({ status: 'True' })
  secrets.push(answer.value.status.password)
  return answer.value.status
}

const runQuery = async ({ username, password }: Login) =>
  runOnce(await pgbouncer.connect(username, password), 'SELECT 1')
const REJECTED = 'authentication failed'

test('the page sets up a PgBouncer whose lookup user cannot read pg_shadow', async () => {
  const { username, password } = lookupUser
  const asLookupUser = await postgres.connect(username, password, { database: 'postgres' })
  await expect(runOnce(asLookupUser, 'TABLE pg_shadow')).rejects.toThrow('permission denied')

  await page.run('#pgbouncer-enable')
  await expect.poll(() => page.run('#pgbouncer-message'), SOON).toContain('cannot create a schema')
  await asAdministrator(postgres, /SET .*;/.exec(await page.run('#pgbouncer-message'))?.[0] ?? '')
  const [, ...settings] = (await page.run('#pgbouncer-settings')).trim().split('\n')
  const withoutOwnSettings = pgbouncerIniFor(postgres).replace(/^; Your own settings\n(.+\n)+\n?/gm, '')
  expect(settings).toEqual(withoutOwnSettings.trim().split('\n'))
  await page.run('#pgbouncer-client-host')

  await runQuery(await issue('mint', 'jane'))
  await runQuery(await issue('mint', 'analysts'))
})

test('an adopted user keeps working through auth_file, which then hides its minted password until a restart', async () => {
  await runQuery(LEGACY)
  const minted = await issue('mint', 'legacy')
  await expect(runQuery(minted)).rejects.toThrow(REJECTED)
  await pgbouncer.reload({ users: [lookupUser] })
  await expect(runQuery(minted)).rejects.toThrow(REJECTED)
  await pgbouncer.restart({ users: [lookupUser] })
  await runQuery(minted)
})

/** Four clients that log in again for each query, and one that keeps its connection. */
function startLoad(login: Login, tally: { queries: number; failures: string[] }) {
  let isStopped = false
  async function repeat(work: () => Promise<unknown>): Promise<void> {
    for (; !isStopped; await sleep(200))
      await work().then(
        () => tally.queries++,
        (error) => tally.failures.push(`${login.username}: ${error}`),
      )
  }
  const kept = pgbouncer.connect(login.username, login.password)
  const loops = [repeat(async () => (await kept).query('SELECT 1'))]
  while (loops.length < 5) loops.push(repeat(() => runQuery(login)))
  return async () => {
    isStopped = true
    await Promise.all(loops)
    await runOnce(await kept)
  }
}

/** Replaces the Deployment's pod whenever the Login controller restarts it. */
function runApplication() {
  const tally = { queries: 0, failures: [] as string[], usernames: [] as string[] }
  let pod:
    | { readonly name: string; readonly restart: unknown; readonly stop: () => Promise<void> }
    | undefined
  let isOver = false

  async function rollOut(): Promise<void> {
    const { metadata, spec } = await place.admin.get(shop.paths.deployment)
    const { annotations } = spec.template.metadata
    const login = await shop.delivered()
    if (!login || (pod && pod.restart === annotations?.[RESTART])) return
    const old = pod
    const name = `orders-${tally.usernames.push(login.username)}`
    const owner = {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      name: 'orders',
      uid: metadata.uid,
      controller: true,
    }
    await shop.startPod(name, { annotations, ownerReferences: [owner] })
    pod = { name, restart: annotations?.[RESTART], stop: startLoad(login, tally) }
    if (!old) return
    // Both pods serve for a while, as in a rolling update.
    await sleep(2000)
    await old.stop()
    await shop.stopPod(old.name)
  }
  const running = (async () => {
    for (; !isOver; await sleep(250)) await rollOut()
    await pod?.stop()
  })()
  onTestFinished(() => {
    isOver = true
    return running
  })
  return tally
}

async function readLoginReason(): Promise<string | undefined> {
  const { metadata, status } = await shop.login()
  return status.observedGeneration === metadata.generation ? status.conditions[0].reason : undefined
}

const secondsSince = (start: number): string => `${((performance.now() - start) / 1000).toFixed(1)} s`

test('an application under load has no failed login during two rotations', { timeout: 420_000 }, async ({
  annotate,
}) => {
  await start('deliver')
  await expect.poll(readLoginReason, SOON).toBe('Delivered')
  const { data } = await place.admin.get(shop.paths.secret)
  expect(decode(data.port)).toBe(String(pgbouncer.port))
  const tally = runApplication()
  await expect.poll(() => tally.queries, SOON).toBeGreaterThan(20)

  for (const request of [1, 2]) {
    const [old, queries, startedAt] = [await shop.delivered(), tally.queries, performance.now()]
    await shop.edit({ rotation: { request } })
    await expect.poll(readLoginReason, TWO_MINUTES).toBe('Delivered')
    await annotate(`rotation ${request}: ${secondsSince(startedAt)}, ${tally.queries - queries} queries`)
    expect(tally.queries).toBeGreaterThan(queries)
    await expect(runQuery(old as Login)).rejects.toThrow(REJECTED)
  }
  expect([...new Set(tally.usernames)]).toEqual(['web-a', 'web-b'])
  expect(tally.failures).toEqual([])
})

test('client_idle_timeout disconnects a revoked idle client', { timeout: 240_000 }, async ({ annotate }) => {
  const login = await issue('mint', 'joe')
  const idle = await pgbouncer.connect(login.username, login.password)
  await idle.query('SELECT 1')
  const idleSince = performance.now()
  await issue('revoke', 'joe')
  await expect(runQuery(login)).rejects.toThrow(REJECTED)

  const readLog = async () => (await pgbouncer.log()).match(/my_app\/joe@.*/g)?.join('\n')
  await expect.poll(readLog, TWO_MINUTES).toContain('closing because: client_idle_timeout')
  await annotate(`disconnected ${secondsSince(idleSince)} after its last query`)
  await runQuery(await issue('mint', 'joe'))
  await expect(idle.query('SELECT 1')).rejects.toThrow()
})

test('a revoked client cannot query, and its attempt briefly blocks the next password', async ({
  annotate,
}) => {
  const login = await issue('mint', 'joe')
  const connect = () => pgbouncer.connect(login.username, login.password)
  const [active, idle] = [await connect(), await connect()]
  onTestFinished(idle.close)
  await issue('revoke', 'joe')
  await expect(active.query('SELECT 1')).rejects.toThrow(REJECTED)

  const next = await issue('mint', 'joe')
  const appliedAt = performance.now()
  await expect(runQuery(next)).rejects.toThrow('server_login_retry')
  await expect.poll(() => runQuery(next).then(() => true), SOON).toBe(true)
  await annotate(`the new password worked after ${secondsSince(appliedAt)}`)
  // This is why the leak procedure restarts PgBouncer before the next mint.
  expect(await idle.query('SELECT session_user')).toEqual([{ session_user: 'joe' }])
})

test('removing the field deletes the rows, and nothing has shown a password or a verifier', async () => {
  const { items } = await place.admin.get(shop.paths.accounts)
  secrets.push(...items.map(({ data }: Anything) => decode(data.password ?? '')), ...place.passwords)
  const shown = JSON.stringify([
    await place.admin.get(setsIn(shop.db)),
    await place.admin.get('/apis/events.k8s.io/v1/events'),
    ...programs.map(({ output }) => output()),
  ])
  expect(secrets.filter((secret) => secret && shown.includes(secret))).toEqual([])

  await page.run('#pgbouncer-disable')
  await expect.poll(() => postgres.asAdmin('TABLE mintonce_pooler.verifiers'), SOON).toEqual([])
  expect(page.left()).toEqual([])
})
