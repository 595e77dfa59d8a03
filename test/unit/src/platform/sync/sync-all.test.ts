import { beforeEach, describe, expect, test, vi } from 'vitest'
import { noMetrics } from '../../../../../src/core/deps.ts'
import { ok } from '../../../../../src/core/result.ts'
import { parseHttpDate } from '../../../../../src/core/text.ts'
import { createKube } from '../../../../../src/k8s/adapter.ts'
import type { KubeListOptions } from '../../../../../src/k8s/kube.ts'
import { sendOver } from '../../../../../src/k8s/send.ts'
import { mutate } from '../../../../../src/platform/sync/admission/mutate.ts'
import { isOrphan, toListed } from '../../../../../src/platform/sync/orphans.ts'
import { type SyncAllReport, syncAll } from '../../../../../src/platform/sync/sync-all.ts'
import { BY, GRACE_MS, TENANT } from '../../../../support/in-memory/sync-cluster.ts'
import {
  ABANDONED,
  addApplication,
  beforeNext,
  breakRules,
  type Case,
  cluster,
  duplicateDefinition,
  failCalls,
  KIND,
  LONG_AGO,
  marks,
  NOW,
  OLD,
  RESTORED,
  reads,
  reportOf,
  resetCluster,
  runSyncAll,
  secretPath,
  setLabel,
  setRules,
  setSecretMeta,
  setSpec,
  startDeleting,
  WEB,
} from '../../../../support/in-memory/sync-fixture.ts'
import {
  aboutToDelete,
  DEFINITION,
  RELEASE,
  SECRETS,
  type SecretChange,
  UNDECLARED_SINCE,
  users,
} from '../../../../support/in-memory/sync-place.ts'
import type { Anything } from '../../../../support/kube.ts'
import { updateOf } from '../../../../support/samples/admission.ts'
import { rules } from '../../../../support/samples/orders.ts'

beforeEach(resetCluster)

test('a full sync syncs all kinds and namespaces, and then needs only its lists', async () => {
  await cluster.orders(users('web', 'report'))
  await addApplication('MariaDB', 'shop', 'tenant-b')
  expect(await runSyncAll()).toEqual(reportOf({ releases: 2, synced: 2, created: 3 }))
  const before = reads().length
  expect(await runSyncAll()).toEqual(reportOf({ releases: 2 }))
  expect(reads().slice(before)).toEqual([
    'applicationdefinitions',
    'secrets',
    ...Array(4).fill('helmreleases'),
  ])
})

test('a full sync reads every page, and restarts a list that expires', async () => {
  for (const name of 'abc') await addApplication('Postgres', name)
  await runSyncAll()
  for (const call of ['listSecrets', 'listHelmReleases'] as const) {
    const list: Anything = cluster.services.kube[call]
    const expireOnce = vi.fn().mockImplementationOnce(() => cluster.sandbox.expireContinueTokens())
    vi.spyOn(cluster.services.kube, call).mockImplementation(
      (namespace: unknown, options: KubeListOptions) => {
        if (options.continue) expireOnce()
        return list(namespace, { ...options, limit: 1 })
      },
    )
  }
  expect(await runSyncAll()).toEqual(reportOf({ releases: 3 }))
})

test('a release that fails is counted and logged, and the others continue', async () => {
  for (const name of 'ab') await addApplication('Postgres', name)
  failCalls(/postgres-a$/)
  expect(await runSyncAll()).toEqual(reportOf({ releases: 2, synced: 1, created: 1, failures: 1 }))
  const fields = { namespace: TENANT, release: 'postgres-a', failure: 'kube_error' }
  expect(cluster.logged).toContainEqual({ event: 'sweep_failed', fields })
})

test('a full sync syncs eight releases at a time', async () => {
  for (const name of 'abcdefghij') await addApplication('MariaDB', name)
  const gate = Promise.withResolvers<Anything>()
  const read = vi.spyOn(cluster.services.kube, 'getHelmRelease').mockReturnValue(gate.promise)
  const syncing = runSyncAll()
  await expect.poll(() => read.mock.calls.length).toBe(8)
  gate.resolve(ok(undefined))
  await syncing
  expect(read).toHaveBeenCalledTimes(10)
})

