import { beforeEach, describe, expect, test } from 'vitest'
import {
  Cluster,
  EVENTS,
  type InstallOptions,
  LAST_APPLIED,
  ORDERS,
  SECRETS,
  SHOP,
} from '../../../support/in-memory/conversion-cluster.ts'
import { nativeHash } from '../../../support/in-memory/fake-mariadb.ts'

let cluster: Cluster
beforeEach(() => {
  cluster = new Cluster()
})

const APP = { users: { app: { password: 'hunter2' } } }
const ACCOUNT = `${SECRETS}/${SHOP}.app.account`

async function prepare(passwords: Record<string, string>, options: InstallOptions = { values: APP }) {
  await cluster.install(SHOP, passwords, options)
  await cluster.hookAndSwitch()
}
const jobReport = async () => (await cluster.job()).releases[0]
const patchValues = (values: object) => cluster.patchRelease(SHOP, { spec: { values } })

describe('a password in the values', () => {
  test('is removed whatever its username, even if empty', async () => {
    const users = { plain: {}, 'with.dot': { password: '', more: 1 } }
    await prepare({ plain: 'x', 'with.dot': 'x' }, { values: { users } })
    expect(await jobReport()).toMatchObject({ passwords: 1, skips: [] })
    expect(await cluster.values(SHOP)).toEqual({ users: { plain: {}, 'with.dot': { more: 1 } } })
  })

  test('is removed from `users` when no source reads that map, but only for an account', async () => {
    cluster.define({ credentials: { accounts: [{ kind: 'Static', name: 'app' }] } })
    const others = { other: { password: 'x' }, odd: 'x' }
    await prepare({ app: 'hunter2' }, { values: { users: { ...APP.users, ...others } } })
    expect(await jobReport()).toMatchObject({ notes: [expect.stringMatching(/not converted: "other"$/)] })
    expect(await cluster.values(SHOP)).toEqual({ users: { app: {}, ...others } })
  })

  test.each([{}, { users: null }, { users: [] }])('is not found in %j', async (values) => {
    await prepare({}, { values })
    expect(await jobReport()).toMatchObject({ passwords: 0 })
  })

  test('stays if the schema requires it', async () => {
    const user = { type: 'object', required: ['password'], properties: { password: { type: 'string' } } }
    const schema = { type: 'object', properties: { users: { type: 'object', additionalProperties: user } } }
    cluster.define({ application: { openAPISchema: JSON.stringify(schema) } })
    await prepare({ app: 'hunter2' })
    expect(await jobReport()).toMatchObject({
      passwords: 0,
      keys: ['app'],
      notes: [expect.stringContaining('passwords of "app", because the schema requires them')],
    })
  })

  test.each([
    ['PasswordMissing', {}, false],
    ['PasswordMissing', {}, true],
    ['CredentialsMissing', false, false],
  ] as const)('stays if it is the last copy: %s (%#)', async (cause, legacy, isSeeded) => {
    await prepare({}, { values: APP, legacy })
    if (isSeeded) await cluster.seed(SHOP, 'app')
    expect(await cluster.jobSkips()).toEqual([cause])
    expect(await cluster.values(SHOP)).toEqual(APP)
  })
})

describe('the legacy Secret', () => {
  const USERS = { accounts: [{ kind: 'ValuesMap', path: 'users' }] }
  const SHARED_KEY = {
    accounts: [...USERS.accounts, { kind: 'Static', name: 'admin', owner: 'platform' }],
    legacy: { key: 'app' },
  }
  test.each([
    ['`valuesFrom` may hide accounts', [], {}, { spec: { valuesFrom: [{ kind: 'ConfigMap', name: 'x' }] } }],
    ['a username is invalid', [], {}, { values: { users: { app: {}, ['b?d'.repeat(40)]: {} } } }],
    ['an undeclared key has a rotator', ['root'], USERS, { legacy: { data: { root: 'b2xk' } } }],
    ['a platform account shares the key', ['app'], SHARED_KEY, {}],
  ])('is kept if %s', async (_, keys, credentials, options) => {
    cluster.define({ credentials })
    await prepare({ app: 'hunter2' }, options)
    expect(await jobReport()).toMatchObject({ accounts: [{ username: 'app' }], notes: [] })
    expect(Object.keys(await cluster.legacy(SHOP))).toEqual(keys)
  })

  test('keeps keys that belong to no account, and they are reported by name', async () => {
    const unknown = { host: 'shop.svc', password: 'hunter3' }
    await prepare({ app: 'hunter2', ...unknown })
    expect(await jobReport()).toMatchObject({
      skips: [],
      notes: [expect.stringContaining('"host", "password"')],
    })
    expect(await cluster.legacy(SHOP)).toEqual(unknown)
    expect(JSON.stringify(cluster.logged)).not.toMatch(/hunter|shop\.svc/)
  })

  test('keeps an unconvertible password until the account is minted', async () => {
    await prepare({ app: 'hunter2', root: 'of-old', odd: 'nul\0nul' }, {})
    expect(await cluster.jobSkips()).toEqual(['PasswordUnconvertible'])
    expect(Object.keys(await cluster.legacy(SHOP))).toEqual(['root', 'odd'])
    await cluster.expectRotatedOnce(SHOP)
    await cluster.seed(SHOP, 'odd', 'Minted')
    expect(await cluster.jobSkips()).toEqual([])
    expect(Object.keys(await cluster.legacy(SHOP))).toEqual(['root'])
    expect(await cluster.stored(`${SHOP}.odd`)).toBe('unknown')
  })

  test('loses its last-applied annotation, and no other', async () => {
    const metadata = { annotations: { [LAST_APPLIED]: '{"stringData":{"app":"hunter2"}}', kept: 'yes' } }
    await prepare({ app: 'hunter2', host: 'x' }, { values: APP, legacy: { metadata } })
    await cluster.job()
    expect((await cluster.secret(`${SHOP}-credentials`)).metadata.annotations).toEqual({ kept: 'yes' })
  })

  test.each([ORDERS, SHOP, EVENTS])(
    'of %s is deleted if its unusual password still matches',
    async (name) => {
      await cluster.install(name, { web: 'p\u00e4ss word\n' })
      await cluster.hookAndSwitch()
      expect(await jobReport()).toMatchObject({ skips: [], isSecretDeleted: true })
    },
  )
})

