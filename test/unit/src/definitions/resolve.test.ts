import { describe, expect, test } from 'vitest'
import { resolveDeclared } from '../../../../src/definitions/resolve.ts'
import { releaseWith, rulesOf } from '../../../support/samples/definition.ts'
import { postgres } from '../../../support/samples/definition-blocks.ts'

const users = { kind: 'ValuesMap', path: 'users' }
const resolve = (values: unknown, accounts: readonly object[] = [users], valuesFrom?: unknown) =>
  resolveDeclared(rulesOf({ ...postgres, accounts }), releaseWith(values, valuesFrom))
const tenant = (username: string) => ({ username, owner: 'tenant' })
const platform = (username: string) => ({ username, owner: 'platform' })

test('merges the accounts of all sources without duplicate usernames', async () => {
  const accounts = [users, { kind: 'ValuesMap', path: 'more' }, { kind: 'Static', name: 'app' }]
  expect(await resolve({ users: { web: {}, app: {} }, more: { web: {}, report: {} } }, accounts)).toEqual({
    accounts: [tenant('web'), tenant('app'), tenant('report')],
    malformed: [],
    causes: [],
    complete: true,
    valuesFrom: [],
  })
})

test.each([users, { kind: 'Static', name: 'root' }])(
  'a platform account takes precedence over %j, in either order',
  async (other) => {
    const sources = [{ kind: 'Static', name: 'root', owner: 'platform' }, other]
    for (const order of [sources, sources.toReversed()]) {
      expect((await resolve({ users: { root: {} } }, order)).accounts).toEqual([platform('root')])
    }
  },
)

describe('values', () => {
  test.each([undefined, null, {}])('that are %j declare no account', async (values) => {
    expect(await resolve(values)).toMatchObject({ accounts: [], causes: [], complete: true })
  })

  test.each([['abc'], [[]], [5]])('that are not a map fail: %j', async (values) => {
    expect(await resolve(values)).toMatchObject({
      accounts: [],
      causes: [{ reason: 'FieldValueTypeInvalid', field: 'spec.values' }],
      complete: false,
    })
  })

  test('that fail one source leave the others, and the result is incomplete', async () => {
    const accounts = [users, { kind: 'Static', name: 'app' }]
    expect(await resolve({ users: [] }, accounts)).toMatchObject({
      accounts: [tenant('app')],
      causes: [{ field: 'spec.values.users' }],
      complete: false,
    })
  })

  test('with a malformed entry leave the others, and the result is incomplete', async () => {
    expect(await resolve({ users: { web: {}, u7: '' } })).toMatchObject({
      accounts: [tenant('web')],
      malformed: [{ username: 'u7' }],
      causes: [],
      complete: false,
    })
  })

  test('from references are listed, because they are not read', async () => {
    const references = [
      { kind: 'Secret', name: 'cozystack-values' },
      { kind: 'ConfigMap', name: 'v', valuesKey: 'u', targetPath: 'users.app.roles' },
      'what?',
    ]
    const { valuesFrom, accounts } = await resolve({}, [users], references)
    expect(valuesFrom).toEqual(['Secret/cozystack-values', 'ConfigMap/v', '?/?'])
    expect(accounts).toEqual([])
  })
})

describe('a username', () => {
  test.each([
    ['is empty', ''],
    ['holds a line break', 'a\nb'],
    ['holds a NUL', 'a\0'],
    ['holds a C1 control character', 'a\u0085'],
    ['is half a character', '\ud83d'],
    ['has 64 bytes', 'a'.repeat(64)],
    ['has 64 bytes and fewer letters', 'ä'.repeat(32)],
  ])('that %s is malformed', async (_, username) => {
    expect(await resolve({ users: { web: {}, [username]: {} } })).toMatchObject({
      accounts: [tenant('web')],
      malformed: [{ username, cause: { reason: 'FieldValueInvalid' } }],
      complete: false,
    })
  })

  test.each([['a'.repeat(63)], ['ä'.repeat(31)], ['__proto__'], ['😀'], [' '], ['a.b@c']])(
    '%j is valid',
    async (username) => {
      const values = JSON.parse(`{"users":{${JSON.stringify(username)}:{}}}`)
      expect(await resolve(values)).toMatchObject({ accounts: [tenant(username)], complete: true })
    },
  )

  test('of any length makes a short message', async () => {
    const { malformed } = await resolve({ users: { ['a'.repeat(100_000)]: {} } })
    expect(malformed[0]?.cause.message.length).toBeLessThan(200)
  })
})

describe('the number of accounts', () => {
  const many = (count: number, entry: unknown) =>
    Object.fromEntries(Array.from({ length: count }, (_, index) => [`u${index}`, entry]))

  test('may be 256', async () => {
    expect(await resolve({ users: many(256, {}) })).toMatchObject({ causes: [], complete: true })
  })

  test('may not be 257, including malformed ones', async () => {
    const tooMany = { causes: [{ reason: 'FieldValueTooMany', field: 'spec.values' }], complete: false }
    expect(await resolve({ users: many(257, {}) })).toMatchObject(tooMany)
    expect(await resolve({ users: { ...many(256, {}), bad: 'x' } })).toMatchObject(tooMany)
  })
})

test("no message contains a tenant's value", async () => {
  const values = {
    users: { web: 'S3cret', app: ['S3cret'], ok: { password: 'S3cret' } },
    on: 'S3cret',
    map: 'S3cret',
  }
  const accounts = [users, { kind: 'ValuesMap', path: 'map' }, { kind: 'Static', name: 'app', when: 'on' }]
  const answer = await resolve(values, accounts)
  expect(answer.causes).toHaveLength(2)
  expect(answer.malformed).toHaveLength(2)
  expect(JSON.stringify(answer)).not.toContain('S3cret')
})
