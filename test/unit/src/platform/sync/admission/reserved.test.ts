import { beforeEach, describe, expect, test } from 'vitest'
import { validate } from '../../../../../../src/platform/sync/admission/validate.ts'
import {
  DEFINITION,
  encode,
  NOTHING,
  SOUND,
  type SyncPlace,
  syncPlace,
  users,
} from '../../../../../support/in-memory/sync-place.ts'
import { createOf, newRelease, updateOf } from '../../../../../support/samples/admission.ts'

let place: SyncPlace
beforeEach(async () => {
  place = await syncPlace()
})

describe.each([
  ['postgres', 'for a platform account', 'spec.users["postgres"]'],
  ['app', 'for a platform account', 'spec.users["app"]'],
  ['pg_web', 'by PostgreSQL', 'spec'],
  ['cnpg_web', 'by CloudNativePG', 'spec'],
])('the user %s, reserved %s,', (name, why, field) => {
  const message = expect.stringContaining(`"${name}" is reserved ${why}`)

  test('cannot be introduced by a create or an update', async () => {
    const create = createOf(newRelease('Postgres', 'billing', users(name)))
    const update = updateOf(await place.orders(users()), { values: users(name) })
    for (const review of [create, update]) {
      expect(await validate(place.services, review, {})).toMatchObject({
        rejection: { is: 'invalid', causes: [{ field, message }] },
      })
    }
  })

  test('does not block updates of a release that already has it', async () => {
    const update = updateOf(await place.orders(users(name)), { values: users(name, 'web') })
    expect(await validate(place.services, update, {})).toMatchObject({ is: 'allowed', warnings: [message] })
    expect(await place.secrets()).toHaveLength(1)
  })
})

test('a sync ignores a user with the name of a platform account', async () => {
  await place.orders(users('app'))
  expect(await place.sync()).toEqual(NOTHING)
})

describe("the engine's administrator, which the definition does not reserve,", () => {
  const message = expect.stringContaining('"postgres" is reserved for the engine\'s built-in administrator')
  const declare = (...more: readonly object[]) =>
    place.admin.change(DEFINITION, ({ spec }) => {
      spec.credentials.accounts = [{ kind: 'ValuesMap', path: 'users' }, ...more]
    })
  const create = () =>
    validate(place.services, createOf(newRelease('Postgres', 'orders', users('postgres', 'web'))), {})
  beforeEach(() => declare())

  test('cannot be introduced by a create or an update', async () => {
    const rejection = { is: 'invalid', causes: [{ field: 'spec.users["postgres"]', message }] }
    expect(await create()).toMatchObject({ rejection })
    const update = updateOf(await place.orders(users()), { values: users('postgres') })
    expect(await validate(place.services, update, {})).toMatchObject({ rejection })
    expect(await place.secrets()).toEqual([])
  })

  test('is seeded if the definition declares it', async () => {
    await declare({ kind: 'Static', name: 'postgres' })
    expect(await create()).toMatchObject({ is: 'allowed', warnings: [] })
    expect(await place.secret('postgres')).toBeDefined()
  })

  test('does not block updates of a release that already has it', async () => {
    const update = updateOf(await place.orders(users('postgres')), { values: users('postgres', 'web') })
    expect(await validate(place.services, update, {})).toMatchObject({ is: 'allowed', warnings: [message] })
  })

  test.each(['postgres', 'web'])(
    'does not block a restore with the Secret of %s, and is not seeded',
    async (name) => {
      await place.put(name, {
        owner: null,
        annotation: null,
        annotations: { 'credentials.cozystack.io/adopt': 'true' },
      })
      expect(await create()).toMatchObject({ is: 'allowed', warnings: [message] })
      expect((await place.secret('postgres'))?.data.password).toBe(
        name === 'postgres' ? encode(SOUND) : undefined,
      )
    },
  )

  test('is not seeded by a sync in place of a leftover', async () => {
    await place.orders(users('postgres'))
    await place.put('postgres', { origin: 'NotIssued', owner: 'earlier', annotation: 'earlier' })
    expect(await place.sync()).toEqual({ ...NOTHING, warnings: 1 })
  })
})
