import { beforeEach, expect, test } from 'vitest'
import { validate } from '../../src/sync/admission/validate.ts'
import { createOf, newRelease, updateOf } from '../helpers/admission.ts'
import { NOTHING, type SyncPlace, syncPlace, users } from '../helpers/sync-place.ts'

let place: SyncPlace
beforeEach(async () => {
  place = await syncPlace()
})

const message = expect.stringContaining('is reserved for a platform account')

test.each(['postgres', 'app'])('a write that introduces the user %s is refused', async (name) => {
  const create = createOf(newRelease('Postgres', 'billing', users(name)))
  const update = updateOf(await place.orders(users()), { values: users(name) })
  for (const review of [create, update]) {
    expect(await validate(place.services, review, {})).toMatchObject({
      refusal: { is: 'invalid', causes: [{ field: `spec.users["${name}"]`, message }] },
    })
  }
})

test('a release that already has such a user can be synced and updated', async () => {
  const update = updateOf(await place.orders(users('app')), { values: users('app', 'web') })
  expect(await place.sync()).toEqual(NOTHING)
  expect(await validate(place.services, update, {})).toMatchObject({ is: 'allowed', warnings: [message] })
  expect(await place.secrets()).toHaveLength(1)
})
