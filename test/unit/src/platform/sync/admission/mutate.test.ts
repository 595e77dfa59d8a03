import { createHash } from 'node:crypto'
import { beforeEach, describe, expect, test } from 'vitest'
import { mutate } from '../../../../../../src/platform/sync/admission/mutate.ts'
import { type AdmissionRequest, ALLOWED } from '../../../../../../src/platform/sync/admission/verdict.ts'
import {
  type Case,
  cluster,
  failCalls,
  LEFTOVER,
  manyUsers,
  reads,
  resetCluster,
  secretPath,
  setRules,
  setSchema,
  startDeleting,
  WEB,
} from '../../../../../support/in-memory/sync-fixture.ts'
import { DEFINITION, RELEASE, users } from '../../../../../support/in-memory/sync-place.ts'
import { createOf, newRelease, updateOf } from '../../../../../support/samples/admission.ts'

beforeEach(resetCluster)

const admit = (review: AdmissionRequest) => mutate(cluster.services, review, {})
const orders = (values: unknown, spec = {}) => newRelease('Postgres', 'orders', values, spec)
const create = (values: unknown, spec = {}) => admit(createOf(orders(values, spec)))

describe('valuesFrom', () => {
  beforeEach(() => setRules({ valuesPath: '_accounts' }))
  const reference = (username: string, account = username) => ({
    kind: 'Secret',
    name: `${RELEASE}.${account}.account`,
    valuesKey: 'password',
    targetPath: `_accounts.u${createHash('sha256').update(username).digest('hex')}`,
  })
  const web = reference('web')
  const platform = { kind: 'Secret', name: 'cozystack-values' }
  const others = [
    null,
    'x',
    { ...web, kind: 'ConfigMap' },
    { ...web, name: `${RELEASE}-2.web.account` },
    { ...web, name: WEB },
  ]
  const dropped = [expect.stringContaining(`the entry for Secret "${WEB}.account" is left out`)]

  test('is added, sorted by Secret and with hashed usernames', async () => {
    const patch = [{ op: 'add', path: '/spec/valuesFrom', value: [reference('B,é.I', 'b---i'), web] }]
    expect(await create(users('web', 'B,é.I'), { valuesFrom: undefined })).toEqual({ ...ALLOWED, patch })
    expect(cluster.writes()).toEqual([])
  })

  test.each([
    ['keeps other entries first', others, [...others, web], []],
    ['replaces null', null, [web], []],
    ['loses a removed account', [reference('gone'), web, platform], [web, platform], []],
    ['loses a duplicate', [web, platform, { ...web }], [web, platform], []],
    ['loses an optional entry', [{ ...web, optional: true }, platform], [platform, web], dropped],
    ['loses an entry for another key', [{ ...web, valuesKey: 'username' }], [web], dropped],
    ['loses an entry for another path', [{ ...web, targetPath: 'admin' }, web], [web], dropped],
  ])('%s', async (_, valuesFrom, value, warnings) => {
    const patch = [{ op: 'replace', path: '/spec/valuesFrom', value }]
    expect(await create(users('web'), { valuesFrom })).toEqual({ ...ALLOWED, patch, warnings })
    expect(await create(users('web'), { valuesFrom: value })).toEqual(ALLOWED)
  })

  const reversed = Object.fromEntries(Object.entries(web).toReversed())
  test.each([
    ['only its order differs', orders(users('a', 'web'), { valuesFrom: [reversed, reference('a')] })],
    ['it is not a list', orders(users('web'), { valuesFrom: 'x' })],
    ['the accounts are unknown', orders({ users: ['web'] }, { valuesFrom: [web] })],
    ['the kind has no valuesPath', newRelease('MariaDB', 'shop', users('web'))],
    ['the kind has no rules', newRelease('Kafka', 'shop', users('web'))],
  ])('is left alone if %s', async (_, release) => {
    expect(await admit(createOf(release))).toEqual(ALLOWED)
  })

  test('is added by a block in the annotation too', async () => {
    await cluster.admin.change(DEFINITION, ({ metadata, spec }) => {
      metadata.annotations = { 'credentials.cozystack.io/definition': JSON.stringify(spec.credentials) }
      delete spec.credentials
    })
    expect(await create(users('web'))).toMatchObject({ patch: [{ value: expect.arrayContaining([web]) }] })
  })

  test('waits for a generated name', async () => {
    const release = orders(users('web'))
    const verdict = await admit(createOf({ ...release, metadata: { ...release.metadata, name: '' } }))
    expect(verdict).toEqual({ ...ALLOWED, warnings: [expect.stringContaining('has not been generated')] })
  })

  const wired = orders(users('web'), { valuesFrom: [web] })
  const unlabelled = { ...wired, metadata: { ...wired.metadata, labels: {} } }
  test.each([
    ['other fields change', updateOf(wired, { suspend: true }), false],
    ['other fields change, and it needs repair', updateOf(orders(users('web')), { suspend: true }), true],
    ['it changes', updateOf(wired, { valuesFrom: [web, platform] }), true],
    ['the values change', updateOf(wired, { values: { ...users('web'), size: 2 } }), true],
    ['the labels change', updateOf(wired, {}, { oldObject: unlabelled }), true],
    ['the release is new', createOf(wired), true],
  ])('is patched by fresh rules or not at all when %s', async (_, review, isFresh) => {
    await cluster.services.definitions.load()
    await setRules({ valuesPath: '_fresh' })
    expect(JSON.stringify(await admit(review)).match(/_\w+/g)).toEqual(isFresh ? ['_fresh'] : null)
    if (!isFresh) expect(reads()).toHaveLength(1)
  })

  test('causes a warning for an existing account without a Secret, found by one list among many', async () => {
    const review = updateOf(await cluster.orders(manyUsers(33)), { values: manyUsers(34) })
    for (let index = 1; index < 33; index += 1) await cluster.put(`u${index}`)
    const warnings = [expect.stringContaining('user "u0" has no Secret')]
    expect(await admit(review)).toMatchObject({ warnings })
    expect(reads()).toEqual(['applicationdefinitions', 'secrets', `${RELEASE}.u0.account`])
    failCalls(/secrets$/)
    expect(await admit(review)).toMatchObject({ warnings })
  })
})

