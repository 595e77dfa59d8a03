/** The rotations that nobody has requested, under a running application: on a schedule, and after a restore. */
import { afterAll, beforeAll, expect, type TestContext, test, vi } from 'vitest'
import { runOnce } from '../../support/databases/server.ts'
import type { Anything } from '../../support/kube.ts'
import { NO_LOGIN, SOON } from '../import-shop.ts'
import { type Application, deployApplication, type Edit } from './application.ts'
import { connectTo } from './kubelet.ts'
import { ADMIN_PASSWORD, type Engine, type Site, startSite } from './site.ts'

vi.setConfig({ testTimeout: 900_000, maxConcurrency: 3 })

let site: Site
const stops: (() => Promise<unknown>)[] = []
beforeAll(async () => {
  site = await startSite(stops)
})
afterAll(async () => {
  for (const stop of stops.toReversed()) await stop()
})

const ENGINES = ['postgresql', 'mariadb'] as const

async function listEvents({ id }: Application): Promise<readonly Anything[]> {
  return (await site.place.admin.get(`/api/v1/namespaces/${id}/events`)).items
}

async function expectSuccess(shop: Application, program: string, ...args: readonly string[]) {
  const { code, stderr } = await shop.run(program, ...args)
  expect(code, stderr).toBe(0)
}

/** Grants a table to the active user only, and returns once the schedule has fired. */
async function deployBlocked(engine: Engine, context: TestContext) {
  const given: Edit = ({ set }) => Object.assign(set.spec.accounts[0], { access: 'write' })
  const shop = await deployApplication(site, { engine, hasPool: false, given }, context)
  const { server } = site[engine]
  // The access level covers neither a superuser's table on PostgreSQL nor another database on MariaDB.
  const table = engine === 'postgresql' ? 'prices' : `${shop.id}x.prices`
  const asAdmin = async (sql: string) =>
    engine === 'postgresql'
      ? runOnce(await server.connect('mintonce', ADMIN_PASSWORD, { database: shop.id }), sql)
      : server.asAdmin(sql)
  const quote = engine === 'postgresql' ? '"' : '`'
  const grantTo = (suffix: string) =>
    asAdmin(`GRANT SELECT ON ${table} TO ${quote}${shop.id}-web-${suffix}${quote}`)
  const readPrices = async (uri: string) => runOnce(await connectTo(server, uri), `SELECT * FROM ${table}`)
  if (engine === 'mariadb') await asAdmin(`CREATE DATABASE ${shop.id}x`)
  await asAdmin(`CREATE TABLE ${table} (amount int)`)
  const uri = await shop.readUri()
  await expect(readPrices(uri)).rejects.toThrow(/denied/)
  await grantTo('a')

  const next = new Date(Date.now() + 60_000)
  const schedule = `${next.getUTCMinutes()} ${next.getUTCHours()} * * *`
  await shop.sync(({ login }) => Object.assign(login.spec, { rotation: { schedule } }))
  await vi.waitFor(() => expect(Date.now()).toBeGreaterThan(next.setUTCSeconds(0)), { timeout: 61_000 })
  await shop.reaches('login', 'RotationBlocked')
  return { shop, uri, grantTo, readPrices }
}

test.concurrent.for(ENGINES)(
  'a grant to one user blocks the schedule visibly, until both have it: %s',
  async (engine, context) => {
    const { shop, uri, grantTo, readPrices } = await deployBlocked(engine, context)
    await shop.serveRequests()
    expect(await shop.readUri()).toBe(uri)
    await readPrices(uri)
    const event = { type: 'Warning', reason: 'RotationBlocked', message: expect.stringContaining('prices') }
    expect(await listEvents(shop)).toContainEqual(expect.objectContaining(event))
    expect(await shop.run('mintonce', 'doctor')).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/RotationBlocked.*prices/),
    })

    await grantTo('b')
    await shop.becomesHealthy()
    await readPrices(await shop.readUri())
    await expect(shop.logIn(uri)).rejects.toThrow(NO_LOGIN)
    expect(shop.failures).toEqual([])
  },
)

const COMMANDS = [
  'mintonce rotate orders --wait',
  'mintonce rotate orders --leaked',
  'kubectl-revoke orders.web-a --wait=2m',
]

test.concurrent.for(ENGINES.flatMap((engine) => COMMANDS.map((line) => [engine, line] as const)))(
  'a blocked schedule on %s does not hold up %s',
  async ([engine, line], context) => {
    const [program = '', ...args] = line.split(' ')
    const { shop, uri } = await deployBlocked(engine, context)
    await expectSuccess(shop, program, ...args)
    await expect(shop.logIn(uri)).rejects.toThrow(NO_LOGIN)
    if (program === 'mintonce') await shop.logIn(await shop.readUri())
  },
)

const SHAPES = [
  ['two users on PostgreSQL', 'postgresql', false],
  ['two users on MariaDB', 'mariadb', false],
  ['dualPassword on MariaDB', 'mariadb', true],
] as const

const RESTORES = SHAPES.flatMap(([name, ...shape]) => [
  [`${name}, under pods that have a later password`, ...shape, false] as const,
  [`${name}, into a new cluster`, ...shape, true] as const,
])

test.concurrent.for(RESTORES)(
  'a Login that is restored with a retired password rotates once: %s',
  async ([, engine, dualPassword, isNewCluster], context) => {
    const given: Edit = ({ set }) => dualPassword && Object.assign(set.spec.accounts[0], { dualPassword })
    const shop = await deployApplication(site, { engine, hasPool: false, given }, context)
    const { admin } = site.place
    const secrets = `/api/v1/namespaces/${shop.id}/secrets`
    await expectSuccess(shop, 'mintonce', 'rotate', 'orders', '--wait')
    const retired = await shop.readUri()
    const { items: backup } = await admin.get(secrets)
    await expectSuccess(shop, 'mintonce', 'rotate', 'orders', '--wait')
    await expect(shop.logIn(retired)).rejects.toThrow(NO_LOGIN)

    if (isNewCluster) await shop.loseCluster()
    else {
      await shop.sync((manifests) => delete manifests.set && delete manifests.login)
      await admin.remove(secrets)
    }
    for (const { metadata, ...secret } of backup) {
      const { name, labels, annotations } = metadata
      await admin.create(secrets, { ...secret, metadata: { name, labels, annotations } })
    }
    // While rotations are suspended, the restored password must work.
    await shop.sync(({ login }) => Object.assign(login.spec, { rotation: { suspend: true } }))
    await vi.waitFor(() => shop.logIn(retired), SOON)
    await shop.serveRequests()
    await shop.becomesHealthy()
    await shop.serveRequests()
    shop.failures.length = 0

    await shop.sync()
    await vi.waitFor(async () => expect(await shop.readUri()).not.toBe(retired), SOON)
    const uri = await shop.readUri()
    await shop.becomesHealthy()
    await shop.serveRequests()
    await shop.logIn(uri)
    await expect(shop.logIn(retired)).rejects.toThrow(NO_LOGIN)
    expect([await shop.readUri(), shop.failures]).toEqual([uri, []])
  },
)
