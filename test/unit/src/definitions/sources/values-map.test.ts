import { expect, test } from 'vitest'
import type { Json } from '../../../../../src/core/json.ts'
import { inputWith, sourceOf, tenants, wrongTypeAt } from '../../../../support/samples/definition.ts'

const map = (more: object = {}) => sourceOf({ kind: 'ValuesMap', path: 'users', ...more })

test.each<[string, Json, object]>([
  ['users', { users: null }, tenants()],
  ['users', { users: ['web'] }, wrongTypeAt('users')],
  ['users', { users: false }, wrongTypeAt('users')],
  ['a.b-c', { a: { 'b-c': { web: {} } }, 'a.b-c': { app: {} } }, tenants('web')],
  ['a.b', { a: null }, tenants()],
  ['a.b', { a: [] }, wrongTypeAt('a')],
  ['constructor', {}, tenants()],
  // YAML 1.1 would read these keys as other types.
  ['users', { users: { y: {}, '007': {}, '1e3': {}, null: {} } }, tenants('y', '007', '1e3', 'null')],
])('resolves the map at %s in %j', async (path, values, expected) => {
  expect(await map({ path }).resolve(inputWith(values))).toMatchObject(expected)
})

test('a null user is ignored, and a malformed one does not affect the others', async () => {
  const input = inputWith({ users: { a: {}, b: null, c: '' } })
  const accounts = [{ username: 'a', owner: 'platform' }]
  const malformed = [{ username: 'c', ...wrongTypeAt('users["c"]') }]
  expect(await map({ owner: 'platform' }).resolve(input)).toMatchObject({ value: { accounts, malformed } })
})

test('entries have a password unless the schema requires it, or the platform owns it', () => {
  const values = { users: { web: { password: 'x' }, app: { password: 'x' }, bad: 'x' } }
  const users = { properties: { web: {} }, additionalProperties: { required: ['password'] } }
  const input = inputWith(values, { properties: { users } })
  const at = (key: string, hasPassword = false) => ({ username: key, within: 'users', key, hasPassword })
  expect(map().entries?.(input)).toEqual([at('web', true), at('app'), at('bad')])
  expect(map({ owner: 'platform' }).entries?.(input)).toEqual([at('web'), at('app'), at('bad')])
  expect(map().entries?.(inputWith({ users: [{ password: 'x' }] }))).toEqual([])
})
