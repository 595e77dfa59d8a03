/** How the Login controller finds, restarts and explains Argo Rollouts. A control-plane test runs the real Argo. */

import { describe, expect, onTestFinished, test } from 'vitest'
import {
  type Consumer,
  isPod,
  isRestartable,
  kubectlName,
} from '../../../../controllers/logins/consumers/consumers.ts'
import { createConsumerLists } from '../../../../controllers/logins/consumers/lists.ts'
import { describeOldPods } from '../../../../controllers/logins/consumers/old-pods.ts'
import { chooseRestartTimes } from '../../../../controllers/logins/consumers/restart-at.ts'
import { findObstacles } from '../../../../controllers/logins/obstacles/obstacles.ts'
import { lacksRestart } from '../../../../controllers/logins/reconcile/rollout-watch.ts'
import { toSentence } from '../../../../src/core/finding.ts'
import { toTimestamp } from '../../../../src/core/text.ts'
import type { Anything } from '../../../support/kube.ts'
import { consumer, ownedBy, TAKES_ALL, takes } from './consumers.ts'
import { createPagedApi } from './paged-api.ts'

const SECRET = { namespace: 'shop', name: 'orders' }
const BY_REFERENCE = { workloadRef: { kind: 'Deployment', name: 'base' } }
const INLINE = { template: { spec: TAKES_ALL } }

const rollout = (spec: object, status: object = {}) => ({
  metadata: { name: 'web', resourceVersion: '7' },
  spec: { replicas: 2, ...spec },
  status,
})
const deployment = (name: string, replicas: number, pod: object = TAKES_ALL) => ({
  metadata: { name },
  spec: { replicas, template: { spec: pod } },
})
const podOf = (owner: string, label: string) => ({
  metadata: {
    name: `${owner}-5d8f-x`,
    labels: { [label]: '5d8f' },
    ...ownedBy('ReplicaSet', `${owner}-5d8f`),
  },
  spec: TAKES_ALL,
})
const ROLLOUT_POD = podOf('web', 'rollouts-pod-template-hash')
const DEPLOYMENT_POD = podOf('base', 'pod-template-hash')

interface Objects {
  /** A number is the HTTP status of the list. */
  readonly rollouts: readonly object[] | number
  readonly deployments?: readonly object[]
  readonly pods?: readonly object[]
}

const apiWith = ({ rollouts, deployments = [], pods = [ROLLOUT_POD] }: Objects) =>
  createPagedApi({ 'shop/rollouts': rollouts, 'shop/deployments': deployments, 'shop/pods': pods })

const list = (objects: Objects) => createConsumerLists(apiWith(objects).fetch, {}).findConsumers(SECRET)

const describeWorkloads = (consumers: readonly Consumer[]) =>
  consumers
    .filter((each) => !isPod(each))
    .map((each) => `${kubectlName(each)}: ${isRestartable(each) ? 'restart' : each.restartBlocker}`)
    .toSorted()

