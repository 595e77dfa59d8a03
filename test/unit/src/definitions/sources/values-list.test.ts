import { expect, test } from 'vitest'
import type { Json } from '../../../../../src/core/json.ts'
import { inputWith, sourceOf, tenants, wrongTypeAt } from '../../../../support/samples/definition.ts'

const list = (more: object = {}) =>
  sourceOf({ kind: 'ValuesList', path: 'users', nameField: 'name', ...more })

test.each<[object, Json, object]>([
  [{}, {}, tenants()],
  [{}, { users: [null, { name: '__proto__' }] }, tenants('__proto__')],
  [{}, { users: false }, wrongTypeAt('users')],
  [{ path: 'a.b' }, { a: [] }, wrongTypeAt('a')],
  [{ owner: 'platform' }, { users: [{ name: 'root' }] }, { value: { accounts: [{ owner: 'platform' }] } }],
])('resolves a list with %j in %j', async (settings, values, expected) => {
  expect(await list(settings).resolve(inputWith(values))).toMatchObject(expected)
})

test.each([
  ['name', 'app', 'users[1]', 'must be a map, and is a string'],
  ['name', { name: 7 }, 'users[1].name', 'must be a username, and is a number'],
  ['constructor', {}, 'users[1].constructor', 'must be a username'],
  [undefined, {}, 'users[1]', 'must be a username, and is a map'],
])('with nameField %s, only the item %j is malformed', async (nameField, item, path, message) => {
  const users = [nameField ? { [nameField]: 'web' } : 'web', item]
  expect(await list({ nameField }).resolve(inputWith({ users }))).toMatchObject({
    value: {
      accounts: [{ username: 'web' }],
      malformed: [{ cause: { field: `spec.values.${path}`, message } }],
    },
  })
})

test('entries have a password unless the schema requires it, or the platform owns it', () => {
  const values = { users: [{ name: 'web' }, { password: 'x' }] }
  const schema = { properties: { users: { items: { required: ['password'] } } } }
  const entries = (hasPassword: boolean) => [
    { username: 'web', within: 'users', key: 0, hasPassword: false },
    { username: '', within: 'users', key: 1, hasPassword },
  ]
  expect(list().entries?.(inputWith(values))).toEqual(entries(true))
  expect(list().entries?.(inputWith(values, schema))).toEqual(entries(false))
  expect(list({ owner: 'platform' }).entries?.(inputWith(values))).toEqual(entries(false))
  expect(list().entries?.(inputWith({ users: { web: { password: 'x' } } }))).toEqual([])
})
