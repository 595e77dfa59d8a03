/** `doctor` on what the real helper and a real API server write. test/unit/cli/doctor/accounts.test.ts has the many cases. */
import { randomBytes } from 'node:crypto'
import { delimiter, dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { examine } from '../../cli/doctor/doctor.ts'
import { openKubeconfig } from '../../cli/shared/k8s/node-kubeconfig.ts'
import { startLoginController } from '../../controllers/logins/controller.ts'
import { historyIn, secretOf } from '../contract/template-controller.ts'
import { GROUP } from '../support/control-plane/aggregated.ts'
import {
  createLoginController,
  DELIVER_TO,
  openShop,
  type Place,
  runningShop,
  startPlace,
} from '../support/control-plane/logins-place.ts'
import { command } from '../support/processes/command.ts'
import { buildPlugins } from '../support/processes/plugins.ts'

const SOON = { timeout: 120_000, interval: 200 }

let place: Place
beforeAll(async () => {
  place = await startPlace()
})
afterAll(() => place?.stop())

/** What `doctor` reports about Logins. The Deployment of the Login controller does not run, so its findings are left out. */
async function complaints(namespace?: string) {
  const findings = await examine((await openKubeconfig({ path: place.plane.kubeconfig })).fetch, namespace)
  return findings.filter(
    ({ level, check, object }) =>
      level !== 'ok' && ['accounts', 'logins'].includes(check) && object !== 'deployment/mintonce-logins',
  )
}

test('an obstacle is listed once, although Ready, Rotatable and the checks all report it', async () => {
  const { shop, helper } = await runningShop(place)
  await place.admin.change(shop.paths.deployment, ({ spec }) => {
    const env = [{ name: 'PASSWORD', valueFrom: { secretKeyRef: { name: 'orders', key: 'password' } } }]
    spec.replicas = 1
    spec.template.spec.containers = [{ name: 'app', image: 'app', env }]
  })
  await shop.edit({ rotation: { request: 2 } })
  await helper.until('RotationBlocked')
  expect(await complaints(shop.namespace)).toMatchObject([
    { level: 'error', problem: expect.stringMatching(/^RotationBlocked .* but not the username/) },
  ])
})

test('the remedy for an account whose Login was deleted revokes its password and frees the account', async () => {
  const { shop } = await runningShop(place)
  expect(await complaints(shop.db)).toEqual([])
  await place.admin.remove(shop.paths.login)
  const found = await complaints(shop.db)
  expect(found).toMatchObject([{ level: 'warning', object: `credential/a in ${shop.db}` }])
  expect(await shop.lockedOut()).toEqual([])

  const plugins = await buildPlugins()
  onTestFinished(plugins.remove)
  const { kubeconfig, folder, binaries } = place.plane
  const env = {
    KUBECONFIG: kubeconfig,
    KUBECACHEDIR: join(folder, 'kubectl-cache'),
    PATH: [plugins.bin, dirname(binaries.kubectl), process.env.PATH].join(delimiter),
  }
  // The remedy waits for the engine, which applies the revocation only when `lockedOut` is called.
  const remedy = command('sh', ['-c', found[0]?.remedy ?? ''], { env })
  await expect.poll(() => shop.lockedOut(), SOON).toContain('the Secret')
  expect(await remedy).toMatchObject({ code: 0 })
  expect((await shop.credential('a')).spec.deliverTo).toBeUndefined()
  expect(await complaints(shop.db)).toEqual([])
})

/** The verifier of a password that only Cozystack knows. */
const platformVerifier = () => {
  const random = (bytes: number) => randomBytes(bytes).toString('base64')
  return btoa(`SCRAM-SHA-256$4096:${random(16)}$${random(32)}:${random(32)}`)
}

test('the consent of a CredentialTemplate lets a Login rotate after Cozystack has rebuilt the Secret', async () => {
  const { admin } = place
  const shop = await openShop(place, { accounts: ['a'], hasAccounts: false })
  const templates = `/apis/cozystack.io/v1alpha1/namespaces/${shop.db}/credentialtemplates`
  const secret = `${shop.paths.accounts}/a.account`
  const annotations = { [DELIVER_TO]: `${shop.namespace}/orders` }
  const template = await admin.create(templates, {
    apiVersion: 'cozystack.io/v1alpha1',
    kind: 'CredentialTemplate',
    metadata: { name: 'a', annotations },
    spec: {
      username: 'a',
      format: { name: 'scram-sha-256' },
      secret: { labels: { 'cnpg.io/reload': 'true' } },
    },
  })
  const rebuilt = (operation: string, current?: object) => {
    const entry = { operation, at: new Date().toISOString().replace(/\.\d+/, ''), by: 'platform' }
    return secretOf(template, platformVerifier(), [entry, ...historyIn(current)])
  }
  await admin.create(shop.paths.accounts, rebuilt('Create'))
  await admin.change(secret, ({ metadata }) => Object.assign(metadata.annotations, annotations))

  const stop = new AbortController()
  onTestFinished(() => stop.abort())
  const { services, fetch } = createLoginController(place, shop)
  const options = {
    namespaces: [shop.namespace],
    watchedGroup: GROUP,
    resyncMs: 600_000,
    signal: stop.signal,
  }
  startLoginController({ ...services, ...options, fetch })
  async function step(): Promise<string | false> {
    await shop.tick()
    const { metadata, status } = await shop.login()
    return status?.observedGeneration === metadata.generation && status.conditions[0].reason
  }
  // doctor compares a Login with its accounts only if it reads both namespaces.
  const ofShop = async () =>
    (await complaints()).filter(({ object }) =>
      [shop.namespace, shop.db].includes(object.split(' in ')[1] ?? ''),
    )
  await expect.poll(step, SOON).toBe('Delivered')

  await admin.change(secret, (current) => {
    const { metadata, data } = rebuilt('Revoke', current)
    Object.assign(current, { data, metadata: { ...current.metadata, ...metadata } })
  })
  await expect.poll(step, SOON).toBe('Revoked')
  expect(await shop.lockedOut()).toContain('the Secret')

  await shop.edit({ rotation: { request: 1 } })
  await expect.poll(step, SOON).toBe('Delivered')
  expect(shop.works(await shop.delivered())).toBe(true)
  expect(await shop.lockedOut()).toEqual([])
  expect((await admin.get(secret)).metadata.annotations[DELIVER_TO]).toBeUndefined()
  expect(await ofShop()).toEqual([])

  await admin.change(`${templates}/a`, ({ metadata }) => delete metadata.annotations)
  expect(await ofShop()).toContainEqual(
    expect.objectContaining({ level: 'error', problem: 'CredentialTemplate "a" does not name this Login' }),
  )
})
