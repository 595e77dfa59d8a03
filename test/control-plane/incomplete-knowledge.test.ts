import { randomBytes, randomUUID } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import type { Fetch } from '../../src/core/deps.ts'
import { syncAll } from '../../src/platform/sync/sync-all.ts'
import { exampleDefinitions } from '../support/backends/manifests.ts'
import { type RealApiServer, startRealApiServer } from '../support/backends/real-api-server.ts'
import { succeed } from '../support/control-plane/stand-ins.ts'
import { eventually } from '../support/eventually.ts'
import { withFaults } from '../support/in-memory/faults.ts'
import { BY, GRACE_MS, syncServicesOver, TENANT } from '../support/in-memory/sync-cluster.ts'
import {
  aboutToDelete,
  type Place,
  placeOn,
  RELEASE,
  RELEASES,
  SECRETS,
} from '../support/in-memory/sync-place.ts'
import { type Admin, adminOf } from '../support/kube.ts'

/** What a real API server answers when something is missing, and that nothing is deleted for it. */

const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions'
const DEFINITION_CRD = 'applicationdefinitions.cozystack.io'
const DEFINITIONS = '/apis/cozystack.io/v1alpha1/applicationdefinitions'
const BLOCK = '/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/credentials'
const CRD_FILE = join(import.meta.dirname, '../support/control-plane/crd-applicationdefinition.yaml')
const PATCH_FILE = join(import.meta.dirname, '../../deploy/crd/applicationdefinition-credentials.patch.yaml')

let api: RealApiServer
let admin: Admin
let place: Place
/** What happens before the next page of a list is asked for; pages hold one object then. */
let betweenPages: ((path: string) => Promise<void>) | undefined

beforeAll(async () => {
  // Without what an API server keeps of past revisions for some seconds after etcd has forgotten them.
  api = await startRealApiServer({ apiServerFlags: ['--feature-gates=ListFromCacheSnapshot=false'] })
  admin = adminOf(api.admin)
  await admin.create('/api/v1/namespaces', {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name: TENANT },
  })
})
afterAll(() => api?.stop())

const inSmallPages: Fetch = async (request) => {
  const url = new URL(request.url)
  if (betweenPages === undefined || !url.searchParams.has('limit')) return api.asFunction(request)
  url.searchParams.set('limit', '1')
  if (url.searchParams.has('continue')) await betweenPages(url.pathname)
  return api.asFunction(new Request(url, request))
}

/** An account whose time is over, and the seed of a create that failed: a full sync deletes both, as soon as it knows enough. */
beforeEach(async () => {
  betweenPages = undefined
  for (const path of [RELEASES, SECRETS]) {
    for (const { metadata } of (await admin.get(path)).items) {
      // The collector may have been faster.
      await admin.remove(`${path}/${metadata.name}`).catch(() => undefined)
    }
  }
  const way = withFaults(inSmallPages)
  const watched = syncServicesOver(way.fetch, {
    now: () => Date.now() + GRACE_MS + 60_000,
    randomBytes: (length) => new Uint8Array(randomBytes(length)),
    graceMs: GRACE_MS,
  })
  place = placeOn({ ...watched, admin, way, pass: () => undefined })
  await aboutToDelete(place)
  await leaveSeed()
})

async function leaveSeed(): Promise<void> {
  const { metadata, ...secret } = await place.secret('web')
  const annotations = {
    ...metadata.annotations,
    'credentials.cozystack.io/origin': 'NotIssued',
    'credentials.cozystack.io/release-uid': randomUUID(),
  }
  await admin.create(SECRETS, {
    ...secret,
    metadata: { name: 'postgres-failed.web.account', labels: metadata.labels, annotations },
  })
}

const syncedAll = () => syncAll(place.services, { by: BY })
const synced = () => place.outcome().catch(({ message }: Error) => message)

/** Full syncs and syncs write nothing: all is there, as it was. Answers what they say. */
async function nothingIsWritten(): Promise<readonly [unknown, unknown]> {
  const before = await place.secrets()
  expect(before).toHaveLength(3)
  const writes = place.writes().length
  const said = [await syncedAll(), await synced()] as const
  await syncedAll()
  expect(place.writes().slice(writes)).toEqual([])
  expect(await place.secrets()).toEqual(before)
  return said
}

/** Nothing else was in the way. */
async function isDeletedNow(): Promise<void> {
  expect(await syncedAll()).toMatchObject({ ok: true, value: { deleted: 1, orphansDeleted: 1, failures: 0 } })
  expect((await place.secrets()).map(({ metadata }) => metadata.name)).toEqual([`${RELEASE}.web.account`])
}

