import { beforeEach, expect, test } from 'vitest'
import { sweep } from '../../src/sync/sweep.ts'
import { BY, GRACE_MS } from '../helpers/sync-cluster.ts'
import { encode, RELEASE, SECRETS, type SyncPlace, syncPlace, users } from '../helpers/sync-place.ts'

let place: SyncPlace
const installed = (firstDeployed?: string) => place.deployed({ history: [{ version: 1, firstDeployed }] })
const withSpec = (spec: object) => place.changeRelease((release) => Object.assign(release.spec, spec))
beforeEach(async () => {
  place = await syncPlace()
  await place.orders(users('web'))
  await installed('2026-10-02T09:14:08Z')
})

test('a new release is seeded even if Flux deployed it first', async () => {
  place.pass(GRACE_MS - 1000)
  expect(await sweep(place.services, { by: BY })).toMatchObject({ value: { created: 1, warnings: 0 } })
})

test.each<[string, () => unknown]>([
  ['was created before the grace period', () => place.pass(GRACE_MS)],
  ['was restored with its Helm history', () => installed('2026-09-01T00:00:00Z')],
  ['was restored with another account Secret', () => place.put('report')],
  ['has no time of installation', () => installed()],
  ['has an inline password', () => withSpec({ values: { users: { web: { password: 'old' } } } })],
  ['takes values that are not read', () => withSpec({ valuesFrom: [{ kind: 'Secret', name: 'mine' }] })],
  [
    'has a legacy password',
    () =>
      place.admin.create(SECRETS, {
        kind: 'Secret',
        metadata: { name: `${RELEASE}-credentials` },
        data: { web: encode('old') },
      }),
  ],
])('a deployed release that %s is not seeded', async (_, arrange) => {
  await arrange()
  expect((await place.sync()).created).toEqual([])
  expect(place.events[0]?.note).toContain(`mintonce seed -n tenant-acme --release ${RELEASE}`)
})
