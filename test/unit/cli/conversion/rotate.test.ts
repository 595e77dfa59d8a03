import { beforeEach, describe, expect, test, vi } from 'vitest'
import type { ExecInPod } from '../../../../cli/conversion/conversion-kube.ts'
import { deletePending, readPending } from '../../../../cli/conversion/rotate/pending.ts'
import { fail, ok } from '../../../../src/core/result.ts'
import {
  Cluster,
  EVENTS,
  merged,
  ORDERS,
  PLATFORM,
  RELEASES,
  SECRETS,
  SHOP,
  STARTED_AT,
  TENANT,
  TENANT_READABLE,
} from '../../../support/in-memory/conversion-cluster.ts'
import { nativeHash, primaryPod } from '../../../support/in-memory/fake-mariadb.ts'
import type { Anything } from '../../../support/kube.ts'

let cluster: Cluster
beforeEach(() => {
  cluster = new Cluster()
})

const MARK = 'credentials.cozystack.io/suspended-for-rotation'
const PODS = `/api/v1/namespaces/${TENANT}/pods`
const ALTER = /^exec .*ALTER/s
const WRITE_LEGACY = /^PUT \S+-credentials/

const skipped = (cause: string, says: string) => ({
  skipped: [{ cause, message: expect.stringContaining(says) }],
})

async function expectJobToFinish(release: string): Promise<void> {
  expect(await cluster.jobSkips()).toEqual([])
  await cluster.expectRotatedOnce(release)
}