test('every full sync warns until valuesFrom names the account Secrets', async () => {
  await setRules({ valuesPath: '_accounts' })
  const release = await cluster.orders(users('web'))
  await runSyncAll()
  expect(await runSyncAll()).toEqual(reportOf({ releases: 1, synced: 1, warnings: 1 }))
  const { patch }: Anything = await mutate(cluster.services, updateOf(release, {}), {})
  for (const valuesFrom of [patch[0].value, 'not a list']) {
    await setSpec({ valuesFrom })
    expect(await runSyncAll()).toEqual(reportOf({ releases: 1 }))
  }
})

test.each<[...Case, string, number]>([
  ['is deleted', () => cluster.admin.remove(DEFINITION), 'unserved', 0],
  [
    'has no rules',
    () => cluster.admin.change(DEFINITION, ({ spec }) => delete spec.credentials),
    'unserved',
    0,
  ],
  ['is wrong', breakRules, 'definition_wrong', 1],
  ['is duplicated', duplicateDefinition, 'definitions_ambiguous', 1],
])(
  'if a definition %s, nothing is deleted and other kinds are served',
  async (_, arrange, failure, failures) => {
    await aboutToDelete(cluster)
    await cluster.put('orphan', ABANDONED)
    await addApplication('MariaDB', 'shop')
    cluster.pass(GRACE_MS)
    await arrange()
    await expect(cluster.sync()).rejects.toThrow(failure)
    expect(await runSyncAll()).toEqual(reportOf({ releases: 1, synced: 1, created: 1, failures }))
    expect(cluster.writes()).toHaveLength(1)
    const skipped = cluster.logged.filter(({ event }) => event === 'sweep_skipped')
    expect(skipped).toMatchObject(Array(failures).fill({ fields: { kind: 'Postgres', failure } }))
  },
)

test('logs which field of a wrong definition to fix', async () => {
  await breakRules()
  await runSyncAll()
  expect(cluster.logged.find(({ event }) => event === 'sweep_skipped')?.fields).toMatchObject({
    definition: 'postgres',
    field: 'spec.credentials.format.name',
  })
})

