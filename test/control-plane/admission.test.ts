import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { createHttpsClient } from '../../src/k8s/node-https.ts'
import { releaseOf } from '../contract/tenant.ts'
import { startOtherWebhook } from '../support/control-plane/webhooks.ts'
import { eventually } from '../support/eventually.ts'
import { seeded } from '../support/fuzz/http.ts'
import { fuzzedReview, PASSWORD, pickFrom } from '../support/fuzz/reviews.ts'
import { GRACE_MS } from '../support/in-memory/sync-cluster.ts'
import { KIND, manyUsers, marks } from '../support/in-memory/sync-fixture.ts'
import { DEFINITION, users } from '../support/in-memory/sync-place.ts'
import { type Anything, decode } from '../support/kube.ts'
import { createOf, deleteOf, updateOf, wireOf } from '../support/samples/admission.ts'
import { sized } from '../support/soak.ts'
import { fluxValues } from '../support/tools/flux-values.ts'
import { reportRetry } from '../support/vitest/retries.ts'
import {
  accountSecrets,
  adopted,
  annotate,
  api,
  collectorHasPassed,
  create,
  HELD,
  land,
  orders,
  patch,
  patchUsers,
  postgres,
  releases,
  remove,
  secrets,
  send,
  syncAllAt,
  tenant,
  useWebhooks,
  WEB,
  webhook,
  webhookPort,
} from './webhooked.ts'

useWebhooks()

/**
 * A review has a fixed eight seconds. That is ample for 40 Secrets, but a busy machine may need longer for 256, the most
 * that a release may have. Only that size may retry, and each attempt creates the Secrets that are still missing.
 */
const MANY = sized({ usual: { count: 40, attempts: 1 }, soak: { count: 256, attempts: 10 } })

async function createInTime(release: Parameters<typeof create>[0]) {
  for (let attempt = 1; ; attempt += 1) {
    const answer = await create(release)
    if (answer.status !== 504 || attempt === MANY.attempts) return { ...answer, wasRetried: attempt > 1 }
    reportRetry('the admission review timed out')
  }
}

test('all Secrets exist when the create returns, and live exactly as long as the release', async () => {
  const { count } = MANY
  const { status, body, wasRetried } = await createInTime(postgres(manyUsers(count).users))
  expect(status, body.message).toBe(201)
  expect(await accountSecrets()).toHaveLength(count)
  await collectorHasPassed()
  // After a retry, only a sync adopts the seeds of the earlier attempts.
  if (wasRetried) await syncAllAt(Date.now())
  const seed = { metadata: { annotations: marks({ 'release-uid': body.metadata.uid }) } }
  expect(await accountSecrets()).toMatchObject(Array(count).fill(seed))
  await adopted()
  await collectorHasPassed()
  expect(await accountSecrets()).toHaveLength(count)
  await remove()
  await expect.poll(accountSecrets, { timeout: 90_000, interval: 1000 }).toEqual([])
})

test('the seed of a rejected create request is reused, and deleted a grace period after its last use', async () => {
  const other = await startOtherWebhook(api.plane)
  try {
    other.refuse(true)
    const probe = () => create(releaseOf('Postgres', 'probe', {}))
    await eventually('the other webhook is called', async () => (await probe()).status === 400)
    expect((await create()).status).toBe(400)
    const { data, metadata } = await tenant.secret(WEB)
    // The API server records whole seconds.
    await sleep(1100)
    expect((await create()).status).toBe(400)
    await syncAllAt(Date.parse(metadata.creationTimestamp) + GRACE_MS)
    expect(await accountSecrets()).toMatchObject([{ data, metadata: { uid: metadata.uid } }])
    await syncAllAt(Date.now() + GRACE_MS)
    expect(await accountSecrets()).toEqual([])
  } finally {
    await other.stop()
  }
  await eventually('the other webhook is gone', async () => (await create()).status === 201)
})

test('kubectl shows a rejection in terms of the application', async () => {
  const release = JSON.stringify(postgres({ '-a': {} }))
  const { stderr } = await api.plane.kubectl(['create', '-n', tenant.namespace, '-f', '-'], release)
  expect(stderr).toContain('The Postgres "orders" is invalid: spec.users["-a"]: the username "-a"')
})

test('a dry run stores nothing', async () => {
  expect((await send('POST', `${releases()}?dryRun=All`, postgres())).status).toBe(201)
  expect(await accountSecrets()).toEqual([])
})

test('a generated name is used for the Secret', async () => {
  const { body } = await create(postgres({ web: {} }, { metadata: { name: undefined, generateName: 'pg-' } }))
  expect(body.metadata.name).toMatch(/^pg-/)
  expect(await tenant.secret(`${body.metadata.name}.web`)).toBeDefined()
})

test('a create request that exceeds a quota is rejected with the name of the quota', async () => {
  const path = `/api/v1/namespaces/${tenant.namespace}/resourcequotas`
  await send('POST', path, { metadata: { name: 'few' }, spec: { hard: { secrets: '0' } } })
  await send('PATCH', `${path}/few/status`, { status: { hard: { secrets: '0' }, used: { secrets: '0' } } })
  await eventually('the quota is in force', async () => {
    return (await send('POST', `${secrets()}?dryRun=All`, { metadata: { name: 'x' } })).status === 403
  })
  const { status, body } = await create()
  expect(status).toBe(403)
  expect(body.message).toContain('resource quota "few" has no room for another Secret')
})