describe('a password in the values', () => {
  const password = 'hunter2'
  const values = { users: { web: { password } } }
  const removal = (key: string | number) => ({ op: 'remove', path: `/spec/values/users/${key}/password` })
  const warning = (what: string) => [`spec.users["web"].password ${what}: mint a password instead`]
  const DROPPED = { ...ALLOWED, patch: [removal('web')], warnings: warning('is ignored') }
  const CHANGED = { values: { users: { web: { password: 'new' } } } }

  test('is dropped by its JSON pointer (RFC 6901), once even if two sources read it', async () => {
    await setRules({ accounts: Array(2).fill({ kind: 'ValuesMap', path: 'users' }) })
    const entries = Object.fromEntries(['a/b', '~1', '', '__proto__'].map((name) => [name, { password }]))
    const patch = ['a~1b', '~01', '', '__proto__'].map(removal)
    expect(await create({ users: { ...entries, report: {}, none: null } })).toMatchObject({ patch })
  })

  test.each([
    [{ properties: { password: { type: 'string' } }, required: ['role'] }, DROPPED],
    [{ required: ['role', 'password'] }, ALLOWED],
  ])('is dropped unless the schema requires it: %j', async (entry, verdict) => {
    await setSchema({ users: { type: 'object', additionalProperties: { type: 'object', ...entry } } })
    expect(await create(values)).toEqual(verdict)
  })

  test.each([password, [password], { web: password }, null])(
    'is left alone outside an entry: %j',
    async (users) => {
      expect(await create({ users, password, backup: { password } })).toEqual(ALLOWED)
    },
  )

  test.each([{}, users('web'), { users: { web: password } }])(
    'is dropped if an update adds it to %j',
    async (before) => {
      expect(await admit(updateOf(orders(before), { values }))).toEqual(DROPPED)
      expect(reads()).toEqual(['applicationdefinitions'])
    },
  )

  test.each([{ suspend: true }, CHANGED])('is dropped by %j once the account has a Secret', async (spec) => {
    const stored = await cluster.orders(values)
    await cluster.put('web')
    expect(await admit(updateOf(stored, spec))).toEqual(DROPPED)
  })

  test.each<Case>([
    ['missing', () => undefined],
    ['a leftover', () => cluster.put('web', LEFTOVER)],
    ['unreadable', () => cluster.put('web').then(() => failCalls(/secrets/))],
    ['being deleted', () => cluster.put('web').then(() => startDeleting(secretPath('web')))],
  ])('keeps its old value while the Secret is %s', async (_, arrange) => {
    const stored = await cluster.orders(values)
    await arrange()
    const warnings = warning('is kept until the account is converted')
    expect(await admit(updateOf(stored, { suspend: true }))).toEqual({ ...ALLOWED, warnings })
    expect(await admit(updateOf(stored, CHANGED))).toMatchObject({
      patch: [{ ...removal('web'), op: 'replace', value: password }],
      warnings: warning('keeps its old value until the account is converted'),
    })
  })

  test('is kept when it moves in a list, while new ones are dropped by index', async () => {
    await setRules({ accounts: [{ kind: 'ValuesList', path: 'users', nameField: 'name' }] })
    const web = { name: 'web', password }
    const after = { users: [{ name: 'more', password }, web, { password }] }
    const verdict = await admit(updateOf(orders({ users: [web] }), { values: after }))
    expect(verdict).toMatchObject({ patch: [removal(0), removal(2)] })
  })
})