describe('finding the workloads to restart', () => {
  test.for<[string, Objects, ...string[]]>([
    ['a Rollout with a template', { rollouts: [rollout(INLINE)] }, 'rollout/web: restart'],
    ['a paused Rollout', { rollouts: [rollout({ ...INLINE, paused: true })] }, 'rollout/web: restart'],
    ['a Rollout of another application', { rollouts: [rollout({})], pods: [] }],
    ['one replica', { rollouts: [rollout({ ...INLINE, replicas: 1 })] }, 'rollout/web: oneReplica'],
    [
      'the default replicas',
      { rollouts: [rollout({ ...INLINE, replicas: undefined })] },
      'rollout/web: oneReplica',
    ],
    [
      'a workloadRef, next to an unrelated idle Deployment',
      {
        rollouts: [rollout(BY_REFERENCE)],
        deployments: [deployment('base', 0), deployment('night', 0)],
        pods: [],
      },
      'deployment/night: restart',
      'rollout/web: restart',
    ],
    [
      'a workloadRef to a Deployment that still has pods',
      { rollouts: [rollout(BY_REFERENCE)], deployments: [deployment('base', 1)], pods: [DEPLOYMENT_POD] },
      'deployment/base: workloadRef',
      'rollout/web: restart',
    ],
    [
      'a workloadRef to a kind that is not listed',
      {
        rollouts: [rollout({ workloadRef: { kind: 'PodTemplate', name: 'base' } })],
        deployments: [deployment('base', 0)],
      },
      'deployment/base: restart',
      'rollout/web: restart',
    ],
    ['no CRD', { rollouts: 404, deployments: [deployment('base', 0)], pods: [] }, 'deployment/base: restart'],
    [
      'no permission, where an idle Deployment may hold the template',
      { rollouts: 403, deployments: [deployment('base', 0), deployment('worker', 2)] },
      'deployment/worker: restart',
    ],
  ])('%s', async ([, objects, ...expected]) => {
    expect(describeWorkloads(await list(objects))).toEqual(expected)
  })

  test('fails if the list of Rollouts fails for another reason', async () => {
    await expect(list({ rollouts: 503 })).rejects.toThrow('could not list rollouts (503)')
  })

  test.for([403, 404])(
    'stops relying on watches that lack Rollouts (%i) when a pod of one appears',
    async (status) => {
      const filler = { metadata: { name: 'filler', annotations: { text: 'x'.repeat(1_100_000) } } }
      const api = apiWith({ rollouts: status, pods: [filler] })
      const stop = new AbortController()
      onTestFinished(() => stop.abort())
      const lists = createConsumerLists(api.fetch, { signal: stop.signal })
      await lists.findConsumers(SECRET)
      expect(await lists.findWatchedConsumers(SECRET)).toMatchObject({ consumers: [] })

      api.watches.get('shop/pods')?.send('ADDED', ROLLOUT_POD, '2')
      await expect.poll(() => lists.findWatchedConsumers(SECRET)).toBeUndefined()
      expect(api.watches.size).toBe(5)

      Object.assign(api.lists, { 'shop/rollouts': [rollout(BY_REFERENCE)], 'shop/pods': [ROLLOUT_POD] })
      expect(describeWorkloads(await lists.findConsumers(SECRET))).toEqual(['rollout/web: restart'])
    },
  )
})

describe('choosing restartAt', () => {
  const OLD_UNTIL = Date.parse('2030-01-10T12:00:00Z')
  const NOW = OLD_UNTIL + 600_000
  const OLD_POD = consumer('Pod', TAKES_ALL, ROLLOUT_POD)
  const after = (seconds: number | undefined) => seconds && toTimestamp(OLD_UNTIL + seconds * 1000)
  /** The times are seconds after the creation of the youngest old pod. */
  const withTimes = (restartAt?: number, restartedAt?: number) =>
    consumer(
      'Rollout',
      TAKES_ALL,
      rollout({ restartAt: after(restartAt) }, { restartedAt: after(restartedAt) }),
    )

  test.for<[string, Consumer, number | undefined]>([
    ['uses the second after the youngest old pod', withTimes(), 1],
    ['replaces the time of an earlier restart', withTimes(-60, -60), 1],
    ['replaces the time of an earlier restart that is still running', withTimes(-60), 1],
    ['replaces a restart that is scheduled for tomorrow', withTimes(86_400), 1],
    ['does not repeat its own request', withTimes(1, -60), undefined],
    ['keeps a later time from a person or another Login', withTimes(300), undefined],
    ['resumes a canceled restart', withTimes(1, 1), 2],
    ['gives up after five restarts', withTimes(5, 5), undefined],
  ])('%s', ([, web, seconds]) => {
    const chosen = chooseRestartTimes([web], [OLD_POD], OLD_UNTIL, NOW).get('rollout/web')
    expect(chosen).toBe(seconds && OLD_UNTIL + seconds * 1000)
  })

  test('leaves a Rollout alone whose old pods are terminating', () => {
    const pods = [{ ...OLD_POD, isTerminating: true }]
    expect(chooseRestartTimes([withTimes(1, 1)], pods, OLD_UNTIL, NOW)).toEqual(new Map())
  })

  test.for<[string, Consumer, boolean]>([
    ['is unchanged', withTimes(1), false],
    ['was moved forward by another Login', withTimes(3), false],
    ['was removed', withTimes(), true],
    ['was reset to a scheduled restart', withTimes(86_400), true],
  ])('tells whether the restart was undone when restartAt %s', ([, web, isUndone]) => {
    const restarted = {
      id: 'b1',
      names: new Set(['rollout/web']),
      times: new Map([['rollout/web', OLD_UNTIL + 1000]]),
    }
    const observed: Anything = { now: NOW }
    expect(lacksRestart(web, observed, { restarted })).toBe(isUndone)
  })
})