const definition = () => admin.find(`${DEFINITIONS}/postgres`)
const hasBlock = async () => (await definition())?.spec?.credentials !== undefined
const kubectlPatch = (patch: string) =>
  succeed(api.plane, ['patch', 'crd', DEFINITION_CRD, '--type=json', '-p', patch])

describe('nothing is deleted', () => {
  test('while an older CRD prunes spec.credentials', async () => {
    await kubectlPatch(JSON.stringify([{ op: 'remove', path: BLOCK }]))
    await eventually('the block is pruned', async () => !(await hasBlock()))
    const [fullSyncs, syncs] = await nothingIsWritten()
    expect(fullSyncs).toMatchObject({ ok: true, value: { releases: 0, failures: 0 } })
    expect(syncs).toMatchObject({ is: 'unserved' })
    await kubectlPatch(await readFile(PATCH_FILE, 'utf8'))
    await eventually('the block is there again', hasBlock)
    await isDeletedNow()
  })

  test('while every list expires after its first page', async () => {
    betweenPages = api.plane.compactEtcd
    const [fullSyncs, syncs] = await nothingIsWritten()
    expect(fullSyncs).toMatchObject({ ok: false, failure: { reason: 'kube_expired' } })
    expect(syncs).toBe('kube_expired')
    betweenPages = undefined
    await isDeletedNow()
  })

  // One page and the cut, then all of it: three account Secrets, or four definitions, one a page.
  test.each([
    ['Secrets', '/api/v1/secrets', [false, true, false, true, true]],
    ['ApplicationDefinitions', DEFINITIONS, [false, true, false, true, true, true]],
  ])('until an expired list of %s has been read again in full', async (_, path, pages) => {
    let cuts = 0
    betweenPages = async (of) => {
      if (of !== path) return
      cuts += 1
      if (cuts === 1) await api.plane.compactEtcd()
    }
    const from = place.way.calls().length
    await isDeletedNow()
    const lists = place.way
      .calls()
      .slice(from)
      .filter((call) => call.method === 'GET' && call.path.startsWith(`${path}?`))
    expect(lists.slice(0, pages.length).map((call) => call.path.includes('continue='))).toEqual(pages)
  })

  test.each([
    ['ApplicationDefinitions', DEFINITION_CRD, DEFINITIONS],
    ['HelmReleases', 'helmreleases.helm.toolkit.fluxcd.io', RELEASES],
  ])('while the API server does not serve the version of %s', async (_, crd, path) => {
    const serve = (isServed: boolean) =>
      admin.change(`${CRDS}/${crd}`, ({ spec }) => {
        for (const version of spec.versions) version.served = isServed
      })
    const isServed = async () => (await api.admin(new Request(`${api.plane.url}${path}`))).status === 200
    const before = (await admin.get(`${CRDS}/${crd}`)).spec.versions
    await serve(false)
    onTestFinished(async () => {
      await admin.change(`${CRDS}/${crd}`, ({ spec }) => Object.assign(spec, { versions: before }))
      await eventually('it is served again', isServed)
    })
    await eventually('it is not served', async () => !(await isServed()))
    const [fullSyncs, syncs] = await nothingIsWritten()
    // Without definitions there is nothing to do. Without HelmReleases every Secret would look like an orphan.
    expect(fullSyncs).toMatchObject({ ok: crd === DEFINITION_CRD })
    expect(syncs).toEqual(
      crd === DEFINITION_CRD ? expect.objectContaining({ is: 'unserved' }) : 'kube_not_served',
    )
    await admin.change(`${CRDS}/${crd}`, ({ spec }) => Object.assign(spec, { versions: before }))
    await eventually('it is served again', isServed)
    await isDeletedNow()
  })

  // The last one: all definitions go with it.
  test('while the API group of ApplicationDefinitions is not installed at all', async () => {
    await succeed(api.plane, [
      'delete',
      'crd',
      DEFINITION_CRD,
      'credentialtemplates.cozystack.io',
      '--timeout=60s',
    ])
    const path = `${api.plane.url}/apis/cozystack.io/v1alpha1`
    await eventually('the group is gone', async () => (await api.admin(new Request(path))).status === 404)
    const [fullSyncs, syncs] = await nothingIsWritten()
    expect(fullSyncs).toMatchObject({ ok: true, value: { releases: 0 } })
    expect(syncs).toMatchObject({ is: 'unserved' })
    await api.plane.apply(await readFile(CRD_FILE, 'utf8'))
    await kubectlPatch(await readFile(PATCH_FILE, 'utf8'))
    await eventually('definitions are accepted', async () => {
      return api.plane.apply(exampleDefinitions()).then(hasBlock, () => false)
    })
    await isDeletedNow()
  })
})
