/** The deliveries that would lock out a pod, a copy of the Secret or the operator, and what the Login does instead. */
import { afterAll, beforeAll, expect, type TestContext, test, vi } from 'vitest'
import { LOGIN_LABEL } from '../../../controllers/logins/secret/secret.ts'
import { type Anything, decode } from '../../support/kube.ts'
import { NO_LOGIN, SOON } from '../import-shop.ts'
import { type Application, deployApplication, type Edit } from './application.ts'
import { pathOf } from './manifests.ts'
import { type Site, startSite } from './site.ts'

vi.setConfig({ testTimeout: 900_000, maxConcurrency: 4 })

let site: Site
const stops: (() => Promise<unknown>)[] = []
beforeAll(async () => {
  site = await startSite(stops)
})
afterAll(async () => {
  for (const stop of stops.toReversed()) await stop()
})

/** Without a pool, no session holds up the revocation of the old password. */
const deploy = (context: TestContext, given?: Edit) =>
  deployApplication(site, { engine: 'postgresql', hasPool: false, given }, context)

/** Returns the edit for a schedule that fires once, within a minute. */
function scheduleSoon(): Edit {
  const next = new Date(Date.now() + 60_000)
  const schedule = `${next.getUTCMinutes()} ${next.getUTCHours()} * * *`
  return ({ login }) => Object.assign(login.spec, { rotation: { schedule } })
}

const inTurn =
  (...edits: readonly Edit[]): Edit =>
  (...args) =>
    edits.map((edit) => edit(...args))

async function readConditions({ id }: Application, name = 'orders'): Promise<Record<string, Anything>> {
  const path = `/apis/delivery.credentials.cozystack.io/v1alpha1/namespaces/${id}/logins/${name}`
  const { conditions } = (await site.place.admin.get(path)).status
  return Object.fromEntries(conditions.map((condition: Anything) => [condition.type, condition]))
}

const withoutRestarts: Edit = ({ login }) => Object.assign(login.spec, { restart: false, overlapSeconds: 0 })

async function deployWaitingForPods(context: TestContext) {
  const shop = await deploy(context, withoutRestarts)
  const old = await shop.readUri()
  await shop.sync(scheduleSoon())
  await shop.reaches('login', 'WaitingForPods')
  await shop.serveRequests()
  await shop.logIn(old)
  return { shop, old }
}

test.concurrent('with restart: false, a password in a variable works until its pods are gone', async (context) => {
  const { shop, old } = await deployWaitingForPods(context)
  expect((await readConditions(shop)).Ready.message).toContain('rollout restart deployment/orders')

  await shop.replaceAllPods()
  await shop.becomesHealthy()
  await expect(shop.logIn(old)).rejects.toThrow(NO_LOGIN)
  expect(shop.failures).toEqual([])
})

test.concurrent('a leak does not wait for those pods', async (context) => {
  const { shop, old } = await deployWaitingForPods(context)
  const unread = await shop.readUri()
  await shop.run('mintonce', 'rotate', 'orders', '--leaked')
  for (const uri of [old, unread]) await expect(shop.logIn(uri)).rejects.toThrow(NO_LOGIN)
  await shop.logIn(await shop.readUri())
})

test.concurrent('with one account, such pods block the schedule', async (context) => {
  const oneAccount: Edit = ({ set, login }) => {
    set.spec.accounts[0].users = 1
    login.spec.credentials.names = ['orders.web']
  }
  const shop = await deploy(context, inTurn(withoutRestarts, oneAccount))
  await shop.sync(scheduleSoon())
  await shop.reaches('login', 'RotationBlocked')
  await shop.serveRequests()
  expect(shop.failures).toEqual([])
})

/** Leaves a copy of the password as its only user, and returns once the schedule has fired. */
async function deployCopy(context: TestContext) {
  const shop = await deploy(context)
  const copy = await shop.readUri()
  const withoutReader: Edit = (manifests) => delete manifests.deployment
  await shop.sync(withoutReader)
  const pods = `/api/v1/namespaces/${shop.id}/pods`
  await vi.waitFor(async () => expect((await site.place.admin.get(pods)).items).toEqual([]), SOON)
  const scheduled = inTurn(withoutReader, scheduleSoon())
  await shop.sync(scheduled)
  await shop.reaches('login', 'RotationBlocked')
  await shop.logIn(copy)
  return { shop, copy, scheduled }
}

test.concurrent('without a reader, the schedule is blocked until overlapSeconds is set', async (context) => {
  const { shop, copy, scheduled } = await deployCopy(context)
  const { Ready, Rotatable, Stalled } = await readConditions(shop)
  // A GitOps tool would not create a workload after a Login that is unready or stalled.
  expect([Ready.status, Stalled]).toEqual(['True', undefined])
  expect(Rotatable).toMatchObject({ status: 'False', reason: 'NoReaders' })
  expect(await shop.run('mintonce', 'doctor')).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('spec.overlapSeconds'),
  })

  await shop.sync(
    inTurn(scheduled, ({ login }) => Object.assign(login.spec, { restart: false, overlapSeconds: 3600 })),
  )
  await shop.reaches('login', 'Overlapping')
  expect(await shop.readUri()).not.toBe(copy)
  for (const uri of [copy, await shop.readUri()]) await shop.logIn(uri)
})

test.concurrent.for(['--wait', '--leaked'])(
  'that does not hold up mintonce rotate %s',
  async (flag, context) => {
    const { shop, copy } = await deployCopy(context)
    const { code, stderr } = await shop.run('mintonce', 'rotate', 'orders', flag)
    expect(code, stderr).toBe(0)
    await expect(shop.logIn(copy)).rejects.toThrow(NO_LOGIN)
    await shop.logIn(await shop.readUri())
  },
)

test.concurrent('a Login does not overwrite the admin password in a Secret that has its label', async (context) => {
  const shop = await deploy(context)
  const { admin } = site.place
  const addLogin =
    (secretName: string): Edit =>
    (manifests, { id }) => {
      const entry = { name: 'jobs', username: `${id}-jobs`, access: 'read', deliverTo: `${id}/jobs` }
      manifests.set.spec.accounts.push(entry)
      manifests.admin.metadata.labels = { [LOGIN_LABEL]: 'jobs' }
      const spec = {
        credentials: { names: ['orders.jobs-a', 'orders.jobs-b'] },
        secret: { name: secretName },
      }
      Object.assign(manifests, {
        jobs: { ...manifests.login, metadata: { namespace: id, name: 'jobs' }, spec },
      })
    }
  const reaches = (reason: string) =>
    vi.waitFor(async () => expect((await readConditions(shop, 'jobs')).Ready.reason).toBe(reason), SOON)
  async function logInWith(name: string): Promise<string> {
    const metadata = { namespace: shop.id, name }
    const { data } = await admin.get(pathOf({ apiVersion: 'v1', kind: 'Secret', metadata }))
    const [username = '', password = '', host, port] = ['username', 'password', 'host', 'port'].map((key) =>
      decode(data[key]),
    )
    await shop.logIn(`postgresql://${username}:${password}@${host}:${port}/${shop.id}`)
    return username
  }

  await shop.sync(addLogin('admin'))
  await reaches('SecretUnusable')
  expect((await readConditions(shop, 'jobs')).Ready.message).toContain(
    'the admin Secret of AccountSet orders',
  )
  expect(await logInWith('admin')).toBe('mintonce')

  await shop.sync(addLogin('jobs'))
  await reaches('Delivered')
  expect([await logInWith('admin'), await logInWith('jobs')]).toEqual(['mintonce', `${shop.id}-jobs-a`])
})
