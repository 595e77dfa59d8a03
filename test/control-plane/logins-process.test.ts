/** `mintonce deliver` as a process, with its watches and timers. */

import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { startLoginController } from '../../controllers/logins/controller.ts'
import { GROUP } from '../support/control-plane/aggregated.ts'
import {
  API_VERSION,
  accountSecret,
  createLoginController,
  openShop,
  type Place,
  type Shop,
  startPlace,
} from '../support/control-plane/logins-place.ts'
import type { Anything } from '../support/kube.ts'
import { describedMetrics, metricsIn } from '../support/pages/metrics.ts'
import { runCommand } from '../support/processes/cli.ts'
import { startProgram } from '../support/processes/program.ts'
import { sized } from '../support/soak.ts'
import { builtFile } from '../support/tools/own-build.ts'

const SOON = { timeout: 60_000, interval: 200 }

let place: Place
beforeAll(async () => {
  place = await startPlace()
})
afterAll(() => place?.stop())

async function start(flags: readonly string[] = [], kubeconfig = place.kubeconfig) {
  const helper = await startProgram(
    [
      process.execPath,
      await builtFile('cli.js'),
      'deliver',
      `--kubeconfig=${kubeconfig}`,
      '--port=0',
      ...flags,
    ],
    {
      ready: /"event":"started".*"port":(\d+)/,
      env: { MINTONCE_LISTEN_ADDRESS: '127.0.0.1', MINTONCE_LOG_LEVEL: 'debug' },
    },
  )
  onTestFinished(async () => {
    await helper.stop()
    expect([...place.passwords].filter((password) => helper.output().includes(password))).toEqual([])
  })
  return { ...helper, get: (path: string) => fetch(`http://127.0.0.1:${helper.found[1]}${path}`) }
}

/** Keeps the engine and the rollout going during the test. Returns who was locked out at any time. */
function run(shop: Shop): readonly unknown[] {
  const lockedOut: unknown[] = []
  let isOver = false
  const running = (async () => {
    for (; !isOver; await sleep(50)) {
      await shop.tick()
      lockedOut.push(...(await shop.lockedOut()))
    }
  })()
  onTestFinished(() => {
    isOver = true
    return running
  })
  return lockedOut
}

const reaches = (shop: Shop, reason: string, name?: string) =>
  expect
    .poll(async () => {
      const { metadata, status } = await shop.login()
      return (
        status.observedGeneration === metadata.generation && [
          status.conditions[0].reason,
          name && status.active?.name,
        ]
      )
    }, SOON)
    .toEqual([reason, name])

test('two concurrent Login controllers rotate several times without downtime', async () => {
  const requests = sized({ usual: [1, 2], soak: [1, 2, 3, 4, 5] })
  const shop = await openShop(place)
  const lockedOut = run(shop)
  await Promise.all([start(['-n', shop.namespace]), start(['-n', shop.namespace])])
  await reaches(shop, 'Delivered')
  const { revision } = (await shop.login()).status.active
  for (const request of requests) {
    const old = await shop.delivered()
    await shop.edit({ rotation: { request } })
    await reaches(shop, 'Delivered')
    expect([shop.works(await shop.delivered()), shop.works(old)]).toEqual([true, false])
  }
  expect([lockedOut, (await shop.login()).status.active.revision]).toEqual([[], revision + requests.length])
})

test('watches detect a deleted Secret, a forced password and a revocation despite invalid Logins, and metrics are exported', async () => {
  const [shop, wrong] = await Promise.all([openShop(place), openShop(place, { hasAccounts: false })])
  await wrong.createSecret({ metadata: { name: 'taken' } })
  for (let number = 0; number < 30; number += 1) {
    await place.admin.create(wrong.paths.login.replace(/\/orders$/, ''), {
      apiVersion: API_VERSION,
      kind: 'Login',
      metadata: { name: `wrong-${number}` },
      spec: {
        credentials: { namespace: 'nowhere', names: ['a'] },
        secret: { name: number % 2 ? 'taken' : `own-${number}` },
      },
    })
  }
  run(shop)
  const helper = await start()
  await reaches(shop, 'Delivered', 'a')
  await place.admin.remove(shop.paths.secret)
  await reaches(shop, 'Delivered', 'b')
  await place.mintonce.mint({ namespace: shop.db, name: 'b' }, { force: true })
  await reaches(shop, 'Delivered', 'a')
  await place.mintonce.revoke({ namespace: shop.db, name: 'a' })
  await reaches(shop, 'Revoked', 'a')
  await reaches(wrong, 'WaitingForAccount')

  const table = (await place.plane.kubectl(['-n', shop.namespace, 'get', 'logins'])).stdout
  expect(table).toMatch(
    /^NAME +READY +REASON +CREDENTIAL +LAST ROTATION +NEXT ROTATION +WAITING FOR +AGE +DEGRADED\norders +False +Revoked +a +\d+s/,
  )
  for (const path of ['/livez', '/readyz']) expect((await helper.get(path)).status).toBe(200)
  const scrape = async () => (await helper.get('/metrics')).text()
  const labels = `namespace="${shop.namespace}",login="orders"`
  await expect.poll(scrape, SOON).toContain(`mintonce_login_stuck{${labels},reason="Revoked"} 1\n`)
  const metrics = await scrape()
  expect(metrics).toMatch(new RegExp(`^mintonce_login_password_age_seconds{${labels}} \\d`, 'm'))
  expect(metrics).toContain('mintonce_login_rotations_total{cause="repair"} 2\n')
  expect(metrics).toContain('\nmintonce_login_helper_ready 1\n')
  expect(metrics).not.toContain('reason="WaitingForAccount"')
  expect(metricsIn(metrics)).toEqual(describedMetrics('loginController'))
  expect(await helper.stop('SIGTERM')).toBe(0)
  for (const line of helper.output().trim().split('\n'))
    expect(JSON.parse(line)).toMatchObject({
      time: expect.any(String),
      level: expect.any(String),
      event: expect.any(String),
    })
})

