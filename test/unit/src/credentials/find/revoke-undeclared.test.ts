import { beforeEach, expect, test } from 'vitest'
import { validate } from '../../../../../src/platform/sync/admission/validate.ts'
import { callOver } from '../../../../support/in-memory/app-over.ts'
import {
  aboutToDelete,
  DEFINITION,
  RELEASE,
  RELEASES,
  type SyncPlace,
  syncPlace,
  users,
} from '../../../../support/in-memory/sync-place.ts'
import { updateOf } from '../../../../support/samples/admission.ts'

let place: SyncPlace
beforeEach(async () => {
  place = await syncPlace()
})

const post = (path: string) => callOver(place, 'POST', `credentials/${RELEASE}.${path}`)
const many = (length: number) => Array.from({ length }, (_, index) => `u${index}`)

test.each([
  ['was removed', users('other'), 404],
  ['is one of too many', users('web', ...many(256)), 422],
  ['comes from a source that fails', { users: 'web' }, 422],
  ['collides with another', users('web', 'Web'), 409],
])('an account that %s can be revoked, but not minted', async (_, values, code) => {
  await place.orders(values)
  const before = await place.put('web')
  expect((await post('web/mint')).status).toBe(code)
  expect(await post('web/revoke')).toMatchObject({
    status: 201,
    warning: expect.stringContaining('may no longer read'),
  })
  expect((await place.secret('web')).data.password).not.toBe(before.data.password)
})

test.each([
  ['a platform account', 'postgres', {}],
  ['an earlier release', 'web', { owner: null, annotation: 'earlier' }],
  ['somebody else', 'web', { more: { type: 'Opaque' } }],
  ['another user', 'web', { username: 'postgres' }],
  ['another kind', 'web', { labels: { 'apps.cozystack.io/application.kind': 'Redis' } }],
])('the Secret of %s cannot be revoked', async (_, account, change) => {
  await place.orders(users())
  const before = await place.put(account, change)
  expect((await post(`${account}/revoke`)).status).toBe(404)
  expect(await place.secret(account)).toEqual(before)
})

test.each<[string, () => Promise<unknown>]>([
  ['its definition is deleted', () => place.admin.remove(DEFINITION)],
  [
    'its definition is invalid',
    () =>
      place.admin.change(DEFINITION, ({ spec }) =>
        Object.assign(spec.credentials, { format: { name: 'typo' } }),
      ),
  ],
  ['its release has lost its labels', () => place.changeRelease(({ metadata }) => delete metadata.labels)],
  ['its release is being deleted', () => place.admin.remove(`${RELEASES}/${RELEASE}`)],
])('an account can be revoked when %s, whichever version minted it', async (_, change) => {
  await place.orders(users('web', 'older'), { metadata: { finalizers: ['example.org/hold'] } })
  await post('web/mint')
  await place.put('older')
  await change()
  for (const name of ['web', 'older']) {
    const before = await place.secret(name)
    expect((await post(`${name}/mint`)).status).toBeGreaterThan(400)
    expect(await post(`${name}/revoke`)).toMatchObject({
      status: 201,
      warning: expect.stringContaining('scram-sha-256'),
    })
    const { data, metadata } = await place.secret(name)
    expect(data.password).not.toBe(before.data.password)
    expect(metadata.ownerReferences).toEqual(before.metadata.ownerReferences)
  }
})

test('revoking neither delays a deletion nor causes one', async () => {
  await aboutToDelete(place)
  await place.put('kept', { declaredBy: 'older-rules' })
  for (const name of ['old', 'kept']) expect((await post(`${name}/revoke`)).status).toBe(201)
  expect(await place.sync()).toMatchObject({ deleted: [`${RELEASE}.old`], marked: [], warnings: 1 })
})

test('platform accounts do not count towards the limit', async () => {
  await place.orders(users(...many(256)))
  expect((await post('u0/mint')).status).toBe(201)
})

test('admission warns about removed users whose password may be known', async () => {
  const release = await place.orders(users('Jane.Doe', 'revoked', 'missing', 'stays'))
  await place.put('jane-doe', { username: 'Jane.Doe' })
  await place.put('revoked', { origin: 'Revoked' })
  await place.put('stays')
  expect(await validate(place.services, updateOf(release, { values: users('stays') }), {})).toMatchObject({
    is: 'allowed',
    warnings: [expect.stringContaining(`kubectl revoke ${RELEASE}.jane-doe`)],
  })
})
