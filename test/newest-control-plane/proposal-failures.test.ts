/**
 * The twelve failure cases of the Cozystack proposal, numbered in its order. docs/mint-service/declaring-accounts.md links to it
 * and explains where the results differ. The tests stand in for Flux and the engines, which test/platform-node runs.
 */
import { hash } from 'node:crypto'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { createHttpsClient } from '../../src/k8s/node-https.ts'
import { ETL, withClickHouse } from '../contract/suite/applied.ts'
import { createSyncing, landed, type Syncing } from '../contract/syncing.ts'
import { type Answer, answerOf, createTenant, releaseOf } from '../contract/tenant.ts'
import { build } from '../support/control-plane/shipped.ts'
import { startOtherWebhook } from '../support/control-plane/webhooks.ts'
import { eventually } from '../support/eventually.ts'
import { type Anything, decode } from '../support/kube.ts'
import { startApiProxy } from '../support/network/api-proxy.ts'
import { accepts } from '../support/passwords/verify.ts'
import { succeed } from '../support/processes/command.ts'
import { ROOT } from '../support/root.ts'
import { wiringOf } from '../support/samples/wiring.ts'
import { program } from '../support/tools/programs.ts'
import { statusOf, storeRevision } from './convert-flux.ts'
import { startPart } from './convert-place.ts'
import { type Installation, installApiService, installWorker } from './installations.ts'

const ORDERS = 'postgres-orders'
const WEB = `${ORDERS}.web`
const EVENTS = 'clickhouse-events'

let installation: Installation
let acme: Syncing

const releases = (namespace = acme.namespace) =>
  `/apis/helm.toolkit.fluxcd.io/v2/namespaces/${namespace}/helmreleases`
const release = (name: string) => `${releases()}/${name}`
const orders = (users: object = { web: {} }) => releaseOf('Postgres', 'orders', { users })
const createOrders = (users?: object) => acme.admin.create(releases(), orders(users))
const changeSpec = (name: string, change: object) =>
  acme.admin.change(release(name), ({ spec }) => Object.assign(spec, change))
const report = (name: string, statusFor: (release: Anything) => object = landed) =>
  acme.admin.change(`${release(name)}/status`, (each) => Object.assign(each, { status: statusFor(each) }))
const originOf = async (credential: string) => (await acme.get(credential)).body.status.password.origin
const isStored = async (credential: string, password: string) =>
  accepts(decode((await acme.secret(credential)).data.password), password)

async function post(path: string, body: object): Promise<Answer> {
  const { adminFetch, url } = installation.plane
  const headers = { 'Content-Type': 'application/json' }
  return answerOf(
    await adminFetch(new Request(`${url}${path}`, { method: 'POST', headers, body: JSON.stringify(body) })),
  )
}

async function mint(credential: string): Promise<string> {
  const { status, body } = await acme.mint(credential)
  expect(status, body.message).toBe(201)
  return body.status.password
}

async function sync(name: string): Promise<void> {
  expect((await acme.sync(name)).body).toMatchObject({ status: 'Success' })
}

/** Renders the example chart with the release's `valuesFrom`, as the next upgrade would. */
async function renderEvents(): Promise<string> {
  const { values, valuesFrom } = (await acme.admin.get(release(EVENTS))).spec
  const _accounts: Record<string, string> = {}
  for (const { name, valuesKey, targetPath } of valuesFrom) {
    const { data } = await acme.admin.get(`/api/v1/namespaces/${acme.namespace}/secrets/${name}`)
    _accounts[targetPath.replace('_accounts.', '')] = decode(data[valuesKey])
  }
  const args = ['template', EVENTS, join(ROOT, 'examples/clickhouse-chart'), '--values', '-']
  return succeed(await program('helm'), args, { stdin: JSON.stringify({ ...values, _accounts }) })
}