describe('a Secret whose release is gone', () => {
  async function putOrphan(change: SecretChange = {}, account = 'web') {
    await cluster.put(account, { ...ABANDONED, ...change })
    cluster.pass(GRACE_MS)
  }

  test.each(['NotIssued', 'Revoked'])('is deleted if it is %s', async (origin) => {
    await putOrphan({ origin })
    expect(await runSyncAll()).toEqual(reportOf({ orphansDeleted: 1 }))
    expect(await cluster.secrets()).toEqual([])
  })

  test.each(['Minted', 'Migrated'])('is kept with an Event if it is %s', async (origin) => {
    await putOrphan({ origin })
    expect(await runSyncAll()).toEqual(reportOf({ warnings: 1 }))
    const regarding = { kind: 'Secret', namespace: TENANT, name: `${WEB}.account` }
    expect(cluster.events).toMatchObject([
      { reason: 'AccountSecretOrphaned', isDeduplicated: true, regarding },
    ])
    expect(cluster.writes()).toEqual([])
    expect((await cluster.services.kube.createEvent(cluster.events[0] as Anything, 0)).ok).toBe(true)
  })

  test.each<[string, SecretChange]>([
    ['is marked for a restore', { annotations: RESTORED.annotations }],
    ['names no release', { annotation: null }],
    ['has an owner', { owner: 'gone' }],
    ['has no origin', { origin: '' }],
    ['has another type', { more: { type: 'Opaque' } }],
    ['belongs to a kind that is not served', { labels: { [KIND]: 'Bucket' } }],
  ])('is kept if it %s', async (_, change) => {
    await putOrphan(change)
    expect(await runSyncAll()).toEqual(reportOf())
    expect(cluster.writes()).toEqual([])
  })

  test('is kept if it is not named like an account Secret', async () => {
    const { metadata, ...secret } = await cluster.put('web', ABANDONED)
    const { labels, annotations } = metadata
    await cluster.admin.create(SECRETS, { ...secret, metadata: { name: RELEASE, labels, annotations } })
    cluster.pass(GRACE_MS)
    await runSyncAll()
    expect(await cluster.secrets()).toMatchObject([{ metadata: { name: RELEASE } }])
  })

  const reuse = () => setSecretMeta('web', { annotations: marks({ 'release-uid': 'new' }) })
  test.each<[...Case, Partial<SyncAllReport>]>([
    ['it is being deleted', () => startDeleting(secretPath('web')), {}],
    ['a create reuses it just before the delete', () => beforeNext('deleteSecret', reuse), {}],
    ['the release cannot be read', () => failCalls(/orders$/, { answer: 404, body: '' }), { failures: 1 }],
    ['the delete fails', () => failCalls(/^DELETE/), { failures: 1 }],
    ['a new release adopts it', () => cluster.orders(users('web')), { adopted: 1 }],
    [
      'that adoption fails',
      () => cluster.orders(users('web')).then(() => failCalls(/^PUT/)),
      { failures: 1 },
    ],
  ])('is kept if %s', async (_, arrange, report) => {
    await putOrphan()
    await arrange()
    expect(await runSyncAll()).toMatchObject(ok({ orphansDeleted: 0, failures: 0, ...report }))
    expect(await cluster.secret('web')).toBeDefined()
  })

  test.each(['Postgres', 'Bucket'])(
    'is distinguished by its UID from a Secret of a new %s with that name',
    async (kind) => {
      const { metadata } = await cluster.orders({})
      await setLabel(KIND, kind)
      await putOrphan({ annotation: metadata.uid })
      await putOrphan({}, 'old')
      await runSyncAll()
      expect(cluster.writes()).toEqual([`DELETE secrets/${OLD}.account`])
    },
  )

  test.each([
    ['its last write', LONG_AGO, NOW, false],
    ['its creation, if the time of a write is invalid', LONG_AGO, 7, true],
    ['no time at all, if it has no creation time', undefined, LONG_AGO, false],
  ])('ages from %s', async (_, creationTimestamp, time, isDue) => {
    const secret = await cluster.put('web', ABANDONED)
    Object.assign(secret.metadata, { creationTimestamp, managedFields: [{ time }] })
    const listed = toListed(secret)
    expect(listed?.secret.metadata).not.toHaveProperty('managedFields')
    expect(listed && isOrphan(cluster.services, listed, new Set(), new Map([['Postgres', rules]]))).toBe(
      isDue,
    )
  })
})

test.each([3_600_000, -3_600_000])('a clock that is %i ms off keeps the grace period', async (skew) => {
  const { deps } = cluster.services
  const now = () => deps.now() + skew
  const send = sendOver(async (request) => {
    const { body, status } = await cluster.way.fetch(request)
    return new Response(body, { status, headers: { Date: new Date(deps.now()).toUTCString() } })
  })
  const kube = createKube({ send, now, timeoutMs: 5000, reportingInstance: 'test', metrics: noMetrics })
  const run = () => syncAll({ ...cluster.services, kube, deps: { ...deps, now } }, { by: BY })
  await cluster.orders(users())
  await cluster.deployed()
  const { metadata, ...secret } = await cluster.put('old', { origin: 'NotIssued' })
  const annotations = { ...metadata.annotations, 'credentials.cozystack.io/release-uid': 'gone' }
  await cluster.admin.create(SECRETS, {
    ...secret,
    metadata: { name: 'postgres-gone.old.account', labels: metadata.labels, annotations },
  })

  expect(await run()).toMatchObject({ value: { marked: 1, orphansDeleted: 0 } })
  expect((await cluster.secret('old')).metadata.annotations[UNDECLARED_SINCE]).toBe('2026-10-02T09:14:07Z')
  cluster.pass(GRACE_MS - 1000)
  expect(await run()).toMatchObject({ value: { synced: 0, orphansDeleted: 0 } })
  cluster.pass(1000)
  expect(await run()).toMatchObject({ value: { deleted: 1, orphansDeleted: 1 } })
})

test.each(['', '2040', 'Invalid Date', 'soon GMT'])('the Date header %j is ignored', (text) => {
  expect(parseHttpDate(text)).toBeUndefined()
})
