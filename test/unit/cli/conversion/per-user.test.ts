import { beforeEach, describe, expect, test } from 'vitest'
import { type Cluster, SECRETS, TENANT_READABLE } from '../../../support/in-memory/conversion-cluster.ts'
import { clusterWith, secretOf } from '../../../support/in-memory/per-user-charts.ts'

let cluster: Cluster
const create = (...args: Parameters<typeof secretOf>) => cluster.createSecret(secretOf(...args))
const patch = (name: string, change: object) => cluster.patch(`${SECRETS}/${name}`, change)
const jobReport = async () => (await cluster.job()).releases[0]

describe('RabbitMQ', () => {
  const [WEB, WORKER] = ['queue-web-credentials', 'queue-http-worker-credentials']

  beforeEach(async () => {
    cluster = await clusterWith('RabbitMQ', 'queue', { web: { password: 'hunter2' }, HTTPWorker: {} })
    await create(WEB, { username: 'web', password: 'hunter2' }, 'queue')
    await create(WORKER, { username: 'HTTPWorker', password: 'hunter3' }, 'queue')
  })

  test('finds each Secret by its username key, and deletes it after the switch', async () => {
    await cluster.hookAndSwitch()
    expect(await cluster.stored('queue.web')).toBe('hunter2')
    expect(await cluster.stored('queue.httpworker')).toBe('hunter3')

    const report = await jobReport()
    expect(report).toMatchObject({ skips: [], notes: [], passwords: 1, deletedSecrets: [WORKER, WEB] })
    expect([await cluster.secret(WEB), await cluster.secret(WORKER)]).toEqual([undefined, undefined])
    expect(JSON.stringify([report, cluster.logged])).not.toContain('hunter')
  })

  test('writes nothing in a dry run', async () => {
    await cluster.hookAndSwitch()
    const before = await cluster.snapshot()
    expect((await cluster.job({ dryRun: true })).releases[0].deletedSecrets).toEqual([WORKER, WEB])
    expect(await cluster.snapshot()).toEqual(before)
  })

  test.each([
    ['a release with a longer name', 'queue-eu-web-credentials', 'queue-eu'],
    ['the topology operator', 'queue-web-user-credentials', undefined],
  ])('ignores a matching Secret of %s', async (_, name, release) => {
    const other = await create(name, { username: 'web', password: 'another' }, release)
    await cluster.hookAndSwitch()
    expect(await jobReport()).toMatchObject({ skips: [] })
    expect(await cluster.stored('queue.web')).toBe('hunter2')
    expect(await cluster.secret(name)).toEqual(other)
  })

  test('skips a user with two Secrets, and keeps both', async () => {
    await create('queue-copy-credentials', { username: 'web', password: 'another' }, 'queue')
    await cluster.hookAndSwitch()
    expect(await jobReport()).toMatchObject({
      skips: [{ cause: 'PasswordAmbiguous' }],
      passwords: 0,
      deletedSecrets: [WORKER],
    })
    expect(await cluster.stored('queue.web')).toBe('')
  })

  test('converts the other users if one Secret is missing', async () => {
    await cluster.admin.remove(`${SECRETS}/${WORKER}`)
    expect(await cluster.hookReport()).toMatchObject({
      accounts: [{ username: 'web', result: 'converted' }],
      skips: [{ cause: 'CredentialsMissing', message: expect.stringContaining('"HTTPWorker"') }],
    })
  })

  test('keeps a password that changes just before its Secret is deleted', async () => {
    await cluster.hookAndSwitch()
    cluster.before(/^DELETE .*queue-web-/, () => patch(WEB, { data: { password: btoa('changed') } }))
    expect(await cluster.jobSkips()).toEqual(['PasswordChanged'])
    expect((await cluster.secret(WEB)).data.password).toBe(btoa('changed'))
  })

  test('keeps and reports unknown keys and the Secrets of undeclared users', async () => {
    await patch(WEB, { data: { uri: btoa('amqp://queue') } })
    await create('queue-gone-credentials', { username: 'gone', password: 'hunter4' }, 'queue')
    await cluster.hookAndSwitch()
    expect(await jobReport()).toMatchObject({
      deletedSecrets: [WORKER],
      notes: [expect.stringContaining('"queue-gone-credentials"'), expect.stringContaining('"uri"')],
    })
    expect(Object.keys((await cluster.secret(WEB)).data).toSorted()).toEqual(['uri', 'username'])
  })

  test('deletes nothing while tenants can read any of the Secrets', async () => {
    await patch(WEB, TENANT_READABLE)
    await cluster.hookAndSwitch()
    expect(await cluster.jobSkips()).toEqual(['StillTenantReadable'])
    expect(await cluster.secret(WORKER)).toBeDefined()
  })

  test('finishes after it was killed between two Secrets', async () => {
    await cluster.hookAndSwitch()
    await cluster.kill('job', /^DELETE /, 2)
    expect(await jobReport()).toMatchObject({ skips: [], deletedSecrets: [WEB] })
  })
})

test('finds a MongoDB Secret by its name, unless another release installed it', async () => {
  cluster = await clusterWith('MongoDB', 'shop', { web: {}, 'eu-user-web': {} })
  await create('shop-user-web', { password: 'hunter2' })
  await create('shop-user-eu-user-web', { password: 'another' }, 'shop-user-eu')
  await cluster.hookAndSwitch()
  expect(await jobReport()).toMatchObject({
    skips: [{ cause: 'CredentialsMissing' }],
    deletedSecrets: ['shop-user-web'],
  })
  expect(await cluster.stored('shop.web')).toBe('hunter2')
})

test.each([
  ['RabbitMQ', 'shop-default-user', 'default-user'],
  ['MongoDB', 'shop-credentials', 'databaseAdmin'],
] as const)('reports the %s admin password until it is hidden and rotated', async (kind, name, account) => {
  cluster = await clusterWith(kind, 'shop', {})
  await create(name, { username: account, password: 'hunter2' })
  await patch(name, TENANT_READABLE)
  await cluster.hookAndSwitch()
  expect(await cluster.jobSkips()).toEqual(['StillTenantReadable'])

  await patch(name, { metadata: { labels: null } })
  expect(await jobReport()).toMatchObject({ skips: [], notRotated: [account] })

  const annotations = { 'credentials.cozystack.io/rotated': JSON.stringify({ [account]: 'manually' }) }
  await patch(name, { metadata: { annotations } })
  expect(await jobReport()).toMatchObject({ skips: [], notRotated: [] })
  expect((await cluster.secret(name)).data.password).toBe(btoa('hunter2'))
})