test.each([
  [JSON.stringify({ spec: { values: APP } }), [expect.stringContaining('remove it manually')]],
  ['{"spec":{"values":{"users":{"app":{}}}}}', []],
  ['password', []],
])(
  'a release keeps its last-applied annotation, with a note if it has passwords: %s',
  async (text, notes) => {
    await prepare({ app: 'hunter2' })
    const metadata = { annotations: { [LAST_APPLIED]: text } }
    await cluster.patchRelease(SHOP, { metadata })
    expect(await jobReport()).toMatchObject({ notes, skips: [] })
    expect(await cluster.release(SHOP)).toMatchObject({ metadata })
  },
)

test('concurrent edits of the values and the legacy Secret survive', async () => {
  await prepare({ app: 'hunter2' })
  cluster.before(/^PATCH/, () => patchValues({ size: '10Gi' }))
  cluster.before(/^DELETE/, () => cluster.setPassword(SHOP, 'host', 'shop.svc'))
  expect(await jobReport()).toMatchObject({ skips: [], passwords: 1, keys: ['app'] })
  expect(await cluster.values(SHOP)).toEqual({ users: { app: {} }, size: '10Gi' })
  expect(await cluster.legacy(SHOP)).toEqual({ host: 'shop.svc' })
})

test('a release that is recreated while its values are being cleared keeps its passwords', async () => {
  await prepare({ app: 'hunter2' })
  cluster.before(/^PATCH/, () => cluster.recreate(SHOP))
  await cluster.job()
  expect([await cluster.legacy(SHOP), await cluster.values(SHOP)]).toEqual([{ app: 'hunter2' }, APP])
})

describe('a password that changed after the hook', () => {
  beforeEach(() => prepare({ app: 'hunter2' }))

  test('is kept everywhere, until the account Secret is deleted', async () => {
    await cluster.setPassword(SHOP, 'app', 'hunter3')
    expect(await cluster.jobSkips()).toEqual(['PasswordChanged'])
    expect([await cluster.legacy(SHOP), await cluster.values(SHOP)]).toEqual([{ app: 'hunter3' }, APP])
    expect(await cluster.stored(`${SHOP}.app`)).toBe(nativeHash('hunter2'))
    await cluster.admin.remove(ACCOUNT)
    expect(await jobReport()).toMatchObject({ skips: [], passwords: 1, isSecretDeleted: true })
    expect(await cluster.stored(`${SHOP}.app`)).toBe(nativeHash('hunter3'))
  })

  test('is noticed in the values, if the legacy Secret has none', async () => {
    await cluster.patchLegacy(SHOP, { data: { app: null } })
    expect(await cluster.hookReport()).toMatchObject({ skips: [] })
    await patchValues({ users: { app: { password: 'hunter3' } } })
    const message = expect.stringContaining('the values have a different one')
    expect(await jobReport()).toMatchObject({ passwords: 0, skips: [{ cause: 'PasswordChanged', message }] })
  })

  test.each(['hunter3', 'nul\0nul'])('to %j, just as it is being deleted, is kept', async (app) => {
    cluster.before(/^DELETE/, () => cluster.setPassword(SHOP, 'app', app))
    expect(await cluster.jobSkips()).toEqual(['PasswordChanged'])
    expect(await cluster.legacy(SHOP)).toEqual({ app })
  })

  test('is assumed if the stored value is unreadable', async () => {
    await cluster.patch(ACCOUNT, { data: { password: '/w==' } })
    expect(await cluster.jobSkips()).toEqual(['PasswordChanged'])
    expect(await cluster.legacy(SHOP)).toEqual({ app: 'hunter2' })
  })
})
