/** The Login controller with its shipped permissions and policies, and the real Argo Rollouts controller. */
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import type { State } from '../../controllers/logins/status.ts'
import { KUBE_ORIGIN } from '../../src/k8s/send.ts'
import { createKubelet, startArgoRollouts } from '../support/control-plane/argo-rollouts.ts'
import {
  createLoginController,
  openShop,
  type Place,
  READS_SECRET,
  runningShop,
  startPlace,
} from '../support/control-plane/logins-place.ts'
import { succeed } from '../support/control-plane/stand-ins.ts'
import type { Anything } from '../support/kube.ts'
import type { Daemon } from '../support/processes/daemon.ts'
import { goTools } from '../support/tools/go.ts'
import { expectNoLeak, expectOnly, request } from './logins-checks.ts'

const ROLE = '/apis/rbac.authorization.k8s.io/v1/clusterroles/mintonce:logins:applications'
const LABELS = { app: 'web' }
const TEMPLATE = { metadata: { labels: LABELS }, spec: READS_SECRET }
const CANARY = { canary: { steps: [{ setWeight: 50 }, { pause: {} }] } }
const INLINE = { selector: { matchLabels: LABELS }, template: TEMPLATE }
/** The shop's Deployment, which is scaled to zero. */
const BY_REFERENCE = { workloadRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'orders' } }
const PATIENCE = { timeout: 180_000, interval: 250 }
const SLOW = { timeout: 600_000 }

// The first build takes longer than a hook may.
await goTools('argo-rollouts')

let place: Place
let daemons: readonly Daemon[] = []
beforeAll(async () => {
  place = await startPlace()
})
afterAll(async () => {
  await Promise.all(daemons.map((daemon) => daemon.end()))
  await place?.stop()
})

/** A Login with its first password, and the Rollout `web` with healthy pods. */
async function startRollout(spec: Anything) {
  const { admin, plane } = place
  const shop = await openShop(place)
  shop.controls.isRolloutOn = false
  const controller = createLoginController(place, shop)
  await controller.until()
  const { namespace } = shop
  const kubelet = createKubelet(plane, shop)
  const kubectl = (...args: readonly string[]) => succeed(plane, ['-n', namespace, ...args])
  const rollouts = `/apis/argoproj.io/v1alpha1/namespaces/${namespace}/rollouts`
  const path = `${rollouts}/web`
  if (spec.strategy?.blueGreen)
    await admin.create(`/api/v1/namespaces/${namespace}/services`, {
      metadata: { name: 'web' },
      spec: { selector: LABELS, ports: [{ port: 80 }] },
    })
  await admin.create(rollouts, {
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'Rollout',
    metadata: { name: 'web' },
    spec: { replicas: 2, strategy: CANARY, ...spec },
  })

  const untilStatus = (expected: object) =>
    vi.waitFor(async () => {
      await kubelet.sync()
      expect((await admin.get(path)).status).toMatchObject(expected)
    }, PATIENCE)
  await untilStatus({ phase: 'Healthy' })

  /** What was observed between reconciliations. */
  const seen = { lockedOut: new Set<string>(), fewestRunning: Number.POSITIVE_INFINITY }

  /** Reconciles until the state matches, while the database and the kubelet do their work. */
  async function until(reason: State['reason'], text = '', reconcile = controller.pass): Promise<State> {
    const deadline = performance.now() + PATIENCE.timeout
    for (;;) {
      const state = await reconcile()
      if (state.reason === reason && state.message.includes(text)) return state
      if (performance.now() > deadline) throw new Error(`still ${state.reason}: ${state.message}`)
      await shop.tick()
      const pods = await kubelet.sync()
      for (const { name, canLogIn } of pods) if (!canLogIn) seen.lockedOut.add(name)
      seen.fewestRunning = Math.min(seen.fewestRunning, pods.length)
      await sleep(PATIENCE.interval)
    }
  }

  /** Every pod has moved to the second account, and the application was available throughout. */
  async function expectRotated(usernames = ['b', 'b']): Promise<void> {
    await expectOnly(shop, 'b')
    await vi.waitFor(async () => {
      expect((await kubelet.sync()).map(({ username }) => username)).toEqual(usernames)
    }, PATIENCE)
    expect(seen.lockedOut).toEqual(new Set())
    expect(seen.fewestRunning).toBeGreaterThan(0)
  }

  return {
    shop,
    controller,
    path,
    kubectl,
    until,
    untilStatus,
    expectRotated,
    rollout: () => admin.get(path),
    patch: (patch: object, ...flags: readonly string[]) =>
      kubectl('patch', 'rollout/web', '--type=merge', '-p', JSON.stringify(patch), ...flags),
    /** A budget that allows no eviction. */
    forbidEvictions: () => kubectl('create', 'pdb', 'web', '--selector=app=web', '--min-available=100%'),
    /** Runs the first command that the message suggests. */
    follow: ({ message }: State) =>
      succeed(plane, /[Rr]un: kubectl (.*?)(\. |$)/.exec(message)?.[1]?.split(' ') ?? []),
    revisions: async () =>
      (await admin.get(`/apis/apps/v1/namespaces/${namespace}/replicasets`)).items.filter(
        ({ metadata }: Anything) => metadata.ownerReferences[0].kind === 'Rollout',
      ).length,
  }
}