/** Starts a mint request for `web`, and holds back its write until `meanwhile` has finished. */
async function mintDuring(meanwhile: () => Promise<unknown>): Promise<Answer> {
  const write = `PUT ${acme.secretPath(WEB)}`
  let writes = 0
  const resume = installation.proxy.hold((call) => call === write && ++writes === 1)
  const answer = acme.mint(WEB)
  await expect.poll(() => writes).toBe(1)
  await meanwhile().finally(resume)
  return answer
}

/** Kills a conversion command before the second call that matches, and then runs it to completion. */
async function interruptAndRepeat(
  part: 'hook' | 'job',
  write: RegExp,
  checkInterrupted: () => Promise<void>,
): Promise<void> {
  const { plane } = installation
  const proxy = await startApiProxy(createHttpsClient(plane.url, { ca: plane.ca }).fetch)
  onTestFinished(proxy.stop)
  let writes = 0
  proxy.hold((call) => write.test(call) && ++writes > 1)
  const first = await startPart(plane, part, ['--concurrency=1'], proxy.url)
  await expect.poll(() => writes > 1 || first.output()).toBe(true)
  first.kill()
  await first.ended
  await checkInterrupted()
  const second = await startPart(plane, part)
  expect(await second.ended, second.output()).toBe(0)
}