describe('explaining a wait', () => {
  const restartAt = '2030-01-10T12:00:00Z'

  test.for<[string, Objects, RegExp]>([
    [
      'a restart in progress',
      { rollouts: [rollout({ ...INLINE, restartAt })] },
      /Wait for Argo .* PodDisruptionBudget/,
    ],
    [
      'one replica',
      { rollouts: [rollout({ ...INLINE, replicas: 1 })] },
      /has one replica.* Run: kubectl -n shop scale rollout\/web --replicas=2\. Or accept the downtime, and run: kubectl -n shop delete pod\/web-5d8f-x$/,
    ],
    [
      'a pod that survives the restart',
      { rollouts: [rollout({ ...INLINE, restartAt }, { restartedAt: restartAt })] },
      /has finished restarting rollout\/web\..* Run: kubectl -n shop delete pod\/web-5d8f-x$/,
    ],
    ['a missing permission', { rollouts: 403 }, /cannot see rollout\/web .* rollouts\.argoproj\.io/],
    [
      'a pod of the Deployment in workloadRef',
      { rollouts: [rollout(BY_REFERENCE)], deployments: [deployment('base', 1)], pods: [DEPLOYMENT_POD] },
      /deployment\/base holds the pod template of an Argo Rollout.* delete pod\/base-5d8f-x$/,
    ],
  ])('%s', async ([, objects, expected]) => {
    const consumers = await list(objects)
    expect(describeOldPods('shop', consumers.filter(isPod), consumers).message).toMatch(expected)
  })
})

describe('checking before a rotation', () => {
  const WITH_PROBE = { containers: [{ ...TAKES_ALL.containers[0], readinessProbe: { tcpSocket: {} } }] }
  const referringTo = (pod: object) => ({
    rollouts: [rollout(BY_REFERENCE)],
    deployments: [deployment('base', 0, pod)],
  })
  const singleByReference = {
    ...referringTo(TAKES_ALL),
    rollouts: [rollout({ ...BY_REFERENCE, replicas: 1 })],
  }
  const single = { rollouts: [rollout({ ...INLINE, replicas: 1 })] }

  test.for<[string, string[], Objects, ...RegExp[]]>([
    ['finds no obstacle with two replicas', ['a'], referringTo(TAKES_ALL)],
    [
      'warns about one replica with two accounts',
      ['a', 'b'],
      single,
      /^warns ManualRestart: rollout\/web has one replica/,
    ],
    [
      'warns that one replica with workloadRef gets an update',
      ['a', 'b'],
      singleByReference,
      /^warns ManualRestart: rollout\/web .* starts an update/,
    ],
    [
      'blocks one replica with workloadRef and one account',
      ['a'],
      singleByReference,
      /^blocks ManualRestart: rollout\/web has one replica/,
    ],
    ['blocks one replica with one account', ['a'], single, /^blocks ManualRestart: .* --replicas=2" now$/],
    [
      'only warns about a missing permission',
      ['a'],
      { rollouts: 403 },
      /^warns ManualRestart: .* cannot see rollout\/web/,
    ],
    [
      'checks the template in workloadRef',
      ['a', 'b'],
      referringTo(takes('password')),
      /^blocks FixedUsername: rollout\/web/,
    ],
    [
      'warns about a readiness probe with one account',
      ['a'],
      referringTo(WITH_PROBE),
      /^warns OrderedRollout: rollout\/web .* add a second account to spec.credentials.names$/,
    ],
  ])('%s', async ([, usernames, objects, ...expected]) => {
    const accounts = usernames.map((username) => ({ username }))
    const consumers = await list(objects)
    const obstacles = findObstacles({
      namespace: 'shop',
      secretName: 'orders',
      spec: {},
      accounts,
      consumers,
    })
    expect(
      obstacles.map((each) => `${each.blocks ? 'blocks' : 'warns'} ${each.reason}: ${toSentence(each)}`),
    ).toEqual(expected.map((each) => expect.stringMatching(each)))
  })
})
