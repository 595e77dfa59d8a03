import { beforeEach, describe, expect, test } from 'vitest'
import { exampleSecret } from '../../../../../cli/sandbox/example.ts'
import { toAccountName } from '../../../../../src/credentials/naming.ts'
import { mutate } from '../../../../../src/platform/sync/admission/mutate.ts'
import { validate } from '../../../../../src/platform/sync/admission/validate.ts'
import { callOver } from '../../../../support/in-memory/app-over.ts'
import { TENANT } from '../../../../support/in-memory/sync-cluster.ts'
import {
  DEFINITION,
  RELEASE,
  RELEASES,
  type SyncPlace,
  syncPlace,
  users,
} from '../../../../support/in-memory/sync-place.ts'
import { createOf, newRelease, rejectionIn, updateOf } from '../../../../support/samples/admission.ts'
import { wiringOf } from '../../../../support/samples/wiring.ts'

let place: SyncPlace
beforeEach(async () => {
  place = await syncPlace()
})

const post = (path: string, release = RELEASE) => callOver(place, 'POST', `credentials/${release}.${path}`)
const admit = (review: Parameters<typeof validate>[1]) => validate(place.services, review, {})
const define = (block: object) =>
  place.admin.change(DEFINITION, ({ spec }) => Object.assign(spec.credentials, block))
const invalidAt = (field: string) => ({ status: 422, body: { details: { causes: [{ field }] } } })
const BY_VALUES = { format: { name: 'sha256' }, valuesPath: '_accounts' }

describe.each([
  [{ releaseName: 'custom' }, 'spec.releaseName'],
  [{ targetNamespace: 'tenant-b', releaseName: RELEASE }, 'spec.targetNamespace'],
  [{ targetNamespace: TENANT }, 'spec.targetNamespace'],
  [{ kubeConfig: { secretRef: { name: 'workload' } } }, 'spec.kubeConfig'],
])('a release with %j', (spec, field) => {
  const namesField = expect.stringContaining(field)

  test('is rejected without an account Secret, and gets a warning with one', async () => {
    await place.orders(users('web'), { spec })
    for (const verb of ['mint', 'revoke']) expect(await post(`web/${verb}`)).toMatchObject(invalidAt(field))
    expect(await place.secrets()).toEqual([])
    await place.put('web')
    for (const verb of ['mint', 'revoke'])
      expect(await post(`web/${verb}`)).toMatchObject({ status: 201, warning: namesField })
  })

  test('cannot mint into the Secret of an earlier release, and the error suggests chartNamesSecrets', async () => {
    await place.put('web', { owner: null })
    await place.orders(users('web'), { spec })
    expect(await post('web/mint')).toMatchObject({
      status: 422,
      body: { message: expect.stringContaining('chartNamesSecrets') },
    })
  })

  test('can be restored after its Secrets', async () => {
    await place.put('web', {
      owner: null,
      annotation: null,
      annotations: { 'credentials.cozystack.io/adopt': 'true' },
    })
    const restore = (...names: string[]) =>
      admit(createOf(newRelease('Postgres', 'orders', users(...names), spec)))
    expect(await restore('web')).toMatchObject({ is: 'allowed', warnings: [namesField] })
    expect(await restore('web', 'pg_web')).toMatchObject({ is: 'rejected' })
  })

  test('cannot be introduced by a create or an update', async () => {
    expect(rejectionIn(await admit(createOf(newRelease('Postgres', 'orders', users('web'), spec))))).toEqual([
      namesField,
    ])
    expect(rejectionIn(await admit(updateOf(await place.orders(users('web')), spec)))).toEqual([namesField])
  })

  test('can be updated if it already exists', async () => {
    const release = await place.orders(users(), { spec })
    expect(await admit(updateOf(release, { values: users('web') }))).toMatchObject({
      is: 'allowed',
      warnings: [namesField],
    })
  })

  test.each([BY_VALUES, { chartNamesSecrets: true }])('works without a warning with %j', async (block) => {
    await define(block)
    const other = newRelease('Postgres', 'other', users('web'), spec)
    expect(await admit(createOf(other))).toMatchObject({ is: 'allowed', warnings: [] })
    await place.orders(users('web'), { spec: { ...spec, valuesFrom: wiringOf(RELEASE, ['web']) } })
    expect(await post('web/mint')).toMatchObject({ status: 201, warning: null })
  })
})

test('setting chartNamesSecrets rewrites no Secret', async () => {
  await place.orders(users('web'))
  await place.put('web')
  await define({ chartNamesSecrets: true })
  await place.sync()
  expect(place.writes()).toEqual([])
})

