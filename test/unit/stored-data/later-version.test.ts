import { beforeEach, expect, test } from 'vitest'
import { describeChange } from '../../../src/credentials/write/store.ts'
import { syncAll } from '../../../src/platform/sync/sync-all.ts'
import { callOver } from '../../support/in-memory/app-over.ts'
import { BY, GRACE_MS } from '../../support/in-memory/sync-cluster.ts'
import { RELEASE, type SyncPlace, syncPlace, users } from '../../support/in-memory/sync-place.ts'

let place: SyncPlace
beforeEach(async () => {
  place = await syncPlace()
})

const entry = { operation: 'Rotate', at: '2026-10-01T08:00:00Z', by: 'cron', lease: { days: 7 } }
const later = {
  origin: 'Rotated',
  owner: null,
  annotations: { 'credentials.cozystack.io/history': JSON.stringify([entry]) },
}

test('a record from a later version is shown, and survives syncing and minting', async () => {
  const path = `credentials/${RELEASE}.web`
  const status = async () => (await callOver(place, 'GET', path)).body.status
  await place.orders(users('web'))
  expect(describeChange('web', await place.put('web', later))).toContain('changed: Rotate by cron')
  expect((await place.sync()).adopted).toHaveLength(1)
  expect(await status()).toMatchObject({ password: { origin: 'Rotated' }, history: [entry] })
  expect((await callOver(place, 'POST', `${path}/mint`)).status).toBe(201)
  expect((await status()).history).toMatchObject([{ operation: 'Mint' }, entry])
})

test('an orphan or leftover with an unknown origin is kept', async () => {
  await place.put('web', later)
  place.pass(GRACE_MS)
  await syncAll(place.services, { by: BY })
  await place.orders(users('web'))
  await place.sync()
  expect(place.reasons()).toEqual(['AccountSecretOrphaned', 'AccountSecretLeftover'])
  expect(place.writes()).toEqual([])
})