test('the API server applies the patches that keep an old password and drop a new one', async () => {
  const web = { password: 'hunter2' }
  await create(postgres({ web }, { labels: { [KIND]: undefined } }))
  const labelled = await patch({ metadata: { labels: { [KIND]: 'Postgres' } } })
  expect(labelled.warnings).toContain('is kept until the account is converted')
  const { body } = await patchUsers({ web: { password: 'new' }, 'a/b~c': { password: 'new', x: 1 } })
  expect(body.spec.values.users).toEqual({ web, 'a/b~c': { x: 1 } })
  expect(webhook.output()).not.toContain(web.password)
})

test("Flux's own code finds each stored value after every kind of change", async () => {
  const setPath = (valuesPath: string | null) =>
    send('PATCH', DEFINITION, { spec: { credentials: { valuesPath } } })
  await setPath('_accounts')
  onTestFinished(async () => void (await setPath(null)))
  for (const change of [
    () => create(postgres(users('web', 'a,b=1', 'x[0]y', 'cafés').users)),
    () => tenant.mint(WEB),
    () => patchUsers({ added: {}, web: null }),
    () => patch({ spec: { valuesFrom: [] } }),
  ]) {
    expect((await change()).status).toBeLessThan(300)
    const { values, valuesFrom } = (await tenant.admin.get(orders())).spec
    const stored = (await accountSecrets()).filter(({ data }) => decode(data.username) in values.users)
    expect(stored).toHaveLength(4)
    const byName = Object.fromEntries(stored.map(({ metadata, data }) => [metadata.name, data]))
    const key = (username: string) => `u${createHash('sha256').update(username, 'base64').digest('hex')}`
    const _accounts = Object.fromEntries(
      stored.map(({ data }) => [key(data.username), decode(data.password)]),
    )
    expect(await fluxValues([{ values, valuesFrom, secrets: byName }])).toEqual([
      { values: { ...values, _accounts } },
    ])
  }
}, 900_000)

test('the schema rejects a valuesPath for plaintext passwords', async () => {
  const change = { spec: { credentials: { valuesPath: '_accounts' } } }
  expect((await send('PATCH', DEFINITION.replace('postgres', 'redis'), change)).status).toBe(422)
})

test('a suspended release can be deleted only with its namespace', async () => {
  await create(postgres({}, { spec: { suspend: true } }))
  expect(await remove()).toMatchObject({
    status: 403,
    body: { message: expect.stringContaining('resume it') },
  })
  await tenant.admin.remove(`/api/v1/namespaces/${tenant.namespace}`)
  await eventually('the release is gone', async () => !(await tenant.admin.find(orders())))
})

const SEED = Number(process.env.MINTONCE_FUZZ_SEED ?? 1)
test(`forged reviews cause no 500 and no echo, and only add seeds (seed ${SEED})`, async () => {
  const origin = `https://127.0.0.1:${webhookPort}`
  const client = createHttpsClient(origin, { ca: api.plane.ca })
  onTestFinished(() => client.close())
  const { body: stored } = await create()
  await tenant.mint(WEB)
  const { data, metadata } = await tenant.secret(WEB)
  const values = { users: { web: { password: PASSWORD }, 'a/b~c': {}, report: null } }
  const fresh = { metadata: { ...stored.metadata, name: 'postgres-forged' }, spec: { values } }
  const reviews = [createOf(fresh), updateOf(stored, { values }), updateOf(stored, {}), deleteOf(stored)]
  const valid = reviews.map((review) => wireOf({ ...review, namespace: tenant.namespace }))
  const random = seeded(SEED)
  const codes = new Set<number>()
  for (let input = 0; input < sized({ usual: 100, soak: 1000 }); input += 1) {
    const url = `${origin}/admission/${pickFrom(random, ['validate', 'mutate'])}`
    const headers = { 'Content-Type': 'application/json' }
    const body = fuzzedReview(random, valid)
    const answer = await client.fetch(new Request(url, { method: 'POST', headers, body }))
    codes.add(answer.status)
    expect(await answer.text()).not.toContain(PASSWORD)
  }
  expect(codes).toEqual(new Set([200, 400]))
  const isIssued = (secret: Anything) => !Object.values(secret.metadata.annotations).includes('NotIssued')
  expect((await accountSecrets()).filter(isIssued)).toMatchObject([{ data, metadata: { uid: metadata.uid } }])
  for (const text of [PASSWORD, '"crashed"']) expect(webhook.output()).not.toContain(text)
})

// Last, because it stops the replica.
test('while no pod responds, only changes to the values of a served kind fail', async () => {
  await create(postgres({}, HELD))
  await webhook.stop()
  expect((await patchUsers({ more: {} })).body.message).toContain('failed calling webhook "values.')
  for (const kind of ['Postgres', 'MariaDB', 'ClickHouse', 'Redis']) {
    expect((await create(releaseOf(kind, 'new', {}))).status).toBe(500)
  }

  // A pod that hangs is no worse than one that is gone.
  const sockets = new Set<Socket>()
  const silent = createServer((socket) => sockets.add(socket.on('error', () => undefined)))
  await once(silent.listen(webhookPort, '127.0.0.1'), 'listening')
  try {
    expect((await annotate()).status).toBe(200)
    expect(sockets.size).toBeGreaterThan(0)
  } finally {
    for (const socket of sockets) socket.destroy()
    await once(silent.close(), 'close')
  }

  await land()
  const other = { metadata: { labels: { team: 'a' } }, spec: { suspend: true, interval: '10m' } }
  const answers = [await patch(other), await remove(), await patch({ metadata: { finalizers: null } })]
  for (const kind of ['Bucket', undefined]) {
    answers.push(await create(postgres({}, { labels: { [KIND]: kind } })))
    answers.push(await patchUsers({ more: {} }), await remove())
  }
  expect(answers.filter(({ status }) => status >= 300)).toEqual([])
})