test('a rotation that is 90 days away causes no API calls now, and fires on time', async () => {
  const due = new Date(Date.now() + 90 * 86_400_000)
  due.setUTCHours(0, 0, 0, 0)
  const schedule = `0 0 ${due.getUTCDate()} ${due.getUTCMonth() + 1} *`
  const shop = await openShop(place, { spec: { rotation: { schedule } } })
  run(shop)
  let calls = 0
  const { services, fetch, until } = createLoginController(place, shop, (call) => {
    calls += 1
    return call()
  })
  await until()
  const stop = new AbortController()
  const options = {
    namespaces: [shop.namespace],
    watchedGroup: undefined,
    resyncMs: 600_000,
    signal: stop.signal,
  }
  const helper = startLoginController({ ...services, ...options, fetch })
  onTestFinished(() => stop.abort())
  await expect.poll(helper.isReady, SOON).toBe(true)
  const callsInASecond = async () => {
    calls = 0
    return sleep(1000).then(() => calls)
  }
  await expect.poll(callsInASecond, SOON).toBe(0)

  // A resync would give the Login this last pass before its time.
  shop.controls.clockAheadMs = due.getTime() - Date.now() - 2000
  await shop.edit({ settleSeconds: 5 })
  await reaches(shop, 'Delivered', 'b')
  expect(Date.parse((await shop.login()).status.lastRotationTime)).toBeGreaterThanOrEqual(due.getTime())
})

test('without permission to watch, the controller is not ready and reports why', async () => {
  const helper = await start([], await place.kubeconfigOf('default', 'default'))
  await expect.poll(helper.output, SOON).toContain('logins (403): check its roles')
  expect((await helper.get('/readyz')).status).toBe(503)
  expect(await (await helper.get('/metrics')).text()).toContain('\nmintonce_login_helper_ready 0\n')
})

const once = (shop: Shop, ...flags: readonly string[]) =>
  runCommand(['deliver', '--kubeconfig', place.kubeconfig, '--once', '--namespace', shop.namespace, ...flags])

test('--once finishes a rotation in its namespace only, and exits with 1 while a Login is not ready', async () => {
  const [shop, other] = await Promise.all([openShop(place), openShop(place)])
  run(shop)
  expect(await once(shop)).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/\/orders +Delivered +Secret orders/),
  })
  await shop.edit({ rotation: { request: 1 } })
  expect(await once(shop)).toMatchObject({ code: 0 })
  expect([await shop.origins(), await other.mints()]).toEqual([['Revoked', 'Minted'], 0])
  expect(await once({ ...shop, namespace: 'mistyped' })).toMatchObject({
    code: 1,
    stdout: 'no Logins found\n',
  })
  expect(await once(other, '--timeout=1s')).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('WaitingForEngine'),
  })
})

test("a tenant's Login controller calls the mint service directly, authorized by its own token", async () => {
  const shop = await openShop(place, { hasAccounts: false })
  for (const name of ['a', 'b']) await place.admin.create(shop.paths.accounts, accountSecret(name))
  run(shop)
  const tokenFile = join(place.plane.folder, 'tenant.token')
  await writeFile(tokenFile, `${await place.plane.tokenOf(shop.namespace, 'app', ['mintonce'])}\n`)
  const server = [`--server=https://localhost:${place.entry.port}`, `--ca-file=${place.plane.caFile}`]
  const flags = [...server, `--token-file=${tokenFile}`, `--group=${GROUP}`]
  const reason = async (...more: readonly string[]) => (await once(shop, ...flags, ...more)).stdout

  expect(await reason('--consent=rbac')).toMatch(/CallFailed .*cannot get resource "credentials"/)
  const bind = `-n ${shop.db} create rolebinding tenant --clusterrole=mintonce:logins:accounts --serviceaccount=${shop.namespace}:app`
  await place.plane.kubectl(bind.split(' '))
  expect(await reason()).toContain('WaitingForAccount')
  expect(await reason('--consent=rbac')).toContain('Delivered')
  const [{ by }]: Anything = (await shop.credential('a')).status.history
  expect(by).toBe(`system:serviceaccount:${shop.namespace}:app`)
})