describe("the rotation of MariaDB's root", () => {
  let pendingName: string
  const pendingPath = () => `/api/v1/namespaces/${PLATFORM}/secrets/${pendingName}`
  beforeEach(async () => {
    const { metadata } = await cluster.install(SHOP, { root: 'root-of-old' })
    pendingName = `credential-rotation-${metadata.uid}`
    await cluster.hookAndSwitch()
  })

  async function expectUnchanged(): Promise<void> {
    expect(await cluster.legacy(SHOP)).toEqual({ root: 'root-of-old' })
    expect(cluster.engines[SHOP]?.changes).toBe(0)
    await cluster.expectResumed(SHOP)
  }
  async function expectPendingToWork(): Promise<void> {
    const [{ password }] = await cluster.pending()
    expect(cluster.engines[SHOP]?.hash).toBe(nativeHash(password))
  }
  /** An edit of the application replaces the spec and the annotations. */
  const tenantEdits = () =>
    cluster.patchRelease(SHOP, { metadata: { annotations: null }, spec: { suspend: null } })

  test('runs commands only while the release is suspended and both passwords are saved', async () => {
    const exec: ExecInPod = async (target, input) => {
      expect(target).toMatchObject({ namespace: TENANT, pod: `${SHOP}-0`, container: 'mariadb' })
      expect(JSON.stringify(target)).not.toContain('root-of-old')
      const { metadata, spec } = await cluster.release(SHOP)
      expect([metadata.annotations[MARK], spec.suspend]).toEqual([STARTED_AT, true])
      expect(await cluster.pending()).toMatchObject([{ previous: btoa('root-of-old') }])
      return cluster.exec(target, input)
    }
    await cluster.job({ exec })
    await cluster.expectRotatedOnce(SHOP)
  })

  test.each<[string, RegExp, () => unknown]>([
    ['a tenant resumes the release', ALTER, () => tenantEdits().then(() => cluster.flux())],
    ['another run overtakes it', /^POST \S+secrets/, () => cluster.job()],
    [
      'its Secret gets a label',
      /^DELETE/,
      () => cluster.patch(pendingPath(), { metadata: { labels: { a: 'b' } } }),
    ],
    ['the legacy Secret is edited', WRITE_LEGACY, () => cluster.setPassword(SHOP, 'host', 'x')],
    [
      'the release changes just before it is resumed',
      /^PATCH .*"remove"/,
      () => cluster.patchStatus(SHOP, { a: 1 }),
    ],
  ])('happens once although %s', async (_, call, action) => {
    cluster.before(call, action)
    await expectJobToFinish(SHOP)
  })

  test('writes the new password again if an upgrade restores the old one', async () => {
    cluster.before(ALTER, tenantEdits)
    // The first wait is for the suspension. The upgrade ends after the job has written the Secret.
    cluster.before(
      /^(wait|DELETE)/,
      (nth) => nth === 2 && cluster.setPassword(SHOP, 'root', 'root-of-old'),
      2,
    )
    await expectJobToFinish(SHOP)
  })

  test('retries when the pod is briefly unavailable', async () => {
    const gone = fail({ reason: 'kube_error', call: 'create pods/exec', code: 404 })
    expect(await cluster.jobSkips({ exec: vi.fn(cluster.exec).mockResolvedValueOnce(gone) })).toEqual([])
    await cluster.expectRotatedOnce(SHOP)
  })

  test('continues in the next run if the response to ALTER USER is lost', async () => {
    const exec: ExecInPod = async (...args) => {
      const answer = await cluster.exec(...args)
      return cluster.engines[SHOP]?.changes
        ? fail({ reason: 'kube_timeout', call: 'create pods/exec' })
        : answer
    }
    expect(await cluster.jobSkips({ exec })).toEqual(['RotationFailed'])
    await expectPendingToWork()
    await cluster.expectResumed(SHOP)
    await expectJobToFinish(SHOP)
  })

  const exits = (exitCode: number, stderr = '') => ok({ stdout: '', stderr, exitCode })
  test.each([
    ['accepts neither', exits(1, 'ERROR 1045 (28000): Access denied')],
    ['error 1064', exits(1, "ERROR 1064 (42000) at line 1: near 'hunter2'")],
    ['unexpected output', exits(0)],
    ['kube_forbidden (create pods/exec)', fail({ reason: 'kube_forbidden', call: 'create pods/exec' })],
  ])('fails with "%s", and keeps the pending password for the next run', async (says, answer) => {
    const result = await cluster.job({ exec: async () => answer })
    expect(result).toMatchObject(skipped('RotationFailed', says))
    expect(JSON.stringify([result, cluster.logged])).not.toContain('hunter2')
    await expectUnchanged()
    const [{ password }] = await cluster.pending()
    await expectJobToFinish(SHOP)
    expect(await cluster.legacy(SHOP)).toEqual({ root: password })
  })

  test.each([
    ['keeps being resumed', () => cluster.before(/^exec/, tenantEdits, Infinity)],
    [
      'is gone',
      () => cluster.before(/^POST \S+secrets/, () => cluster.admin.remove(`${SECRETS}/${SHOP}-credentials`)),
    ],
  ])('gives up with "%s", and keeps the pending Secret', async (says, arrange) => {
    arrange()
    expect(await cluster.job()).toMatchObject(skipped('RotationFailed', says))
    expect(await cluster.pending()).toHaveLength(1)
  })

  test('generates no password while the pending Secret is corrupt', async () => {
    await cluster.createSecret({ metadata: { name: pendingName } }, PLATFORM)
    expect(await cluster.job()).toMatchObject(skipped('RotationFailed', pendingName))
    await expectUnchanged()
  })

  test.each([
    ['StillTenantReadable', () => cluster.patchLegacy(SHOP, TENANT_READABLE)],
    ['NotSwitched', () => cluster.patchStatus(SHOP, { history: [{ chartVersion: '1.0.0' }] })],
    ['RotationFailed', () => cluster.stuck.add(SHOP)],
  ])('does not start if %s arises while the release is being suspended', async (cause, action) => {
    cluster.before(/^wait/, action)
    expect(await cluster.jobSkips()).toEqual([cause])
    expect(await cluster.pending()).toEqual([])
    await expectUnchanged()
  })

  test('leaves nothing suspended when it is interrupted', async () => {
    const stop = new AbortController()
    cluster.before(/^wait/, () => stop.abort())
    expect(await cluster.job({ signal: stop.signal })).toMatchObject({ is: 'interrupted', releases: [] })
    await expectUnchanged()
    await expectJobToFinish(SHOP)
  })

  test('lifts the suspension of a killed run, even if the release is now skipped', async () => {
    await cluster.kill('job', /^wait/)
    await cluster.patchLegacy(SHOP, TENANT_READABLE)
    expect(await cluster.jobSkips()).toEqual(['StillTenantReadable'])
    await expectUnchanged()
  })

  test('removes a stale mark before anything else, except in a dry run', async () => {
    const annotations = { [MARK]: STARTED_AT, kept: 'yes' }
    await cluster.patchRelease(SHOP, { metadata: { annotations } })
    await cluster.job({ dryRun: true })
    expect((await cluster.release(SHOP)).metadata.annotations).toEqual(annotations)
    await cluster.kill('job', /secrets/)
    expect((await cluster.release(SHOP)).metadata.annotations).toEqual({ kept: 'yes' })
  })

  const remove = () => cluster.admin.remove(`${RELEASES}/${SHOP}`)
  const killThen = (action: () => unknown) => () => cluster.kill('job', WRITE_LEGACY).then(action)
  test.each([
    ['deleted after a kill', killThen(remove), []],
    ['deleted during the run', () => cluster.before(ALTER, remove), []],
    ['replaced', killThen(() => cluster.recreate(SHOP)), ['ReleaseReplaced']],
  ])('keeps and reports the pending Secret of a release that was %s', async (_, arrange, afterwards) => {
    const { uid } = await cluster.entry(SHOP)
    await arrange()
    for (const dryRun of [false, true, false]) {
      expect(await cluster.job({ dryRun })).toMatchObject(skipped('RotationAbandoned', pendingName))
    }
    await expectPendingToWork()
    expect(await cluster.events()).toMatchObject([{ regarding: { name: SHOP, uid } }])
    await cluster.admin.remove(pendingPath())
    expect(await cluster.jobSkips()).toEqual(afterwards)
    expect(Object.keys(await cluster.record())).toHaveLength(afterwards.length)
  })

  test('keeps the entry of a deleted release if its pending Secret cannot be read', async () => {
    await remove()
    cluster.refuse(/^GET \S+credential-rotation-/, 500)
    expect(await cluster.jobSkips()).toEqual(['ReadFailed'])
    expect(await cluster.entry(SHOP)).toMatchObject({ skipped: [{ cause: 'ReadFailed' }] })
  })

  test('does not delete a pending Secret whose passwords have changed', async () => {
    await cluster.kill('job', /^DELETE/)
    const services = cluster.services('job')
    const read: Anything = await readPending(services, await cluster.release(SHOP))
    const accounts = (await cluster.pending()).map((account) => ({ ...account, password: 'another' }))
    await cluster.patch(pendingPath(), { data: { rotation: btoa(JSON.stringify({ accounts })) } })
    expect(await deletePending(services, read.value)).toEqual(fail({ reason: 'kube_conflict' }))
    expect(await cluster.pending()).toMatchObject([{ password: 'another' }])
  })

  test('runs no command if there are two primaries', async () => {
    await cluster.admin.create(PODS, merged(primaryPod(SHOP), { metadata: { name: `${SHOP}-1` } }))
    expect(await cluster.job()).toMatchObject(skipped('RotationFailed', 'exactly one primary'))
    expect(cluster.calls.filter((call) => call.startsWith('exec'))).toEqual([])
  })

  test('accepts a single pod without a role label', async () => {
    await cluster.patch(`${PODS}/${SHOP}-0`, { metadata: { labels: { 'k8s.mariadb.com/role': null } } })
    await expectJobToFinish(SHOP)
  })

  const [owner] = primaryPod(SHOP).metadata.ownerReferences
  test.each([
    ['has no owner', { ownerReferences: null }],
    ['belongs to another StatefulSet', { ownerReferences: [{ ...owner, name: 'x' }] }],
    ['belongs to a Deployment', { ownerReferences: [{ ...owner, kind: 'Deployment' }] }],
    ['is not controlled by its owner', { ownerReferences: [{ ...owner, controller: false }] }],
    ['has no ordinal', { name: 'impostor' }],
    ['is named after another release', { name: `${SHOP}-more-1` }],
    ['is a replica', { labels: { 'k8s.mariadb.com/role': 'replica' } }],
  ])('ignores a pod that %s', async (_, metadata) => {
    await cluster.admin.create(
      PODS,
      merged(primaryPod(SHOP), { metadata: { name: `${SHOP}-1`, ...metadata } }),
    )
    await cluster.admin.remove(`${PODS}/${SHOP}-0`)
    expect(await cluster.job()).toMatchObject(skipped('RotationFailed', 'exactly one primary'))
    expect(cluster.calls.filter((call) => call.startsWith('exec'))).toEqual([])
    await cluster.admin.create(PODS, primaryPod(SHOP))
    await expectJobToFinish(SHOP)
  })
})