test('releaseName and targetNamespace may repeat the defaults', async () => {
  await place.orders(users('web'), { spec: { releaseName: RELEASE, targetNamespace: TENANT } })
  expect((await post('web/mint')).status).toBe(201)
})

test.each([
  [53, { status: 201 }],
  [54, invalidAt('metadata.name')],
])('validates a release name of %d characters', async (length, expected) => {
  const name = 'r'.repeat(length)
  await place.orders(users('web'), { metadata: { name } })
  expect(await post('web/mint', name)).toMatchObject(expected)
})

test.each(['a\u212ab', 'a\u0130b'])(
  'the username %s, which Helm lowercases differently, is rejected without a Secret',
  async (name) => {
    await place.orders(users(name, 'cÄd'))
    expect(await post('a-b/mint')).toMatchObject(invalidAt('spec.values'))
    expect((await post('c-d/mint')).status).toBe(201)
    await place.put('a-b', { username: name })
    expect(await post('a-b/mint')).toMatchObject({ status: 201, warning: expect.stringContaining('U+0130') })
  },
)

describe('a username that the engine reserves', () => {
  const NAMES = ['pg_a', 'public', 'none', 'cnpg_a', 'streaming_replica', 'PG_b', 'publicist']

  test.each([
    ['scram-sha-256', { 'cnpg.io/reload': 'true' }, NAMES.slice(0, 5)],
    ['plaintext', { 'cnpg.io/reload': 'true' }, NAMES.slice(0, 5)],
    ['scram-sha-256', {}, NAMES.slice(0, 3)],
    ['mysql-native', {}, []],
  ])('with the format %s and the labels %j, only %j are rejected', async (name, secretLabels, refused) => {
    await define({ format: { name }, secretLabels, accounts: [{ kind: 'ValuesMap', path: 'users' }] })
    await place.orders(users(...NAMES))
    for (const username of NAMES) {
      const { status } = await post(`${toAccountName(username)}/mint`)
      expect(status, username).toBe(refused.includes(username) ? 422 : 201)
    }
  })

  test('can be revoked if it has a Secret, but not minted', async () => {
    await place.orders(users('public'))
    await place.put('public')
    expect((await post('public/mint')).status).toBe(422)
    expect((await post('public/revoke')).status).toBe(201)
  })

  test('in a self-declared Secret can be revoked, but not minted', async () => {
    await place.admin.create(`/api/v1/namespaces/${TENANT}/secrets`, {
      ...exampleSecret,
      stringData: { username: 'pg_web' },
    })
    expect((await post('web/mint', 'orders')).status).toBe(422)
    expect((await post('web/revoke', 'orders')).status).toBe(201)
  })
})

test('a user who is listed twice is rejected without a Secret, but stays in valuesFrom', async () => {
  await define({ ...BY_VALUES, accounts: [{ kind: 'ValuesList', path: 'users' }] })
  const release = await place.orders({ users: ['web', 'etl', 'web'] })
  expect(await post('web/mint')).toMatchObject(invalidAt('spec.values.users[2]'))
  expect((await post('etl/mint')).status).toBe(201)
  const shifted = updateOf(release, { values: { users: ['web', 'web'] } })
  expect((await admit(shifted)).is).toBe('allowed')
  expect(await mutate(place.services, shifted, {})).toMatchObject({
    patch: [{ value: [{ name: `${RELEASE}.web.account` }] }],
  })
  await place.put('web')
  expect(await post('web/mint')).toMatchObject({ status: 201, warning: expect.stringContaining('twice') })
})

describe('between the reads and the write of a mint request', () => {
  function mintWhile(happens: () => unknown) {
    const fetch = async (request: Request) => {
      if (request.method !== 'GET' && request.url.includes('/secrets')) await happens()
      return place.way.fetch(request)
    }
    return callOver({ ...place, way: { ...place.way, fetch } }, 'POST', `credentials/${RELEASE}.web/mint`)
  }

  test.each([true, false])(
    'the application is deleted and created again (it had a Secret: %s)',
    async (had) => {
      await place.orders(users('web'))
      if (had) await place.put('web')
      const { status } = await mintWhile(async () => {
        await place.sandbox.admin(
          new Request(`https://kube.test${RELEASES}/${RELEASE}`, { method: 'DELETE' }),
        )
        place.sandbox.collect()
        await place.orders(users('web'))
      })
      expect(status).toBe(409)
    },
  )

  test('releases become unreadable: the stored password is still returned', async () => {
    await place.orders(users('web'))
    const breaks = () =>
      place.way.add({ when: ({ path }) => path.startsWith(RELEASES), fault: { answer: 500 } })
    expect((await mintWhile(breaks)).status).toBe(201)
  })
})
