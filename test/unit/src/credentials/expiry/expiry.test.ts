import { expect, test, vi } from 'vitest'
import { noMetrics } from '../../../../../src/core/deps.ts'
import { createExpiry } from '../../../../../src/credentials/expiry/expiry.ts'
import { createPlatformAccounts } from '../../../../../src/platform/accounts/platform-accounts.ts'
import { declare, HTPASSWD, KEY } from '../../../../contract/suite/self-declared.ts'
import { callOver } from '../../../../support/in-memory/app-over.ts'
import { withFaults } from '../../../../support/in-memory/faults.ts'
import { syncCluster, syncServicesOver, TENANT } from '../../../../support/in-memory/sync-cluster.ts'
import { type Anything, decode } from '../../../../support/kube.ts'
import { accepts } from '../../../../support/passwords/verify.ts'

const SECRET = `/api/v1/namespaces/${TENANT}/secrets/web.account`
const NOTHING = { expired: 0, failures: [] }
const ONE = { expired: 1, failures: [] }

/** The account `web` has a password for a minute. `beforeWrite` runs when a scan is about to write. */
async function start(declaration: object = {}) {
  const cluster = await syncCluster()
  const { admin } = cluster
  await declare({ admin, namespace: TENANT } as Anything, 'web', declaration)
  const mint = async (spec: object = {}) =>
    (await callOver(cluster, 'POST', 'credentials/web/mint', TENANT, spec)).body.status
  const { password } = await mint({ expirationSeconds: 60 })

  const beforeWrite = vi.fn<() => Promise<unknown>>()
  const way = withFaults(async (request) => {
    if (request.method === 'PUT') await beforeWrite()
    return cluster.way.fetch(request)
  })
  const { services, logged } = syncServicesOver(way.fetch, { ...cluster.services.deps, graceMs: 0 })
  const scanned = vi.fn()
  const deps = { ...services.deps, metrics: { ...noMetrics, scanned } }
  const platformAccounts = createPlatformAccounts(services)
  const { scan, check } = createExpiry({
    ...services,
    platformAccounts,
    deps,
    mode: 'tick',
    deadlineMs: 50_000,
  })
  const works = async (which = password) => accepts(decode((await admin.get(SECRET)).data.password), which)
  const edit = (change: (secret: Anything) => unknown) => admin.change(SECRET, change)
  return { ...cluster, way, logged, scanned, beforeWrite, scan, check, mint, works, edit }
}

test('revokes a password exactly once at its expiry time, and uses one call per scan until then', async () => {
  const { scan, pass, works, way, logged } = await start()
  pass(59_999)
  expect([await scan(), await works(), way.calls().length]).toEqual([NOTHING, true, 1])
  pass(1)
  expect([await scan(), await works(), await scan()]).toEqual([ONE, false, NOTHING])
  expect(logged).toMatchObject([{ event: 'expired', fields: { namespace: TENANT, name: 'web' } }])
})

test.each([{}, { expirationSeconds: 60 }])(
  'keeps a password that is minted with %j between the read and the write',
  async (spec) => {
    const { scan, pass, works, mint, beforeWrite } = await start()
    pass(60_000)
    let newer = ''
    beforeWrite.mockImplementationOnce(async () => {
      newer = (await mint(spec)).password
    })
    expect(await scan()).toEqual(NOTHING)
    expect(await works(newer)).toBe(true)
  },
)

test('a recent scan of the whole cluster proves that a new password can expire, but a failed one does not', async () => {
  const { scan, check, pass, way } = await start()
  async function countCalls() {
    const before = way.calls().length
    await check({ namespace: TENANT, name: 'web' }, new AbortController().signal)
    return way.calls().length - before
  }
  expect(await countCalls()).toBe(1)
  await scan()
  expect(await countCalls()).toBe(0)
  pass(5000)
  expect(await countCalls()).toBe(1)
  await scan()
  way.add({ when: ({ path }) => path.includes('labelSelector'), fault: { answer: 429, body: {} } })
  await scan()
  expect(await countCalls()).toBe(1)
})

test('a stale list does not revoke a newer password', async () => {
  const { scan, pass, works, mint, way, admin } = await start()
  pass(60_000)
  const body = { kind: 'SecretList', items: [await admin.get(SECRET)] }
  way.add({ when: ({ path }) => path.includes('labelSelector'), fault: { answer: 200, body } })
  const { password } = await mint()
  expect([await scan(), await works(password)]).toEqual([NOTHING, true])
})

test('a change of metadata between the read and the write does not prevent expiry', async () => {
  const { scan, pass, works, edit, beforeWrite } = await start()
  pass(60_000)
  beforeWrite.mockImplementationOnce(() => edit(({ metadata }) => Object.assign(metadata.labels, { a: 'b' })))
  expect([await scan(), await works()]).toEqual([ONE, false])
})

