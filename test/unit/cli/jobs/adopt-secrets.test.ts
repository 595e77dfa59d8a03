import { beforeEach, expect, test } from 'vitest'
import { adopt, type ReleaseFilter } from '../../../../cli/jobs/adopt-secrets.ts'
import { ok } from '../../../../src/core/result.ts'
import { TENANT } from '../../../support/in-memory/sync-cluster.ts'
import {
  addApplication,
  beforeNext,
  type Case,
  cluster,
  failCalls,
  MARKED,
  marks,
  putLegacy,
  RELEASE_PATH,
  RESTORED,
  resetCluster,
  runSyncAll,
  secretPath,
  setSecretMeta,
  WEB,
} from '../../../support/in-memory/sync-fixture.ts'
import { NOTHING, RELEASE, users } from '../../../support/in-memory/sync-place.ts'

beforeEach(resetCluster)
beforeEach(() => cluster.orders(users('web')))

const run = (filter: Partial<ReleaseFilter> = {}, dryRun = false) =>
  adopt(cluster.services.kube, { namespace: TENANT, release: undefined, ...filter }, { dryRun })

test('adopt detaches a Secret from its release once, and keeps everything else', async () => {
  const other = { apiVersion: 'v1', kind: 'ConfigMap', name: 'x', uid: 'x' }
  const { metadata, data } = await cluster.put('web', { annotations: { ...MARKED.annotations, note: 'x' } })
  await setSecretMeta('web', { ownerReferences: [...metadata.ownerReferences, other] })
  expect(await run()).toMatchObject(ok([{ result: 'marked' }]))
  expect(await run()).toMatchObject(ok([{ result: 'unchanged' }]))
  expect(cluster.writes()).toHaveLength(1)
  const after = await cluster.secret('web')
  expect(after).toMatchObject({ data, metadata: { labels: metadata.labels, ownerReferences: [other] } })
  const changed = marks({ adopt: 'true', 'release-uid': undefined, 'undeclared-since': undefined })
  expect(after.metadata.annotations).toEqual({ ...metadata.annotations, ...changed })
})

test('a marked Secret outlives its release, and is adopted by the next one despite a legacy password', async () => {
  const { data, metadata } = await cluster.put('web')
  await putLegacy()
  await run()
  await cluster.admin.remove(RELEASE_PATH)
  cluster.sandbox.collect()
  await cluster.orders(users('web'))
  expect(await cluster.sync()).toEqual({ ...NOTHING, adopted: [WEB] })
  expect(await cluster.secret('web')).toMatchObject({ data, metadata: { uid: metadata.uid } })
})

test.each([
  [{}, [{ release: RELEASE }, { release: 'postgres-second' }]],
  [{ release: 'postgres' }, []],
  [{ namespace: undefined, release: RELEASE }, [{ namespace: TENANT }, { namespace: 'tenant-b' }]],
])('a dry run for %j covers %j, and stores nothing', async (filter, rows) => {
  await addApplication('Postgres', 'second')
  await addApplication('Postgres', 'orders', 'tenant-b')
  await runSyncAll()
  const before = await cluster.secrets()
  expect(await run(filter, true)).toMatchObject(ok(rows))
  expect(cluster.way.calls().filter(({ path }) => path.includes('dryRun=All'))).toHaveLength(rows.length)
  expect(await cluster.secrets()).toEqual(before)
})

test.each([{ origin: '' }, { labels: marks({ account: 'false' }) }, { username: 'x' }])(
  'a Secret with %j is left alone',
  async (change) => {
    await cluster.put('web', change)
    expect(await run()).toEqual(ok([]))
  },
)

test('a concurrent write is kept', async () => {
  await cluster.put('web')
  beforeNext('updateSecret', () => cluster.changeSecret('web', ({ data }) => Object.assign(data, { x: '' })))
  await run()
  expect(await cluster.secret('web')).toMatchObject({
    data: { x: '' },
    metadata: { annotations: RESTORED.annotations },
  })
})

const remove = () => cluster.admin.remove(secretPath('web'))
test.each<[...Case, object]>([
  ['a concurrent delete', () => beforeNext('updateSecret', remove), ok([{ result: 'gone' }])],
  ['a failed write', () => failCalls(/^PUT/), ok([{ result: 'failed', failure: 'kube_error' }])],
  ['a failed list', () => failCalls(/^GET/), { ok: false }],
])('adopt reports %s', async (_, arrange, result) => {
  await cluster.put('web')
  await arrange()
  expect(await run()).toMatchObject(result)
})