describe.each([
  ['on the worker', installWorker],
  ['behind the APIService', installApiService],
])('%s', (_, install) => {
  beforeAll(async () => {
    installation = await install()
    const { plane } = installation
    for (const folder of ['deploy/base', 'deploy/convert/hook', 'deploy/convert/job'])
      await plane.apply(await build(folder, plane))
    const probe = () => post(`${releases('default')}?dryRun=All`, orders({ '-invalid': {} }))
    await eventually('the webhooks are called', async () => (await probe()).status === 422)
  })
  afterAll(() => installation?.stop())
  beforeEach(async () => {
    const { backend } = installation
    acme = await createSyncing({ backend: () => backend, tenant: () => createTenant(backend) })
    // A conversion would also pick up the releases of earlier tests.
    return () => acme.admin.remove(releases())
  })

  test('1. minting succeeds while the operator is down, and is pending until it returns', async () => {
    const operator = await withClickHouse(acme)
    const conditions = async () => (await acme.get(ETL)).body.status.conditions
    expect(await isStored(ETL, await mint(ETL))).toBe(true)
    expect(await conditions()).toMatchObject([{ type: 'Applied', status: 'False', reason: 'Pending' }])
    await operator.applies()
    expect(await conditions()).toMatchObject([{ type: 'Applied', status: 'True' }])
  })

  test('2. a suspended ClickHouse release gets a minted password with its next upgrade', async () => {
    await acme.release('ClickHouse', 'events', { users: { etl: {} } }, { spec: { suspend: true } })
    const { body, headers } = await acme.mint(ETL)
    expect(headers.get('warning')).toContain('is suspended')
    await changeSpec(EVENTS, { suspend: false })
    expect(await renderEvents()).toContain(hash('sha256', body.status.password))
  })

  test('2. a failing ClickHouse release gets a minted password with its next upgrade', async () => {
    await acme.release('ClickHouse', 'events', { users: { etl: {} } })
    await report(EVENTS, ({ metadata }) => {
      const { conditions, history } = statusOf(metadata, '1.0.0', 1)
      return {
        history,
        conditions: conditions.map((each) => ({ ...each, status: 'False', reason: 'UpgradeFailed' })),
      }
    })
    const password = await mint(ETL)
    expect(await renderEvents()).toContain(hash('sha256', password))
  })

  test('3. a mint request in flight gets no password once the removal of its user is synced', async () => {
    await createOrders()
    const password = await mint(WEB)
    const { body } = await mintDuring(async () => {
      await changeSpec(ORDERS, { values: { users: {} } })
      await report(ORDERS)
      await sync(ORDERS)
    })
    expect(body).toMatchObject({ kind: 'Status', code: 409 })
    expect(await isStored(WEB, password)).toBe(true)
  })

  test('3. before that sync, the request in flight succeeds and later ones are 404', async () => {
    await createOrders()
    await mint(WEB)
    const { body } = await mintDuring(() => changeSpec(ORDERS, { values: { users: {} } }))
    expect((await acme.mint(WEB)).body).toMatchObject({ kind: 'Status', code: 404 })
    expect(await isStored(WEB, body.status.password)).toBe(true)
  })

  test('4. a deleted Secret blocks upgrades until minting recreates it with a new identity', async () => {
    await acme.release('ClickHouse', 'events', { users: { etl: {} } })
    await report(EVENTS)
    await mint(ETL)
    const { uid } = (await acme.get(ETL)).body.metadata
    await acme.admin.remove(acme.secretPath(ETL))
    await changeSpec(EVENTS, { values: { users: { etl: {} }, size: '2Gi' } })
    await sync(EVENTS)
    await expect(renderEvents()).rejects.toThrow(`${ETL}.account: 404`)
    const password = await mint(ETL)
    expect(await renderEvents()).toContain(hash('sha256', password))
    expect((await acme.get(ETL)).body.metadata.uid).not.toBe(uid)
  })

  test('4. a ClickHouse user that is renamed directly in the HelmRelease reaches the chart', async () => {
    await acme.release('ClickHouse', 'events', { users: { etl: {} } })
    await report(EVENTS)
    const { spec } = await changeSpec(EVENTS, { values: { users: { loader: {} } } })
    expect(spec.valuesFrom).toEqual(wiringOf(EVENTS, ['loader']))
    expect(await renderEvents()).toContain('<loader>')
  })

  test('5. the seed of a failed create request is listed, and reused by the next one', async () => {
    const other = await startOtherWebhook(installation.plane)
    const probe = async () => (await post(`${releases()}?dryRun=All`, orders())).status
    try {
      other.refuse(true)
      await expect.poll(probe).toBe(400)
      await expect(createOrders()).rejects.toThrow('not today')
    } finally {
      await other.stop()
      await expect.poll(probe).toBe(201)
    }
    const { data } = await acme.secret(WEB)
    expect((await acme.list()).body.items).toMatchObject([{ status: { password: { origin: 'NotIssued' } } }])
    expect((await acme.mint(WEB)).status).toBe(404)
    const { uid } = (await createOrders()).metadata
    await sync(ORDERS)
    expect(await acme.secret(WEB)).toMatchObject({ data, metadata: { ownerReferences: [{ uid }] } })
  })

  test('5. an orphaned password is listed, and blocks a release of that name until it is deleted', async () => {
    await createOrders()
    const password = await mint(WEB)
    await acme.admin.remove(`${release(ORDERS)}?propagationPolicy=Orphan`)
    await expect.poll(() => acme.admin.find(release(ORDERS))).toBeUndefined()
    expect((await acme.list()).body.items).toMatchObject([{ status: { password: { origin: 'Minted' } } }])
    await expect(createOrders()).rejects.toThrow(/403.*postgres-orders\.web\.account/)
    await acme.admin.remove(acme.secretPath(WEB))
    await createOrders()
    expect([await originOf(WEB), await isStored(WEB, password)]).toEqual(['NotIssued', false])
  })

  test('6. a suspended release cannot be deleted until it is resumed', async () => {
    await createOrders()
    await changeSpec(ORDERS, { suspend: true })
    await expect(acme.admin.remove(release(ORDERS))).rejects.toThrow(/403.*resume it/)
    await changeSpec(ORDERS, { suspend: false })
    await acme.admin.remove(release(ORDERS))
  })

  test.each(['postgres', 'app', 'streaming_replica', 'pg_reader', 'cnpg_reader'])(
    '7. admission rejects the PostgreSQL user %s',
    async (name) => {
      const { body } = await post(releases(), orders({ [name]: {} }))
      expect(body).toMatchObject({ code: 422, message: expect.stringContaining(`"${name}"`) })
      expect((await acme.list()).body.items).toEqual([])
    },
  )

  test('8. a restore in place keeps the Secret and its history', async () => {
    await createOrders()
    await report(ORDERS)
    await mint(WEB)
    const before = await acme.secret(WEB)
    await changeSpec(ORDERS, { suspend: true })
    await changeSpec(ORDERS, { suspend: false, values: { users: { web: {} }, bootstrap: { enabled: true } } })
    await report(ORDERS)
    await sync(ORDERS)
    expect(await acme.secret(WEB)).toEqual(before)
  })

  test('9. a restore into a new application starts with seeds', async () => {
    await createOrders()
    const password = await mint(WEB)
    await acme.release('Postgres', 'copy', {
      users: { web: {} },
      bootstrap: { enabled: true, oldName: ORDERS },
    })
    const copy = 'postgres-copy.web'
    expect([await originOf(copy), await isStored(copy, password)]).toEqual(['NotIssued', false])
    expect(await isStored(copy, await mint(copy))).toBe(true)
    expect(await isStored(WEB, password)).toBe(true)
  })

  test('10. deleting an application deletes its Secrets, but not the Event of a mint request', async () => {
    await createOrders({ web: {}, unused: {} })
    await sync(ORDERS)
    await mint(WEB)
    expect((await acme.list()).body.items).toHaveLength(2)
    await acme.admin.remove(release(ORDERS))
    await expect.poll(async () => (await acme.list()).body.items).toEqual([])
    await expect.poll(acme.reasons).toContain('CredentialIssued')
  })

  // test/unit/cli/conversion/killed.test.ts also interrupts the rotation of platform passwords.
  test('11. the next run finishes an interrupted conversion hook or job', async () => {
    const secrets = `/api/v1/namespaces/${acme.namespace}/secrets`
    const names = ['postgres-a', 'postgres-b']
    const expectOne = (suffix: string) => async () => {
      const found = await Promise.all(names.map((name) => acme.admin.find(`${secrets}/${name}${suffix}`)))
      expect(found.filter(Boolean)).toHaveLength(1)
    }
    const deploy = (name: string, version: number) =>
      report(name, ({ metadata }) => ({
        ...statusOf(metadata, `${version}.0.0`, version),
        observedGeneration: metadata.generation,
      }))
    for (const name of names) {
      await acme.admin.create(secrets, {
        metadata: { name: `${name}-credentials` },
        stringData: { web: `old-${name}` },
      })
      await acme.release('Postgres', name.replace('postgres-', ''), { users: { web: {} } })
      await deploy(name, 1)
    }
    await interruptAndRepeat('hook', /^POST .*\/secrets$/, expectOne('.web.account'))
    // The switch: a new chart, and a definition that no longer shows the legacy Secret to tenants.
    for (const name of names) {
      await storeRevision(acme.admin, await acme.admin.get(`${releases()}/${name}`), 2)
      await deploy(name, 2)
    }
    await acme.admin.change(
      '/apis/cozystack.io/v1alpha1/applicationdefinitions/postgres',
      ({ spec }) => delete spec.secrets,
    )
    await interruptAndRepeat('job', /^DELETE .*-credentials$/, expectOne('-credentials'))
    for (const name of names) {
      expect([await originOf(`${name}.web`), await isStored(`${name}.web`, `old-${name}`)]).toEqual([
        'Migrated',
        true,
      ])
      expect(await acme.admin.find(`${secrets}/${name}-credentials`)).toBeUndefined()
    }
  })

  test('12. a password in the values is dropped with a warning that suggests minting', async () => {
    const password = 'chosen-by-the-tenant'
    const { body, headers } = await post(releases(), orders({ web: { password } }))
    expect(body.spec.values).toEqual({ users: { web: {} } })
    expect(headers.get('warning')).toMatch(/\bmint\b/)
    expect(await isStored(WEB, password)).toBe(false)
    expect(installation.backend.logged()).not.toContain(password)
  })
})
