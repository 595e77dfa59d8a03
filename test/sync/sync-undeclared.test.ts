import { beforeEach, describe, expect, test } from 'vitest'
import type { Anything } from '../contract/kube.ts'
import { GRACE_MS } from '../helpers/sync-cluster.ts'
import {
  NOTHING,
  RELEASE,
  RELEASES,
  type SyncPlace,
  syncPlace,
  UNDECLARED_SINCE,
  users,
} from '../helpers/sync-place.ts'

let place: SyncPlace
beforeEach(async () => {
  place = await syncPlace()
})

/** A deployed release with `web` and `old`, both minted, that now declares these. */
async function declareOnly(...names: readonly string[]): Promise<void> {
  await place.orders(users('web', 'old'))
  await place.put('web')
  await place.put('old')
  await declare(users(...names))
}

async function declare(values: object): Promise<void> {
  await place.changeRelease((release) => {
    release.spec.values = values
  })
  await place.deployed()
}

const stands = async (account = 'old') => (await place.secret(account)) !== undefined

describe('put back', () => {
  test.each([
    ['at once', 0],
    ['after ten minutes, before the second look', GRACE_MS],
    ['after a day', 86_400_000],
  ])('%s it loses its mark, and its value and record are what they were', async (_, milliseconds) => {
    await declareOnly('web')
    const before = await place.secret('old')
    await place.sync()
    place.pass(milliseconds)
    await declare(users('web', 'old'))
    expect(await place.sync()).toEqual({ ...NOTHING, adopted: [`${RELEASE}.old`] })
    const after = await place.secret('old')
    expect(after.data).toEqual(before.data)
    expect(after.metadata.annotations).toEqual(before.metadata.annotations)
    // The ten minutes begin again.
    await declare(users('web'))
    expect(await place.sync()).toEqual({ ...NOTHING, marked: [`${RELEASE}.old`] })
    expect(await place.sync()).toEqual(NOTHING)
    expect(await stands()).toBe(true)
  })

  test('while Flux has not dealt with it yet, it loses its mark all the same', async () => {
    await declareOnly('web')
    await place.sync()
    await place.changeRelease((release) => {
      release.spec.values = users('web', 'old')
    })
    expect((await place.sync()).adopted).toEqual([`${RELEASE}.old`])
  })
})

const status = (more: object) => () => place.deployed(more)
const ready = (more: object, ...others: readonly object[]) =>
  status({ conditions: [{ type: 'Ready', status: 'True', observedGeneration: 2, ...more }, ...others] })
const spec = (change: (spec: Anything) => void) => async () => {
  await place.changeRelease((release) => change(release.spec))
  await place.deployed()
}
const values = (given: unknown) => spec((each) => Object.assign(each, { values: given }))

/** Each row alone takes away one of the things that must be so. */
const KEPT: readonly (readonly [string, () => Promise<unknown>])[] = [
  ['Flux has not seen this generation', status({ observedGeneration: 1 })],
  ['the generation that it saw is a text', status({ observedGeneration: '2' })],
  ['Flux has said nothing', status({ observedGeneration: undefined })],
  ['the last action failed', ready({ status: 'False' })],
  ['nobody knows how the last action went', ready({ status: 'Unknown' })],
  ['it was ready in an earlier generation', ready({ observedGeneration: 1 })],
  ['an action is under way', ready({}, { type: 'Reconciling', status: 'True' })],
  ['there are no conditions', status({ conditions: [] })],
  ['the release is suspended', spec((each) => Object.assign(each, { suspend: true }))],
  [
    'the release takes values from it',
    spec((each) => Object.assign(each, { valuesFrom: [{ kind: 'Secret', name: `${RELEASE}.old.account` }] })),
  ],
  ['a sibling is malformed', values({ users: { web: 'x' } })],
  ['a sibling is a list', values({ users: { web: [] } })],
  ['the users are a list', values({ users: ['web'] })],
  ['the values are a text', values('users')],
  ['a sibling has a name of 64 bytes', values({ users: { ['x'.repeat(64)]: {} } })],
  ['there are more than 256 accounts', values(users(...Array.from({ length: 257 }, (_, n) => `u${n}`)))],
  ['a user of another case is declared', values(users('OLD'))],
  ['two users of its name are declared', values(users('OLD', 'Old'))],
]

describe('stays, unmarked and undeleted, while', () => {
  test.each(KEPT)('%s, also when it was marked long ago', async (_, given) => {
    await declareOnly('web')
    await place.sync()
    place.pass(GRACE_MS)
    await given()
    const before = await place.secret('old')
    await place.sync()
    expect(await place.secret('old')).toEqual(before)
  })
})

test('what the malformed one keeps from a delete it does not keep from its siblings', async () => {
  await place.orders({ users: { web: {}, bad: [], report: {} } })
  await place.put('web', { owner: null })
  expect(await place.sync()).toEqual({
    ...NOTHING,
    adopted: [`${RELEASE}.web`],
    created: [`${RELEASE}.report`],
    warnings: 1,
  })
  expect(place.events).toMatchObject([
    { reason: 'AccountRefused', note: 'spec.values.users["bad"]: must be a map, and is a list' },
  ])
})

describe('names that collide', () => {
  test('are seeded for neither, and the Secret that one of them has is not taken away', async () => {
    await place.orders(users('web', 'WEB', 'report'))
    const before = await place.put('web')
    expect(await place.sync()).toEqual({ ...NOTHING, created: [`${RELEASE}.report`], warnings: 1 })
    await place.deployed()
    for (let look = 1; look <= 2; look += 1) {
      expect(await place.sync()).toEqual({ ...NOTHING, warnings: 1 })
      place.pass(GRACE_MS)
    }
    expect(await place.secret('web')).toEqual(before)
    expect(place.events[0]?.note).toContain('"WEB" and "web"')
  })
})

describe('a Secret of a release that is no more', () => {
  test('is left alone while there is no release, and while it is being deleted', async () => {
    await place.orders(users('web'), {
      metadata: { finalizers: ['finalizers.fluxcd.io'], name: RELEASE, labels: labels() },
    })
    await place.put('web', { owner: null })
    await place.put('old', { annotations: { [UNDECLARED_SINCE]: '2026-01-01T00:00:00Z' } })
    await place.deployed()
    await place.admin.remove(`${RELEASES}/${RELEASE}`)
    expect(await place.sync()).toEqual(NOTHING)
    await place.changeRelease(({ metadata }) => {
      metadata.finalizers = []
    })
    expect(await place.outcome()).toEqual({ is: 'absent' })
    expect(place.writes()).toEqual([])
  })
})

const labels = () => ({
  'apps.cozystack.io/application.group': 'apps.cozystack.io',
  'apps.cozystack.io/application.kind': 'Postgres',
  'apps.cozystack.io/application.name': 'orders',
})
