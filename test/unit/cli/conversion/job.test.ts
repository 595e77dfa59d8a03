import { beforeEach, describe, expect, test } from 'vitest'
import {
  Cluster,
  EVENTS,
  FILES,
  NEIGHBOUR,
  ORDERS,
  SECRETS,
  SHOP,
  TENANT,
  TENANT_READABLE,
} from '../../../support/in-memory/conversion-cluster.ts'
import { nativeHash } from '../../../support/in-memory/fake-mariadb.ts'
import type { Anything } from '../../../support/kube.ts'

let cluster: Cluster
beforeEach(() => {
  cluster = new Cluster()
})

beforeEach(() => cluster.installFleet())

async function expectShopUntouched(): Promise<void> {
  expect(await cluster.legacy(SHOP)).toEqual({ app: 'hunter4', root: 'root-of-old' })
  expect((await cluster.values(SHOP)).users.app.password).toBe('hunter4')
  expect(cluster.engines[SHOP]?.changes).toBe(0)
}

describe('waiting for the switch', () => {
  test('stops at the deadline without blocking other releases', async () => {
    cluster.stuck.add(SHOP)
    await cluster.hookAndSwitch()
    const skip = { cause: 'NotSwitched', message: expect.stringContaining('recorded 1.0.0, now 1.0.0') }
    expect((await cluster.job({ concurrency: 1 })).skipped).toMatchObject([{ release: SHOP, ...skip }])
    expect((await cluster.entry(SHOP)).skipped).toEqual([{ ...skip, at: '2026-10-02T09:15:11Z' }])
    expect((await cluster.entry(EVENTS)).done).toBe('2026-10-02T09:14:11Z')
    await expectShopUntouched()
    cluster.stuck.clear()
    expect(await cluster.jobSkips()).toEqual([])
  })

  test('keeps the plaintext while the new chart is not Ready', async () => {
    await cluster.hookAndSwitch()
    cluster.stuck.add(SHOP)
    const [ready] = (await cluster.release(SHOP)).status.conditions
    await cluster.patchStatus(SHOP, { conditions: [{ ...ready, status: 'False' }] })
    const message = expect.stringContaining('now 2.0.0, not Ready')
    expect((await cluster.job()).skipped).toMatchObject([{ release: SHOP, cause: 'NotSwitched', message }])
    await expectShopUntouched()
  })

  test('reports a generation that Flux has not observed', async () => {
    await cluster.hookAndSwitch()
    cluster.stuck.add(SHOP)
    await cluster.patchStatus(SHOP, { observedGeneration: 0 })
    const message = expect.stringMatching(/now 2.0.0, but Flux has not finished reconciling generation \d/)
    expect((await cluster.job()).skipped).toMatchObject([{ release: SHOP, cause: 'NotSwitched', message }])
  })

  test('does not happen in a dry run', async () => {
    await cluster.hook()
    expect(await cluster.jobSkips({ files: FILES, dryRun: true })).toEqual(Array(3).fill('NotSwitched'))
    expect(cluster.calls.filter((call) => call.startsWith('wait'))).toEqual([])
  })

  test('starts by writing any missing account Secret', async () => {
    await cluster.hook()
    await cluster.admin.remove(`${SECRETS}/${SHOP}.app.account`)
    await cluster.kill('job', /^wait/, 1, { files: FILES })
    expect(await cluster.stored(`${SHOP}.app`)).toBe(nativeHash('hunter4'))
  })

  test('needs a recorded chart version, which another run of the hook fills in', async () => {
    await cluster.patchStatus(SHOP, { history: null })
    await cluster.hook()
    const { releases } = await cluster.job({ files: FILES })
    expect(releases[1].skips[0].message).toContain('run the hook while it is on the old chart')
    await cluster.hookAndSwitch()
    expect(await cluster.jobSkips()).toEqual([])
  })

  test('can be ended by editing the recorded version', async () => {
    await cluster.switchCharts()
    await cluster.hook()
    await cluster.patchEntry(SHOP, { chartVersion: 'before' })
    expect(await cluster.jobSkips()).toEqual(['NotSwitched', 'NotSwitched'])
    await cluster.expectRotatedOnce(SHOP)
  })
})

