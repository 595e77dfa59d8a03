import { beforeEach, describe, expect, test } from 'vitest'
import { sync } from '../../../../src/platform/sync/sync.ts'
import {
  Cluster,
  EVENTS,
  HISTORY,
  LAST_APPLIED,
  SECRETS,
  TENANT,
} from '../../../support/in-memory/conversion-cluster.ts'
import { GRACE_MS, syncServicesOver } from '../../../support/in-memory/sync-cluster.ts'
import { accepts } from '../../../support/passwords/verify.ts'

let cluster: Cluster
beforeEach(() => {
  cluster = new Cluster()
})

const LEGACY = `${EVENTS}-credentials`
const ACCOUNT = `${EVENTS}.etl.account`

const install = (etl: string, legacy: false | object = {}) => cluster.install(EVENTS, { etl }, { legacy })
const logsIn = async (password: string) => accepts(await cluster.stored(`${EVENTS}.etl`), password)

test.each(['secret\n', 'secret\r\n'])('%j keeps its line break, with a warning', async (password) => {
  await install(password)
  const note = expect.stringMatching(/^the password of user "etl" ends in a line break/)
  expect(await cluster.hookReport()).toMatchObject({ skips: [], notes: [note] })
  expect(cluster.logged.at(-1)).toMatchObject({ event: 'conversion_note', note })
  expect([await logsIn(password), await logsIn('secret')]).toEqual([true, false])
})

test('the metadata of kubectl and Helm is neither copied nor changed', async () => {
  const annotations = {
    [LAST_APPLIED]: '{"stringData":{"etl":"hunter2"}}',
    'meta.helm.sh/release-name': EVENTS,
  }
  await install('hunter2', { metadata: { annotations, labels: { 'app.kubernetes.io/managed-by': 'Helm' } } })
  const before = await cluster.secret(LEGACY)
  expect((await cluster.hookReport()).notes).toEqual([expect.stringContaining(`"${LEGACY}" has plaintext`)])
  expect(await cluster.secret(LEGACY)).toEqual(before)
  const written = await cluster.secret(ACCOUNT)
  expect(JSON.stringify([written, cluster.logged])).not.toMatch(/helm\.sh|managed-by|last-applied|hunter2/)
  // Helm deletes the legacy Secret when the chart stops rendering it.
  await cluster.admin.remove(`${SECRETS}/${LEGACY}`)
  await cluster.hook()
  expect(await cluster.secret(ACCOUNT)).toEqual(written)
})

describe('a password that changes between the read and the write', () => {
  const WRITE = /^(POST|PUT) \S+secrets/
  const change = (count: number) => cluster.setPassword(EVENTS, 'etl', `version-${count}`)
  beforeEach(() => install('first'))

  test.each([1, 3])('%i times is converted again, with one history entry', async (times) => {
    cluster.before(WRITE, change, times)
    cluster.before(WRITE, () => cluster.patch(`${SECRETS}/${ACCOUNT}`, { metadata: { labels: { a: 'b' } } }))
    expect(await cluster.hookReport()).toMatchObject({ accounts: [{ result: 'converted' }], skips: [] })
    expect(await logsIn(`version-${times}`)).toBe(true)
    expect(JSON.parse((await cluster.secret(ACCOUNT)).metadata.annotations[HISTORY])).toHaveLength(1)
  })

  test('is reported if the second write is rejected', async () => {
    cluster.before(WRITE, change)
    cluster.refuse(WRITE, 403)
    expect(await cluster.hookReport()).toMatchObject({ skips: [{ cause: 'WriteRefused' }] })
  })

  test('keeps its stored value if the legacy Secret disappears', async () => {
    cluster.before(WRITE, () => cluster.admin.remove(`${SECRETS}/${LEGACY}`))
    expect(await cluster.hookReport()).toMatchObject({ skips: [] })
    expect(await logsIn('first')).toBe(true)
  })
})

test.each([{ etl: '' }, { etl: null }, undefined])('the data %j counts as missing', async (data) => {
  await install('hunter2')
  await cluster.admin.change(`${SECRETS}/${LEGACY}`, (secret) => Object.assign(secret, { data }))
  expect(await cluster.hookReport()).toMatchObject({ accounts: [], skips: [{ cause: 'PasswordMissing' }] })
  expect(await cluster.secret(ACCOUNT)).toBeUndefined()
})

describe('a sync during the conversion', () => {
  beforeEach(() => cluster.switchCharts())
  async function tick() {
    const { now, randomBytes } = cluster.deps
    const { services } = syncServicesOver(cluster.sandbox.admin, { now, randomBytes, graceMs: GRACE_MS })
    expect((await sync(services, { namespace: TENANT, release: EVENTS }, { by: 'function' })).ok).toBe(true)
  }

  test('never seeds over a known password', async () => {
    await install('hunter2')
    await tick()
    expect(await cluster.secret(ACCOUNT)).toBeUndefined()
    await cluster.hook()
    await tick()
    expect(await logsIn('hunter2')).toBe(true)
  })

  test('seeds an account without a password, and the hook leaves it alone', async () => {
    await install('', false)
    await cluster.patchStatus(EVENTS, { history: null, conditions: null })
    await tick()
    const seeded = await cluster.secret(ACCOUNT)
    expect(await cluster.hookReport()).toMatchObject({ accounts: [{ result: 'unchanged' }], skips: [] })
    expect(await cluster.secret(ACCOUNT)).toEqual(seeded)
  })
})

test('a password is never decoded or escaped', async () => {
  const password = 'p@ss/w%25rd$"x'
  await install(password)
  await cluster.install(
    'redis-cache',
    { password },
    { values: { authEnabled: true }, legacy: { metadata: { name: 'redis-cache-auth' } } },
  )
  await cluster.hook()
  expect([await logsIn(password), await cluster.stored('redis-cache.default')]).toEqual([true, password])
})