test('ignores an externally written value, and revokes the minted one if it is restored', async () => {
  const { scan, pass, works, edit, admin } = await start()
  const { data } = await admin.get(SECRET)
  const changed = await edit((secret) => Object.assign(secret.data, { password: btoa('chosen') }))
  pass(60_000)
  expect([await scan(), await admin.get(SECRET)]).toEqual([NOTHING, changed])
  await edit((secret) => Object.assign(secret, { data }))
  expect([await scan(), await works()]).toEqual([ONE, false])
})

test.each<[string, (secret: Anything) => unknown]>([
  ['a misspelt format', ({ metadata }) => Object.assign(metadata.annotations, { [`${KEY}format`]: 'x' })],
  ['a broken max-ttl', ({ metadata }) => Object.assign(metadata.annotations, { [`${KEY}max-ttl`]: 'x' })],
  ['a Login', ({ metadata }) => Object.assign(metadata.annotations, { [`${KEY}deliver-to`]: 'a/b' })],
  ['no account label', ({ metadata }) => delete metadata.labels[`${KEY}account`]],
  ['no value, which the database keeps', ({ data }) => delete data.password],
])('revokes an expired password with %s', async (_, change) => {
  const { scan, pass, works, edit } = await start()
  await edit(change)
  pass(60_000)
  expect([await scan(), await works(), await scan()]).toEqual([ONE, false, NOTHING])
})

test('a second line for the user does not prevent expiry', async () => {
  const { scan, pass, edit } = await start(HTPASSWD)
  await edit(({ data }) => Object.assign(data, { users: btoa(`${atob(data.users)}web:another\n`) }))
  pass(60_000)
  expect(await scan()).toEqual(ONE)
})

test('a file that was rewritten manually for another user is left alone', async () => {
  const { scan, pass, edit } = await start(HTPASSWD)
  await edit(({ data, metadata }) => {
    metadata.annotations[`${KEY}username`] = 'admin'
    data.users = btoa('admin:chosen\n')
  })
  pass(60_000)
  expect(await scan()).toEqual(NOTHING)
})

test('leaves the labels unchanged if the account label is missing, as the admission policy requires', async () => {
  const { scan, pass, edit, admin } = await start(HTPASSWD)
  const { metadata } = await edit((secret) => delete secret.metadata.labels[`${KEY}account`])
  pass(60_000)
  expect([await scan(), (await admin.get(SECRET)).metadata.labels]).toEqual([ONE, metadata.labels])
})

test('an outage is counted, logged once a minute, and the next scan catches up', async () => {
  const { scan, pass, works, way, scanned, logged } = await start()
  pass(60_000)
  way.add({ when: ({ method }) => method === 'PUT', fault: { breaks: 'before' }, times: 2 })
  for (const _ of [1, 2]) expect((await scan()).failures).toMatchObject([{ reason: 'write_refused' }])
  expect([scanned.mock.lastCall, logged.length]).toMatchObject([[{ overdue: 1, isComplete: true }], 1])
  way.add({ when: () => true, fault: { breaks: 'before' }, times: 1 })
  expect((await scan()).failures).toMatchObject([{ reason: 'kube_unreachable' }])
  expect([scanned.mock.lastCall, await works()]).toMatchObject([[{ overdue: 0, isComplete: false }], true])
  pass(86_400_000)
  expect([await scan(), await works()]).toEqual([ONE, false])
  expect(scanned.mock.lastCall).toMatchObject([{ overdue: 0, isComplete: true }])
})

test('paginates if the cached list is too large for one response', async () => {
  const { scan, pass, way } = await start()
  pass(60_000)
  const fault = { answer: 200, body: ' '.repeat(33 * 1024 * 1024) }
  way.add({ when: ({ path }) => path.includes('resourceVersion=0'), fault })
  expect(await scan()).toEqual(ONE)
})

test.each<[string, (metadata: Anything) => unknown]>([
  ['label', ({ labels }) => delete labels[`${KEY}expires`]],
  ['history', ({ annotations }) => delete annotations[`${KEY}history`]],
])('if an admission plugin removes the %s, the password is not shown', async (_, strip) => {
  const cluster = await start()
  const way = withFaults(async (request) => {
    if (request.method !== 'PUT') return cluster.way.fetch(request)
    const secret: Anything = await request.json()
    strip(secret.metadata)
    return cluster.way.fetch(
      new Request(request.url, { method: 'PUT', headers: request.headers, body: JSON.stringify(secret) }),
    )
  })
  const spec = { expirationSeconds: 60 }
  const { body } = await callOver({ ...cluster, way }, 'POST', 'credentials/web/mint', TENANT, spec)
  expect(body).toMatchObject({ status: 'Failure', details: { causes: [{ reason: 'ValueAltered' }] } })
})
