import { beforeEach, describe, expect, test } from 'vitest'
import { validate } from '../../../../../src/platform/sync/admission/validate.ts'
import { NOTHING, type SyncPlace, syncPlace, users } from '../../../../support/in-memory/sync-place.ts'
import { createOf, newRelease, updateOf } from '../../../../support/samples/admission.ts'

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
