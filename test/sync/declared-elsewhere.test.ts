import { describe, expect, test } from 'vitest'
import { adopt } from '../../src/sync/adopt.ts'
import { sweep } from '../../src/sync/sweep.ts'
import { callOver } from '../helpers/app-over.ts'
import { BY, GRACE_MS } from '../helpers/sync-cluster.ts'
import { RELEASE, syncPlace, users } from '../helpers/sync-place.ts'

const TEMPLATE = {
  apiVersion: 'cozystack.io/v1alpha1',
  kind: 'CredentialTemplate',
  name: `${RELEASE}.web`,
  uid: 'template',
  controller: true,
}

describe.each([
  ['created', { owner: null, annotation: null }],
  ['took over from mintonce', {}],
])("a Secret that the platform's controller %s", (_, marks) => {
  async function start() {
    const place = await syncPlace()
    await place.orders(users('web'))
    await place.put('web', { origin: 'NotIssued', ...marks })
    await place.changeSecret('web', ({ metadata }) => {
      metadata.ownerReferences = [...(metadata.ownerReferences ?? []), TEMPLATE]
    })
    return place
  }

  test.each(['mint', 'revoke'])('refuses a %s, and says where to go', async (verb) => {
    const place = await start()
    const before = await place.secret('web')
    const { status, body } = await callOver(place, 'POST', `credentials/${RELEASE}.web/${verb}`)
    expect(status).toBe(409)
    expect(body.message).toMatch(/CredentialTemplate.*use the platform's own API/)
    expect(await place.secret('web')).toEqual(before)
  })

  test('is not written by a sync, a sweep or adopt, even after its user is removed', async () => {
    const place = await start()
    await place.sync()
    await place.changeRelease(({ spec }) => {
      spec.values = users()
    })
    await place.deployed()
    await place.sync()
    place.pass(GRACE_MS)
    await sweep(place.services, { by: BY })
    await adopt(place.services.kube, { namespace: undefined, release: undefined }, { dryRun: false })
    expect(place.writes()).toEqual([])
    expect(place.reasons()).toEqual(['AccountSecretForeign'])
  })
})

test.each(['web', 'other'])(
  'a sync, a sweep and adopt never write a Secret that declares itself (%s)',
  async (user) => {
    const place = await syncPlace()
    await place.orders(users('web'))
    if (user !== 'web') await place.sync()
    await place.put(user, { origin: 'Revoked', owner: null, annotation: null })
    await place.changeSecret(user, ({ metadata }) => {
      metadata.annotations['credentials.cozystack.io/format'] = 'scram-sha-256'
    })
    const before = await place.secret(user)
    await place.sync()
    await place.deployed()
    await place.sync()
    place.pass(GRACE_MS)
    await sweep(place.services, { by: BY })
    await adopt(place.services.kube, { namespace: undefined, release: undefined }, { dryRun: false })
    expect(await place.secret(user)).toEqual(before)
  },
)