describe("the rotation of ClickHouse's backup", () => {
  beforeEach(async () => {
    await cluster.install(EVENTS, { backup: 'backup-of-old' })
    await cluster.hookAndSwitch()
  })
  /** The first wait is for the suspension, and the second for the upgrade. */
  const beforeUpgrade = (action: () => unknown) => cluster.before(/^wait/, (nth) => nth === 2 && action(), 2)

  test('forces the upgrade again if Flux acknowledges the request and does nothing', async () => {
    beforeUpgrade(async () => {
      const { generation, annotations } = (await cluster.release(EVENTS)).metadata
      const lastHandledReconcileAt = annotations['reconcile.fluxcd.io/requestedAt']
      await cluster.patchStatus(EVENTS, { observedGeneration: generation, lastHandledReconcileAt })
    })
    await expectJobToFinish(EVENTS)
    expect(cluster.calls.filter((call) => call.includes('forceAt'))).toHaveLength(2)
  })

  test.each([
    ['RotationFailed', 'has overwritten', () => cluster.setPassword(EVENTS, 'backup', 'backup-of-old')],
    ['RotationFailed', 'not upgraded it in time', () => cluster.stuck.add(EVENTS)],
    ['SuspendedElsewhere', EVENTS, () => cluster.patchRelease(EVENTS, { spec: { suspend: true } })],
  ])('keeps the pending password after %s: %s', async (cause, says, action) => {
    beforeUpgrade(action)
    expect(await cluster.job()).toMatchObject(skipped(cause, says))
    expect(await cluster.pending()).toHaveLength(1)
  })
})

test('a platform account without a rotator is reported until it is marked as rotated manually', async () => {
  await cluster.install(ORDERS, { postgres: 'of-old' }, { values: {} })
  await cluster.hookAndSwitch()
  expect(await cluster.job()).toMatchObject({ skipped: [], releases: [{ notRotated: ['postgres'] }] })
  expect(await cluster.entry(ORDERS)).toMatchObject({ notRotated: ['postgres'], done: STARTED_AT })
  expect(await cluster.legacy(ORDERS)).toEqual({ postgres: 'of-old' })
  expect(await cluster.events()).toMatchObject([{ reason: 'NotRotated' }])
  const annotations = { 'credentials.cozystack.io/rotated': '{"postgres":"by hand"}' }
  await cluster.patchLegacy(ORDERS, { metadata: { annotations } })
  expect(await cluster.job()).toMatchObject({ releases: [{ notRotated: [] }] })
  expect(await cluster.job()).toMatchObject({ total: 0 })
})