const NEW_VERSION = { spec: { template: { metadata: { annotations: { version: '2' } } } } }
const patchesOf = (writes: readonly string[]) => writes.filter((write) => write.startsWith('PATCH'))

test('rotates without the CRD, and restarts a Rollout once Argo Rollouts is installed', SLOW, async () => {
  const { shop, helper } = await runningShop(place)
  await request(shop, 1)
  await helper.until()
  await expectOnly(shop, 'b')

  daemons = await startArgoRollouts(place.plane)
  const web = await startRollout(INLINE)
  await request(web.shop, 1)
  await web.until('Delivered')
  await web.expectRotated()
})

describe.concurrent('a rotation', SLOW, () => {
  test.for([
    ['a canary Rollout', INLINE],
    ['a Rollout with workloadRef', BY_REFERENCE],
    [
      'a blue-green Rollout',
      { ...INLINE, strategy: { blueGreen: { activeService: 'web', autoPromotionEnabled: false } } },
    ],
  ] as const)('restarts %s without starting an update', async ([, spec]) => {
    const web = await startRollout(spec)
    const before = await web.rollout()
    await request(web.shop, 1)
    await web.until('Delivered')
    await web.expectRotated()

    expect((await web.rollout()).spec).toEqual({ ...before.spec, restartAt: expect.any(String) })
    expect(await web.revisions()).toBe(1)
    const events = (await web.shop.events()).map(({ note }) => note)
    expect(events).toContain('restarted rollout/web')
    if (spec === BY_REFERENCE) expect(await web.shop.restartId()).toBeUndefined()
    expect((await web.shop.login()).status.conditions[1]).toMatchObject({ type: 'Rotatable', status: 'True' })
  })

  test('restarts a Rollout that is paused', async () => {
    const web = await startRollout(INLINE)
    await web.patch({ spec: { paused: true } })
    await web.untilStatus({ phase: 'Paused' })
    await request(web.shop, 1)
    await web.until('Delivered')
    await web.expectRotated()
    expect((await web.rollout()).spec.paused).toBe(true)
  })

  test('restarts a Rollout whose update was aborted, and leaves it aborted', async () => {
    const web = await startRollout(INLINE)
    await web.patch(NEW_VERSION)
    await web.untilStatus({ phase: 'Paused' })
    await web.patch({ status: { abort: true } }, '--subresource=status')
    await web.untilStatus({ phase: 'Degraded', replicas: 2, availableReplicas: 2 })
    await request(web.shop, 1)
    await web.until('Delivered')
    await web.expectRotated()
    expect((await web.rollout()).status.abort).toBe(true)
  })

  test('waits for a PodDisruptionBudget, and sets restartAt once although the controller keeps crashing', async () => {
    const web = await startRollout(BY_REFERENCE)
    await web.forbidEvictions()
    await request(web.shop, 1)
    await web.until('WaitingForPods', 'Wait for Argo Rollouts to restart rollout/web')
    const { restartAt } = (await web.rollout()).spec

    const restarted = createLoginController(place, web.shop)
    expect(await restarted.idle()).toEqual(['WaitingForPods'])
    expect(await web.shop.origins()).toEqual(['Minted', 'Minted'])
    await web.kubectl('delete', 'pdb', 'web')
    await web.until('Delivered', '', () => createLoginController(place, web.shop).pass())
    await web.expectRotated()
    expect(patchesOf(web.controller.writes)).toEqual([`PATCH ${web.path}`])
    expect(patchesOf(restarted.writes)).toEqual([])
    expect((await web.rollout()).spec.restartAt).toBe(restartAt)
  })

  test('resumes a restart that was canceled during a canary update, and leaves the canary paused', async () => {
    const web = await startRollout(INLINE)
    await web.forbidEvictions()
    await request(web.shop, 1)
    await web.until('WaitingForPods', 'Wait for Argo Rollouts')
    const { restartAt } = (await web.rollout()).spec
    await web.patch(NEW_VERSION)
    await web.untilStatus({ phase: 'Paused' })
    // Argo documents that an update cancels a restart. This version continues it, so the test records the cancellation.
    await web.patch({ status: { restartedAt: restartAt } }, '--subresource=status')

    await web.kubectl('delete', 'pdb', 'web')
    await web.until('Delivered')
    await web.expectRotated()
    const { spec, status } = await web.rollout()
    expect(Date.parse(spec.restartAt)).toBeGreaterThan(Date.parse(restartAt))
    expect(status.pauseConditions).toMatchObject([{ reason: 'CanaryPauseStep' }])
  })

  test('reports that unready pods stall the restart, and finishes after the suggested commands', async () => {
    const web = await startRollout(INLINE)
    const status = { conditions: [{ type: 'Ready', status: 'False' }] }
    const pods = (await web.kubectl('get', 'pods', '-o', 'name')).trim().split('\n')
    for (const pod of pods)
      await web.kubectl('patch', pod, '--subresource=status', '-p', JSON.stringify({ status }))
    await web.untilStatus({ phase: 'Progressing' })
    await request(web.shop, 1)
    for (const _ of pods) await web.follow(await web.until('WaitingForPods', 'while too many are unready'))
    await web.until('Delivered')
    await expectOnly(web.shop, 'b')
  })

  test('updates a single replica through its workloadRef', async () => {
    const web = await startRollout({ ...BY_REFERENCE, replicas: 1, strategy: { canary: {} } })
    await request(web.shop, 1)
    await web.until('WaitingForPods', 'Wait for the update of rollout/web')
    await web.until('Delivered')
    await web.expectRotated(['b'])
    expect(patchesOf(web.controller.writes)).toEqual([`PATCH ${web.shop.paths.deployment}`])
    expect(await web.revisions()).toBe(2)
  })

  test('does not restart a single replica, and finishes after the suggested command', async () => {
    const web = await startRollout({ ...INLINE, replicas: 1 })
    await request(web.shop, 1)
    const waiting = await web.until('WaitingForPods', 'rollout/web has one replica')
    expect(await web.controller.idle()).toEqual(['WaitingForPods'])
    // Without a workloadRef, the Deployment is a separate consumer.
    expect(patchesOf(web.controller.writes)).toEqual([`PATCH ${web.shop.paths.deployment}`])
    await web.follow(waiting)
    await web.until('Delivered')
    await web.expectRotated()
  })

  test('does not restart a Rollout that is scaled to one replica between the list and the patch', async () => {
    const web = await startRollout(INLINE)
    const racing = createLoginController(place, web.shop, async (call, { method, url }) => {
      if (method === 'PATCH' && url.includes(web.path) && !url.includes('dryRun'))
        await web.patch({ spec: { replicas: 1 } })
      return call()
    })
    await request(web.shop, 1)
    await web.until('WaitingForPods', 'rollout/web has one replica', racing.pass)
    expect(patchesOf(racing.writes)).toContain(`PATCH ${web.path}`)
    expect((await web.rollout()).spec.restartAt).toBeUndefined()
  })
})