describe('after the switch, the job', () => {
  beforeEach(() => cluster.hookAndSwitch())

  test('leaves no password that a tenant could read, and a second run does nothing', async () => {
    const result = await cluster.job()
    expect(result).toMatchObject({ is: 'finished', total: 3, doneBefore: 0, skipped: [] })
    expect(result.releases).toMatchObject([
      {},
      { notes: [expect.stringContaining('restarts')] },
      { notes: [] },
    ])
    expect(await cluster.legacy(ORDERS)).toBeUndefined()
    expect(await cluster.values(SHOP)).toEqual({ users: { app: { maxUserConnections: 5 } } })
    for (const name of [SHOP, EVENTS]) {
      expect(Object.keys(await cluster.legacy(name))).toHaveLength(1)
      await cluster.expectRotatedOnce(name)
    }
    expect(JSON.stringify([cluster.logged, result])).not.toMatch(/hunter|of-old/)
    const after = await cluster.snapshot()
    expect(await cluster.job()).toMatchObject({ releases: [], total: 0, doneBefore: 3, skipped: [] })
    expect(await cluster.snapshot()).toEqual(after)
  })

  test('reports the same in a dry run, which writes nothing', async () => {
    await cluster.setPassword(SHOP, 'host', 'shop.svc')
    const before = await cluster.snapshot()
    const dry = await cluster.job({ dryRun: true })
    expect(await cluster.snapshot()).toEqual(before)
    expect(dry).toEqual(await cluster.job())
  })

  test('counts the unfinished releases of other namespaces', async () => {
    expect(await cluster.job({ namespace: NEIGHBOUR })).toMatchObject({ total: 0, elsewhere: 3 })
    expect(await cluster.job({ namespace: TENANT })).toMatchObject({ total: 3, elsewhere: 0 })
    expect(await cluster.job({ namespace: NEIGHBOUR })).toMatchObject({ total: 0, elsewhere: 0 })
  })

  test('repeats a release after a rollback, once `done` is deleted', async () => {
    await cluster.job()
    await cluster.patchLegacy(SHOP, { metadata: { annotations: null }, data: { app: btoa('another') } })
    expect(await cluster.jobSkips()).toEqual([])
    await cluster.patchEntry(SHOP, { done: null })
    expect(await cluster.jobSkips()).toEqual(['PasswordChanged'])
    expect(cluster.engines[SHOP]?.changes).toBe(2)
  })

  const named = (...resourceNames: string[]) => ({ resourceNames })
  const select =
    (selector: object, exclude: object[] = []) =>
    () =>
      cluster.patchDefinition('redis', { secrets: { include: [selector], exclude } })
  const role = (rule: object) => () =>
    cluster.admin.create(`/apis/rbac.authorization.k8s.io/v1/namespaces/${TENANT}/roles`, {
      apiVersion: 'rbac.authorization.k8s.io/v1',
      kind: 'Role',
      metadata: { name: 'tenants' },
      rules: [{ apiGroups: [''], resources: ['secrets'], verbs: ['get'], ...rule }],
    })
  const LEGACY = named('other', `${SHOP}-credentials`)

  test.each([
    ['StillTenantReadable', 'has the label', () => cluster.patchLegacy(SHOP, TENANT_READABLE)],
    ['StillTenantReadable', 'redis selects it', select(named('{{ .kind }}-{{ .name }}-credentials'))],
    ['StillTenantReadable', 'redis selects it', select(named('{{ index .unknown 0 }}'))],
    ['StillTenantReadable', 'redis selects it', select({ matchLabels: { tier: 'a' } })],
    ['StillTenantReadable', 'redis selects it', select({})],
    ['StillTenantReadable', 'tenants names it', role({ ...LEGACY, verbs: ['delete'] })],
    ['StillTenantReadable', 'tenants names it', role({ ...LEGACY, apiGroups: ['*'], resources: ['*'] })],
    ['SuspendedElsewhere', SHOP, () => cluster.patchRelease(SHOP, { spec: { suspend: true } })],
    ['DefinitionMissing', 'MariaDB', () => cluster.patchDefinition('mariadb', { credentials: null })],
    ['ReleaseReplaced', SHOP, () => cluster.recreate(SHOP)],
  ])('leaves a release untouched for %s: %s (%#)', async (cause, says, spoil) => {
    await cluster.patchLegacy(SHOP, { metadata: { labels: { tier: 'a' } } })
    await spoil()
    const { metadata, spec } = await cluster.release(SHOP)
    const skip = { namespace: TENANT, release: SHOP, cause, message: expect.stringContaining(says) }
    expect((await cluster.job()).skipped).toContainEqual(skip)
    await expectShopUntouched()
    expect((await cluster.release(SHOP)).spec).toEqual(spec)
    const events = (await cluster.events()).filter(
      ({ regarding }: Anything) => regarding.uid === metadata.uid,
    )
    expect(events).toMatchObject([{ reason: 'ConversionSkipped', note: expect.stringContaining(cause) }])
  })

  test.each([
    ['a definition that selects another Secret', select(named('other'))],
    ['a definition that excludes the Secret', select(LEGACY, [LEGACY])],
    ['a Role that names another Secret', role(named('other'))],
    ['a Role for another resource of that name', role({ ...LEGACY, resources: ['pods'] })],
    ['a Role for all Secrets', role({})],
    ['a broken definition of another kind', () => cluster.patchDefinition('redis', { credentials: 7 })],
    ['three transient failures', () => cluster.refuse(/^GET \S+shop-credentials/, 503, 3)],
  ])('is not stopped by %s', async (_, arrange) => {
    await arrange()
    expect(await cluster.jobSkips()).toEqual([])
  })

  test('no longer lists a replaced release once the hook finds nothing to convert', async () => {
    await cluster.recreate(EVENTS)
    await cluster.admin.remove(`${SECRETS}/${EVENTS}-credentials`)
    await cluster.seed(EVENTS, 'etl')
    expect(await cluster.jobSkips()).toEqual(['ReleaseReplaced'])
    await cluster.hook()
    expect(await cluster.entry(EVENTS)).toBeUndefined()
  })

  test.each([
    ['ReadFailed', 4, /^GET \S+orders-credentials/, 503],
    ['WriteRefused', 1, /^DELETE \S+orders-credentials/, 403],
  ])('reports %s after %i attempts, and finishes the others', async (cause, attempts, call, code) => {
    cluster.calls.length = 0
    cluster.refuse(call, code)
    const result = await cluster.job()
    expect(result.skipped).toMatchObject([{ release: ORDERS, cause }])
    expect(cluster.calls.filter((each) => call.test(each))).toHaveLength(attempts)
    expect(JSON.stringify([result, cluster.logged])).not.toContain('hunter2')
    await cluster.expectRotatedOnce(SHOP)
  })

  test.each([
    ['ask who we are', /selfsubjectreviews/, 403],
    ['read the record', /configmaps/, 403],
    ['list the definitions', /applicationdefinitions/, 403],
    ['write the record', /^PUT \S+configmaps/, 403],
    ['call the Kubernetes API', /helmreleases/, 401],
  ])('fails if it cannot %s', async (what, call, code) => {
    cluster.refuse(call, code)
    expect(await cluster.job()).toMatchObject({ is: 'failed', what })
    expect(await cluster.jobSkips()).toEqual([])
  })

  test.each([
    ['is invalid', { format: 7 }, []],
    ['differs from its file', { accounts: [] }, FILES],
  ])('fails if a definition in the cluster %s', async (_, credentials, files) => {
    await cluster.patchDefinition('mariadb', { credentials })
    const failure = { reason: 'definition_wrong', definition: 'mariadb in the cluster' }
    expect(await cluster.job({ files })).toMatchObject({ what: 'read the definitions', failure })
  })
})
