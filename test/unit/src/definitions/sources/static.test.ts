import { expect, test } from 'vitest'
import type { Json } from '../../../../../src/core/json.ts'
import { inputWith, sourceOf, tenants, wrongTypeAt } from '../../../../support/samples/definition.ts'

const source = sourceOf({ kind: 'Static', name: 'app', when: 'auth.on' })
const [ON, OFF] = [tenants('app'), tenants()]
const onBy = (value: unknown) => ({ properties: { on: { default: value } } })
const auth = (schema: Json) => ({ properties: { auth: schema } })

test.each<[Json, Json, object]>([
  [{}, {}, ON],
  [{ auth: { on: false } }, {}, OFF],
  [{ auth: { on: null } }, {}, OFF],
  [{ auth: null }, {}, OFF],
  [{ auth: { on: 'true' } }, {}, wrongTypeAt('auth.on')],
  [{ auth: { on: 0 } }, {}, wrongTypeAt('auth.on')],
  [{ auth: 'on' }, {}, wrongTypeAt('auth')],
  [{ auth: { on: true } }, auth(onBy(false)), ON],
  [{}, auth(onBy(false)), OFF],
  [{}, auth(onBy(null)), ON],
  [{}, auth(onBy('yes')), wrongTypeAt('auth.on')],
  [{}, { default: { auth: { on: false } } }, OFF],
  [{ auth: {} }, auth({ default: { on: false } }), OFF],
  // A parent's default wins only if the parent is missing.
  [{}, auth({ ...onBy(true), default: { on: false } }), OFF],
  [{ auth: {} }, auth({ ...onBy(true), default: { on: false } }), ON],
])('evaluates a condition with the values %j and the schema %j', async (values, schema, expected) => {
  expect(await source.resolve(inputWith(values, schema))).toMatchObject(expected)
})