test(
  'without the permission, it waits and starts no update, and continues once it has it',
  SLOW,
  async () => {
    const web = await startRollout(BY_REFERENCE)
    const { rules } = await place.admin.get(ROLE)
    const setRules = (rules: object) => place.admin.change(ROLE, (role) => Object.assign(role, { rules }))
    onTestFinished(() => setRules(rules))
    await setRules(rules.filter(({ apiGroups }: Anything) => apiGroups[0] !== 'argoproj.io'))
    const list = () => place.asHelper(new Request(`${KUBE_ORIGIN}${web.path.replace(/\/web$/, '')}`))
    await expect.poll(async () => (await list()).status, PATIENCE).toBe(403)

    await request(web.shop, 1)
    await web.until(
      'WaitingForPods',
      'cannot see rollout/web (its ClusterRole mintonce:logins:applications must allow',
    )
    expect(patchesOf(web.controller.writes)).toEqual([])

    await setRules(rules)
    await web.until('Delivered')
    await web.expectRotated()
    expect(await web.revisions()).toBe(1)
  },
)

test('the admission policy allows the Login controller to change only spec.restartAt', SLOW, async () => {
  const web = await startRollout({ ...INLINE, revisionHistoryLimit: 3 })
  const send = (method: string, path: string, body?: object) =>
    place.asHelper(
      new Request(`${KUBE_ORIGIN}${path}`, {
        method,
        headers: { 'Content-Type': 'application/merge-patch+json' },
        body: body ? JSON.stringify(body) : null,
      }),
    )
  const restartAt = '2020-01-01T00:00:00Z'
  const changes: readonly Anything[] = [
    NEW_VERSION,
    { spec: { template: { spec: { containers: [{ name: 'app', image: 'other' }] } } } },
    { spec: { replicas: 0 } },
    { spec: { paused: true } },
    { spec: { revisionHistoryLimit: null } },
    { spec: { strategy: { canary: { steps: null } } } },
    { spec: BY_REFERENCE },
    { metadata: { labels: LABELS } },
    { metadata: { annotations: { note: 'changed' } } },
    { metadata: { finalizers: ['example.com/keep'] } },
    { metadata: { ownerReferences: [{ apiVersion: 'v1', kind: 'Pod', name: 'gone', uid: 'gone' }] } },
  ]
  for (const change of changes) {
    const response = await send('PATCH', web.path, { ...change, spec: { ...change.spec, restartAt } })
    expect(await response.text(), JSON.stringify(change)).toContain(
      'may change only spec.restartAt of a Rollout',
    )
  }
  for (const subresource of ['status', 'scale'])
    expect((await send('PATCH', `${web.path}/${subresource}`, {})).status).toBe(403)
  expect((await send('DELETE', web.path)).status).toBe(403)
  expect((await send('PATCH', web.path, { spec: { restartAt } })).status).toBe(200)
})

test('no password reaches a log, an Event or a status', () => expectNoLeak(place))
