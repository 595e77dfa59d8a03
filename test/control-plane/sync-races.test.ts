import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, onTestFinished, test } from 'vitest'
import { createTenant, releaseOf } from '../contract/tenant.ts'
import { SETTINGS } from '../support/backends/settings.ts'
import { eventually } from '../support/eventually.ts'
import { GRACE_MS } from '../support/in-memory/sync-cluster.ts'
import { marks } from '../support/in-memory/sync-fixture.ts'
import { UNDECLARED_SINCE, users } from '../support/in-memory/sync-place.ts'
import { type Anything, decode } from '../support/kube.ts'
import { accepts } from '../support/passwords/verify.ts'
import { startEntry } from '../support/processes/entry.ts'
import { sized } from '../support/soak.ts'
import {
  accountSecrets,
  annotate,
  api,
  backend,
  collectorHasPassed,
  create,
  HELD,
  land,
  orders,
  patch,
  patchUsers,
  postgres,
  remove,
  syncAllAt,
  tenant,
  useWebhooks,
  WEB,
} from './webhooked.ts'

useWebhooks()

const ROUNDS = sized({ usual: 4, soak: 25 })
const atOnce = <T>(count: number, work: () => Promise<T>) =>
  Promise.all(Array.from({ length: count }, () => work()))
const statuses = (answers: readonly { readonly status: number }[]) =>
  new Set(answers.map(({ status }) => status))
const works = async (password: string) => accepts(decode((await tenant.secret(WEB)).data.password), password)

async function mint(): Promise<string> {
  await syncAllAt()
  const { status, body } = await tenant.mint(WEB)
  expect(status).toBe(201)
  return body.status.password
}

test('creates for an existing name change no Secret, even while the release is being deleted', async () => {
  await create(postgres({ web: {} }, HELD))
  await mint()
  const before = await accountSecrets()
  for (const change of [annotate, remove]) {
    await change()
    expect(statuses(await atOnce(50, () => create(postgres({ web: {}, more: {} }))))).toEqual(new Set([409]))
    expect(await accountSecrets()).toEqual(before)
  }
})

test('the losers among concurrent creates get a conflict', async () => {
  for (let round = 0; round < ROUNDS; round += 1) {
    const answers = await atOnce(4, () => create(releaseOf('Postgres', `r${round}`, users('web', 'report'))))
    expect(statuses(answers.filter(({ status }) => status !== 201))).toEqual(new Set([409]))
  }
  expect(await accountSecrets()).toHaveLength(2 * ROUNDS)
})

describe('a release that is deleted and recreated immediately never inherits a password', () => {
  const uidNow = async () => (await tenant.admin.find(orders()))?.metadata.uid
  const secretUid = async () =>
    (await tenant.secret(WEB))?.metadata.annotations['credentials.cozystack.io/release-uid']
  async function recreate(old: string) {
    do expect([201, 403, 409]).toContain((await create(postgres({ web: {} }, HELD))).status)
    while ([old, undefined].includes(await uidNow()))
  }
  const uninstall = () => remove().then(() => patch({ metadata: { finalizers: null } }))

  test.each<[string, (old: string) => Promise<unknown>]>([
    ['during a full sync', (old) => Promise.all([uninstall().then(() => recreate(old)), syncAllAt()])],
    [
      'by several clients during the delete',
      async (old) => {
        await Promise.all([uninstall(), atOnce(3, () => recreate(old))])
        // A create that was reviewed before the delete has no seed yet.
        await eventually(
          'a full sync has seeded it',
          async () => (await syncAllAt().then(secretUid)) === (await uidNow()),
        )
      },
    ],
  ])('%s', async (_, replace) => {
    await create(postgres({ web: {} }, HELD))
    for (let round = 0; round < ROUNDS; round += 1) {
      const password = await mint()
      await replace(await uidNow())
      expect([await secretUid(), await works(password)]).toEqual([await uidNow(), false])
    }
    const password = await mint()
    await collectorHasPassed()
    expect(await works(password)).toBe(true)
  })
})

test('an account that returns while a full sync deletes it has either its password or a new seed', async () => {
  await create()
  const putBack = async () => expect((await patchUsers({ web: {} })).status).toBe(200)
  const syncAll = () => syncAllAt(Date.now() + GRACE_MS)
  const races = Array.from(
    { length: ROUNDS },
    (_, round) => () => Promise.all([sleep((round / ROUNDS) * 125).then(putBack), sleep(20).then(syncAll)]),
  )
  const kept: boolean[] = []
  for (const race of [() => putBack().then(syncAll), () => syncAll().then(putBack), ...races]) {
    const password = await mint()
    await patchUsers({ web: null })
    await land()
    await syncAllAt()
    const { uid, annotations } = (await tenant.secret(WEB)).metadata
    expect(annotations).toHaveProperty([UNDECLARED_SINCE])
    await race()
    const { metadata } = await tenant.secret(WEB)
    const isKept = metadata.uid === uid
    expect(await works(password)).toBe(isKept)
    expect(metadata.annotations).toMatchObject(marks({ origin: isKept ? 'Minted' : 'NotIssued' }))
    kept.push(isKept)
  }
  expect(kept.slice(0, 2)).toEqual([true, false])
})

test('with full syncs and mints on two replicas, the history has exactly the mint requests that returned 201', async () => {
  const other = await startEntry(api, SETTINGS)
  onTestFinished(async () => void (await other.stop()))
  let calls = 0
  const call: typeof backend.call = (path, init) =>
    calls++ % 2 === 0 ? backend.call(path, init) : fetch(`http://127.0.0.1:${other.port}${path}`, init)
  const acme = await createTenant({ ...backend, call })
  await acme.release('Postgres', 'orders', users('web'))
  await acme.admin.remove(acme.secretPath(WEB))
  const round = async () => (await Promise.all([atOnce(20, () => acme.mint(WEB)), atOnce(3, syncAllAt)]))[0]
  // In the first round, every mint may lose to a seed.
  const minted = [...(await round()), ...(await round())].filter(({ status }) => status !== 409)
  expect(statuses(minted)).toEqual(new Set([201]))
  const { data, metadata } = await acme.secret(WEB)
  const history: readonly Anything[] = JSON.parse(metadata.annotations['credentials.cozystack.io/history'])
  const mints = history.filter(({ operation }) => operation === 'Mint')
  expect(mints).toHaveLength(Math.min(minted.length, 10))
  // A seed came first, or none at all.
  expect(history.slice(mints.length).map(({ operation }) => operation)).toEqual(
    history.length > mints.length ? ['Create'] : [],
  )
  const working = minted.filter(({ body }) => accepts(decode(data.password), body.status.password))
  expect(working.map(({ body }) => body.status.issuedAt)).toEqual([mints[0].at])
})
