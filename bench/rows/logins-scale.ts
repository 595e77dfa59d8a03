/** Rotations in and beside very large namespaces. No engine reports here, and the benchmark plays the rollouts. */
import { setTimeout as sleep } from 'node:timers/promises'
import { readyCondition } from '../../src/k8s/crds/login.ts'
import { API_VERSION, accountSecret, type Place } from '../../test/support/control-plane/logins-place.ts'
import type { Anything } from '../../test/support/kube.ts'
import type { Figure } from '../figures.ts'
import { type Bench, numbered, timed } from '../measure.ts'

async function inParallel<T>(items: readonly T[], work: (item: T) => Promise<unknown>): Promise<void> {
  const left = items.values()
  const worker = async () => {
    for (const item of left) await work(item)
  }
  await Promise.all([worker(), worker(), worker(), worker()])
}

/** A pod as a chart would make it: about 4 KB with its managed fields. */
const podSpec = (secret: string, padding = '') => ({
  serviceAccountName: 'app',
  containers: [
    {
      name: 'app',
      image: 'app',
      envFrom: [{ secretRef: { name: secret } }],
      env: [
        ...numbered('SETTING_', 15).map((name) => ({ name, value: `the value of ${name}` })),
        { name: 'PADDING', value: padding },
      ],
    },
  ],
})

async function openNamespace({ admin }: Place, namespace: string) {
  const core = `/api/v1/namespaces/${namespace}`
  const logins = `/apis/${API_VERSION}/namespaces/${namespace}/logins`
  await admin.create('/api/v1/namespaces', { metadata: { name: namespace } })
  await admin.create(`${core}/serviceaccounts`, { metadata: { name: 'app' } })
  let request = 0

  /** Waits until the Login is ready. It deletes the pod of the same name when the Login controller waits for it. */
  async function finish(name: string, pollMs: number): Promise<void> {
    let hasPod = true
    for (; ; await sleep(pollMs)) {
      const login = await admin.get(`${logins}/${name}`)
      if (login.status.observedGeneration !== login.metadata.generation) continue
      const reason = readyCondition(login)?.reason
      if (reason === 'Delivered') return
      if (reason === 'WaitingForPods' && hasPod) {
        hasPod = false
        await admin.remove(`${core}/pods/${name}`)
      }
    }
  }

  return {
    finish,
    async addLogin(name: string, { annotations = {}, data = {} } = {}): Promise<void> {
      const names = [`${name}-a`, `${name}-b`]
      for (const account of names)
        await admin.create(`${core}/secrets`, accountSecret(account, `${namespace}/${name}`))
      const spec = { credentials: { names }, secret: { data }, settleSeconds: 0 }
      await admin.create(logins, {
        apiVersion: API_VERSION,
        kind: 'Login',
        metadata: { name, annotations },
        spec,
      })
    },
    async rotate(name: string, pollMs: number): Promise<void> {
      const rotation = { request: ++request }
      await admin.change(`${logins}/${name}`, ({ spec }) => Object.assign(spec, { rotation }))
      await finish(name, pollMs)
    },
    addWorkload(plural: 'deployments' | 'daemonsets', name: string, spec: object) {
      const labels = { app: name }
      return admin.create(`/apis/apps/v1/namespaces/${namespace}/${plural}`, {
        metadata: { name },
        spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
      })
    },
    addPod: (name: string, spec: object) => admin.create(`${core}/pods`, { metadata: { name }, spec }),
    /** Only a pod that has started may hold a password. */
    startPod(name: string) {
      const container = { name: 'app', image: 'app', imageID: '', ready: true, restartCount: 0 }
      const status = { phase: 'Running', containerStatuses: [{ ...container, state: { running: {} } }] }
      return admin.change(`${core}/pods/${name}/status`, (pod: Anything) => Object.assign(pod, { status }))
    },
  }
}

/** For five minutes after a rotation, the Login controller's reviews keep its watches open. They end within a further 70 seconds. */
const UNTIL_WATCHES_END_MS = 380_000

