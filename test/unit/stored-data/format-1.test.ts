import { beforeEach, expect, test } from 'vitest'
import { syncAll } from '../../../src/platform/sync/sync-all.ts'
import { reconcileAllAnchors } from '../../../src/platform/trust-anchor/reconcile-all.ts'
import { releaseOf } from '../../contract/tenant.ts'
import { collectionOf, fixture, loaderOf } from '../../support/fixtures.ts'
import { callOver } from '../../support/in-memory/app-over.ts'
import { withFaults } from '../../support/in-memory/faults.ts'
import { BY, GRACE_MS, syncServicesOver } from '../../support/in-memory/sync-cluster.ts'
import { type SyncPlace, syncPlace, users } from '../../support/in-memory/sync-place.ts'
import { type Anything, decode } from '../../support/kube.ts'
import { accepts } from '../../support/passwords/verify.ts'

const STORED = 'tenant-stored'
const items: readonly Anything[] = fixture('account-secrets').items
const { definitions, releases } = fixture('definitions-and-releases')
const annotation = ({ metadata }: Anything, name: string) =>
  metadata.annotations[`credentials.cozystack.io/${name}`]

let place: SyncPlace
let load: ReturnType<typeof loaderOf>

/** The fixture lacks some releases. Their Secrets say what they declared. */
function releaseFor(secrets: readonly Anything[]): object {
  const { namespace, labels } = secrets[0].metadata
  const label = (name: string) => labels[`apps.cozystack.io/application.${name}`]
  const release: Anything = releaseOf(label('kind'), label('name'), {
    authEnabled: true,
    ...users(...secrets.map(({ data }) => decode(data.username))),
  })
  return {
    ...release,
    metadata: { ...release.metadata, namespace, uid: annotation(secrets[0], 'release-uid') },
  }
}

beforeEach(async () => {
  place = await syncPlace()
  place.pass(Date.parse('2026-12-24T19:33:00Z') - place.services.deps.now())
  load = loaderOf(place.admin)
  const secrets = items.map(({ object }) => object)
  const byRelease = Map.groupBy(secrets, ({ metadata }) => metadata.name.split('.')[0])
  for (const { metadata } of releases) byRelease.delete(metadata.name)
  const namespace = { kind: 'Namespace', metadata: { name: STORED } }
  for (const each of [
    namespace,
    ...definitions,
    ...releases,
    ...[...byRelease.values()].map(releaseFor),
    ...secrets,
  ])
    await load(each)
})

const secretWrites = () =>
  place.way
    .calls()
    .filter(({ method, path }) => method !== 'GET' && path.includes('/secrets'))
    .map(({ method, path }) => `${method} ${path.replace(/^.*\/|\?.*$/g, '')}`)

test('each credential is listed and shown unchanged', async () => {
  expect(items).toHaveLength(41)
  for (const { credential, origin, object } of items) {
    const get = async (path: string) => (await callOver(place, 'GET', path, object.metadata.namespace)).body
    const expected = {
      metadata: { name: credential },
      spec: { user: decode(object.data.username) },
      status: { password: { origin }, history: JSON.parse(annotation(object, 'history')) },
    }
    expect(await get(`credentials/${credential}`)).toMatchObject(expected)
    expect(
      (await get('credentials')).items.find(({ metadata }: Anything) => metadata.name === credential),
    ).toMatchObject(expected)
  }
  for (const [name, { spec, status }] of Object.entries<Anything>(fixture('events-and-answers').answers)) {
    const { body } = await callOver(place, 'GET', `credentials/${name}`, STORED)
    expect([body.spec, body.status]).toEqual([
      { ...spec, ...(status.password.origin === 'Minted' && { format: 'scram-sha-256' }) },
      {
        ...status,
        password: {
          ...status.password,
          ...(status.password.origin !== 'Migrated' && { id: expect.any(String) }),
        },
        conditions: expect.any(Array),
      },
    ])
  }
})

test('known passwords verify, and one update replaces each', async () => {
  for (const { credential, password, object } of items) {
    const { name, namespace } = object.metadata
    const stored = async () =>
      decode((await place.admin.get(`${collectionOf(object)}/${name}`)).data.password)
    if (password) expect(accepts(await stored(), password), name).toBe(true)
    const verb = annotation(object, 'undeclared-since') ? 'revoke' : 'mint'
    const { status, body } = await callOver(place, 'POST', `credentials/${credential}/${verb}`, namespace)
    expect(status, name).toBe(201)
    expect(accepts(await stored(), body.status.password ?? password), name).toBe(verb === 'mint')
  }
  expect(secretWrites()).toEqual(items.map(({ object }) => `PUT ${object.metadata.name}`))
})

test('a full sync only adopts what has no owner, and deletes the marked Secret after the grace period', async () => {
  expect(await syncAll(place.services, { by: BY })).toMatchObject({ value: { failures: 0 } })
  expect(secretWrites().toSorted()).toEqual([
    'PUT clickhouse-seeded.web.account',
    'PUT postgres-adopt.web.account',
    'PUT postgres-seeded.web.account',
  ])
  place.pass(GRACE_MS)
  await syncAll(place.services, { by: BY })
  expect(secretWrites().slice(3)).toEqual(['DELETE postgres-undeclared.goes.account'])
})

test('published CAs are left alone', async () => {
  const { items: published, projections } = fixture('tenant-ca')
  const sources = published.map(({ metadata, data }: Anything) => ({
    kind: 'Secret',
    metadata: { namespace: STORED, name: metadata.name.replace('.tenant', '') },
    data,
  }))
  for (const each of [...projections, ...sources, ...published]) await load(each)
  const way = withFaults(place.sandbox.admin)
  const { services } = syncServicesOver(way.fetch, { ...place.services.deps, graceMs: GRACE_MS })
  const settings = {
    labels: false,
    names: new Map([['Postgres', { source: '{release}-ca', key: 'ca.crt' }]]),
  }
  expect(await reconcileAllAnchors({ ...services, settings })).toMatchObject({
    value: { ready: 2, failures: 0 },
  })
  expect(way.calls().filter(({ method, path }) => method !== 'GET' && !path.includes('dryRun=All'))).toEqual(
    [],
  )
})