/** Many rotations at once, before and after their namespace fills up. */
export async function measureCrowd({ isQuick, doing }: Bench, place: Place): Promise<readonly Figure[]> {
  const [rotations, size] = isQuick ? [3, 60] : [30, 5000]
  const pollMs = isQuick ? 100 : 1000
  const crowd = await openNamespace(place, 'crowd')
  const names = numbered('app-', rotations)
  await inParallel(names, async (name) => {
    await crowd.addWorkload('deployments', name, podSpec(name))
    await crowd.addLogin(name)
  })
  await Promise.all(names.map((name) => crowd.finish(name, pollMs)))

  async function rotateAll(): Promise<number> {
    doing(`${rotations} rotations`)
    await inParallel(names, (name) => crowd.addPod(name, podSpec(name)).then(() => crowd.startPod(name)))
    return timed(() => Promise.all(names.map((name) => crowd.rotate(name, pollMs))))
  }

  const baseline = [await rotateAll()]
  const watchesEndAt = performance.now() + (isQuick ? 0 : UNTIL_WATCHES_END_MS)
  doing(`creating ${size} pods and Deployments`)
  await inParallel(numbered('other-', size), async (name) => {
    await crowd.addWorkload('deployments', name, podSpec(name))
    await crowd.addPod(name, podSpec(name))
  })
  doing('waiting until the Login controller has no watch open')
  await sleep(Math.max(watchesEndAt - performance.now(), 0))
  const what = `${rotations} rotations at once, beside ${size} pods and ${size} Deployments`
  const comparison = { against: 'without them', goal: 2, baseline }
  return [
    { what, ...comparison, ours: [await rotateAll()] },
    { what: 'the same again, while the watches are open', ...comparison, ours: [await rotateAll()] },
  ]
}

/** One Login rotates again and again: while a namespace with huge workloads has a rotation, and alone before and after. */
export async function measureNeighbour({ isQuick, doing }: Bench, place: Place): Promise<readonly Figure[]> {
  const count = isQuick ? 3 : 60
  const [heavy, light] = [await openNamespace(place, 'heavy'), await openNamespace(place, 'light')]
  for (const namespace of [heavy, light]) {
    await namespace.addWorkload('deployments', 'app', podSpec('app'))
    await namespace.addLogin('app')
    await namespace.finish('app', 100)
  }
  async function sample(): Promise<number> {
    await sleep(300)
    return timed(() => light.rotate('app', 20))
  }
  async function sampleAlone(rounds: number): Promise<readonly number[]> {
    doing('rotating alone')
    const samples = []
    while (samples.length < rounds) samples.push(await sample())
    return samples
  }
  // A warm-up.
  await sampleAlone(isQuick ? 0 : 10)
  const without = await sampleAlone(isQuick ? 1 : 20)

  doing(`creating ${count} DaemonSets of 1 MB`)
  for (const name of numbered('large-', count))
    await heavy.addWorkload('daemonsets', name, podSpec('app', 'x'.repeat(1_000_000)))
  const before = await sampleAlone(isQuick ? 1 : 20)
  doing('rotating beside them')
  const beside: number[] = []
  let isRotating = true
  const rotation = heavy.rotate('app', 500).finally(() => {
    isRotating = false
  })
  while (isRotating) beside.push(await sample())
  await rotation
  // Otherwise the Login controller would go on checking that Login during the baseline.
  await place.admin.remove(`/apis/${API_VERSION}/namespaces/heavy/logins/app`)
  const baseline = [...before, ...(await sampleAlone(isQuick ? 0 : 20))]
  // As many as the baseline has, spread evenly over the other namespace's rotation.
  const ours = baseline.map((_, index) =>
    Number(beside[Math.floor((index * beside.length) / baseline.length)]),
  )

  const what = `a rotation, while another namespace restarts ${count} DaemonSets of 1 MB`
  const slowest = { ours: [Math.max(...beside)], baseline: [Math.max(...baseline)] }
  return [
    {
      what: `a rotation, beside a namespace with ${count} DaemonSets of 1 MB`,
      against: 'without them',
      goal: 1.5,
      ours: before,
      baseline: without,
    },
    { what, against: 'alone', goal: 1.5, ours, baseline },
    { what: `the slowest of ${beside.length} such rotations`, against: 'the slowest alone', ...slowest },
  ]
}

/** Only for the peak of memory. The schema counts characters, and each of these has three bytes. */
export async function deliverLargeLogins({ isQuick, doing }: Bench, place: Place): Promise<void> {
  const names = numbered('large-', isQuick ? 1 : 40)
  doing(`delivering ${names.length} Logins of 1 MB`)
  const large = await openNamespace(place, 'large')
  const data = Object.fromEntries(numbered('key-', isQuick ? 4 : 32).map((key) => [key, '€'.repeat(8192)]))
  const annotations = { padding: 'x'.repeat(isQuick ? 0 : 250_000) }
  for (const name of names) await large.addLogin(name, { annotations, data })
  for (const name of names) await large.finish(name, isQuick ? 100 : 2000)
}
