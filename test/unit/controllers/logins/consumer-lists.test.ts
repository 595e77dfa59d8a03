import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { CallError } from '../../../../controllers/k8s/call-error.ts'
import { toConsumers } from '../../../../controllers/logins/consumers/consumers.ts'
import { createConsumerLists } from '../../../../controllers/logins/consumers/lists.ts'
import { ownedBy } from './consumers.ts'
import { createPagedApi, times } from './paged-api.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const pod = (name: string, ...secrets: readonly string[]) => ({
  metadata: { name },
  spec: { containers: [{ envFrom: secrets.map((secret) => ({ secretRef: { name: secret } })) }] },
})
const podOf = (owner: string, name: string, ...secrets: readonly string[]) => ({
  ...pod(name, ...secrets),
  metadata: { name, ...ownedBy('StatefulSet', owner) },
})
const workload = (name: string, ...secrets: readonly string[]) => ({
  metadata: { name },
  spec: { template: pod('', ...secrets) },
})
/** The helper keeps a megabyte about it, for each of the Secrets. */
function heavyPod(name: string, ...secrets: readonly string[]) {
  const annotations = { [`login.credentials.cozystack.io/${'x'.repeat(1_000_000)}`]: '' }
  return { ...pod(name, ...secrets), metadata: { name, annotations } }
}

function start(lists: Parameters<typeof createPagedApi>[0], secrets: readonly string[] = []) {
  const api = createPagedApi(lists)
  const { findConsumers } = createConsumerLists(api.fetch, { secretsIn: () => secrets })
  const find = (name: string, maxAgeMs = 0, namespace = 'shop') =>
    findConsumers({ namespace, name }, maxAgeMs).then(
      (consumers) => consumers.map((consumer) => consumer.name),
      (error: Error) => error,
    )
  /** Holds back the responses until the result is called. */
  function hold() {
    const { promise, resolve } = Promise.withResolvers<void>()
    api.controls.delay = promise
    return resolve
  }
  const rounds = (namespace = 'shop') =>
    api.calls.filter(({ list }) => list === `${namespace}/cronjobs`).length
  return { ...api, findConsumers, find, hold, rounds }
}

/** Lets a second pass. */
const soon = <T>(work: Promise<T>) => vi.advanceTimersByTimeAsync(1000).then(() => work)

test('it returns what toConsumers gives for each kind, and only for that Secret', async () => {
  const cronJob = { metadata: { name: 'c' }, spec: { jobTemplate: workload('', 'a') } }
  const consumers = {
    Pod: pod('p', 'a', 'b'),
    Deployment: workload('d', 'a'),
    StatefulSet: workload('s', 'a'),
    DaemonSet: workload('n', 'a'),
    CronJob: cronJob,
  }
  const lists = Object.entries(consumers).map(([kind, object]) => [
    `shop/${kind.toLowerCase()}s`,
    [object, pod('other', 'b')],
  ])
  const { findConsumers } = start(Object.fromEntries(lists))
  expect(await findConsumers({ namespace: 'shop', name: 'a' })).toEqual(
    Object.entries(consumers).map(([kind, object]) => toConsumers(kind, object).get('a')),
  )
})

test('30 concurrent Logins share one round of lists', async () => {
  const secrets = times(30, (index) => `secret-${index}`)
  const { find, calls } = start({ 'shop/pods': secrets.map((secret) => pod(secret, secret)) })
  expect(await Promise.all(secrets.map((secret) => find(secret)))).toEqual(secrets.map((secret) => [secret]))
  expect(calls).toHaveLength(6)
})

test('a list that began before the call is not used, and the late callers share the next one', async () => {
  const { find, lists, hold, rounds } = start({}, ['a'])
  const release = hold()
  const early = find('a')
  await vi.advanceTimersByTimeAsync(0)
  // Rollouts are listed first, so theirs is the response that is being held back.
  lists['shop/rollouts'] = [workload('new', 'a')]
  const late = [find('a'), find('a')]
  release()
  expect(await soon(Promise.all([early, ...late]))).toEqual([[], ['new'], ['new']])
  expect(rounds()).toBe(2)
})

test('the age of a list counts from its beginning, not from its end', async () => {
  const { find, hold, rounds } = start({}, ['a', 'b'])
  const release = hold()
  void find('a')
  await vi.advanceTimersByTimeAsync(2000)
  const joined = find('b', 3000)
  release()
  await joined
  await find('b', 3000)
  expect(rounds()).toBe(1)
  await find('b', 1500)
  expect(rounds()).toBe(2)
})

test('a recent list is not used for a Secret that it did not look for', async () => {
  const { find } = start({ 'shop/pods': [pod('p', 'a', 'new')] })
  expect([await find('a'), await find('new', 5000)]).toEqual([['p'], ['p']])
})

test.each([
  ['cronjobs', 500],
  ['cronjobs', 403],
  ['pods', 403],
  ['daemonsets', 410],
])('a failed list of %s (%i) fails the call, and is not cached', async (kind, status) => {
  const { find, lists } = start({ [`shop/${kind}`]: status })
  const error = await find('a')
  expect(error).toBeInstanceOf(CallError)
  expect(error).toMatchObject({ status, message: `could not list ${kind} (${status}): not now` })
  lists[`shop/${kind}`] = []
  expect(await find('a', 5000)).toEqual([])
})

test('throttles only the namespace that returned large lists', async () => {
  const { find, rounds } = start({ 'shop/pods': times(8, (index) => heavyPod(`${index}`)) })
  await find('a')
  const again = find('a')
  await soon(find('a', 0, 'other'))
  expect([rounds(), rounds('other')]).toEqual([1, 1])
  await vi.advanceTimersByTimeAsync(2000)
  expect([await again, rounds()]).toEqual([[], 2])
})

test('Secrets without a Login use no memory, however many a pod names', async () => {
  const { find } = start({ 'shop/pods': [heavyPod('p', ...times(2000, String), 'a')] })
  expect(await soon(find('a'))).toEqual(['p'])
})

test('a Secret with too many consumers fails its own Login only, and never gets a partial list', async () => {
  const { find } = start({
    'shop/pods': [...times(7, (index) => heavyPod(`${index}`, 'a')), pod('p', 'a', 'b')],
  })
  const [a, b] = await soon(Promise.all([find('a'), find('b')]))
  expect(a).toBeInstanceOf(CallError)
  expect(String(a)).toMatch(/too many or too large pods and workloads name Secret a: .* Delete those/)
  expect(b).toEqual(['p'])
})

test('fails instead of overlooking pods if their index exceeds the memory budget', async () => {
  const pods = times(17, (index) => podOf('web', `${index}`.padEnd(1_000_000, 'x')))
  expect(await soon(start({ 'shop/pods': pods }).find('a'))).toMatchObject({
    message: expect.stringContaining('too many or too large'),
  })
})

test('reads the revisions of a StatefulSet and its pod, unless the status is outdated', () => {
  const status = { observedGeneration: 2, replicas: 2, updatedReplicas: 1, updateRevision: 'web-2' }
  const atGeneration = (generation: number) =>
    toConsumers('StatefulSet', { ...workload('web', 'a'), metadata: { generation }, status }).get('a')
  expect(atGeneration(2)).toMatchObject({ isRollingOut: true, hasNewPods: true, revision: 'web-2' })
  expect(atGeneration(3)).toMatchObject({ isRollingOut: true, hasNewPods: false, revision: undefined })
  const metadata = { labels: { 'controller-revision-hash': 'web-1' } }
  expect(toConsumers('Pod', { ...pod('web-0', 'a'), metadata }).get('a')?.revision).toBe('web-1')
})

test('many large namespaces at once share one budget, and a small one loses nothing', async () => {
  const secrets = times(6, String)
  const namespaces = times(5, (index) => `large-${index}`)
  const lists = namespaces.map((namespace) => [`${namespace}/pods`, [heavyPod('p', ...secrets)]])
  const { find } = start({ ...Object.fromEntries(lists), 'shop/pods': [pod('p', 'a')] })
  const large = namespaces.flatMap((namespace) => secrets.map((secret) => find(secret, 0, namespace)))
  const [small, ...results] = await soon(Promise.all([find('a'), ...large]))
  expect(small).toEqual(['p'])
  const failures = results.filter((result) => result instanceof CallError)
  expect(failures.length).toBeGreaterThan(0)
  expect(results.filter((result) => !(result instanceof CallError))).toEqual(
    times(30 - failures.length, () => ['p']),
  )
})

test('finished and failed lists release their memory budget', async () => {
  const secrets = times(10, String)
  const pods = [heavyPod('p', ...secrets)]
  const { find } = start(
    { 'one/pods': pods, 'two/pods': pods, 'two/cronjobs': 500, 'three/pods': pods },
    secrets,
  )
  for (const namespace of ['one', 'two']) await soon(find('0', 0, namespace))
  expect(await soon(Promise.all(secrets.map((secret) => find(secret, 0, 'three'))))).toEqual(
    secrets.map(() => ['p']),
  )
})

describe('watches', () => {
  const filler = { metadata: { name: 'filler', annotations: { large: 'x'.repeat(1_100_000) } } }

  async function startLarge(
    more: Parameters<typeof createPagedApi>[0] = {},
    { refusesWatches = false } = {},
  ) {
    const api = createPagedApi({ 'shop/pods': [filler, pod('p', 'a'), pod('q', 'a')], ...more })
    api.controls.refusesWatches = refusesWatches
    const stop = new AbortController()
    onTestFinished(() => stop.abort())
    const lists = createConsumerLists(api.fetch, { secretsIn: () => ['a', 'b'], signal: stop.signal })
    await soon(lists.findConsumers({ namespace: 'shop', name: 'a' }))
    async function watched(name = 'a', namespace = 'shop') {
      await vi.advanceTimersByTimeAsync(10)
      const found = await soon(lists.findWatchedConsumers({ namespace, name }))
      return found && [found.podsVersion, ...found.consumers.map((consumer) => consumer.name)]
    }
    return { ...api, ...lists, watched, stop, pods: () => api.watches.get('shop/pods') }
  }

  test('deliver every change in a large namespace, without another list', async () => {
    const { watched, pods, watches, calls } = await startLarge()
    const listed = calls.length
    expect([...watches.values()].map(({ from }) => from)).toEqual(times(6, () => '1'))
    pods()?.send('MODIFIED', pod('p', 'a', 'b'), '2')
    pods()?.send('ADDED', pod('r', 'a'), '3')
    expect([await watched('a'), await watched('b')]).toEqual([
      ['3', 'p', 'q', 'r'],
      ['3', 'p'],
    ])

    pods()?.send('DELETED', pod('p', 'a', 'b'), '4')
    pods()?.send('BOOKMARK', {}, '5')
    watches.get('shop/deployments')?.send('ADDED', workload('q', 'a'), '6')
    watches.get('shop/deployments')?.send('MODIFIED', workload('q', 'b'), '7')
    expect([await watched('a'), await watched('b')]).toEqual([
      ['5', 'q', 'r'],
      ['5', 'q'],
    ])
    expect(calls).toHaveLength(listed)
  })

  test('track the pods of a consuming workload that do not read the Secret', async () => {
    const old = podOf('web', 'web-0', 'b')
    const { watched, pods, findWatchedConsumers } = await startLarge({
      'shop/pods': [filler, old, podOf('web', 'web-1', 'a'), podOf('other', 'other-0', 'b')],
      'shop/statefulsets': [workload('web', 'a')],
    })
    async function podsWithoutSecret() {
      await watched()
      const found = await findWatchedConsumers({ namespace: 'shop', name: 'a' })
      return found?.consumers.flatMap((consumer) => consumer.podsWithoutSecret ?? [])
    }
    expect(await podsWithoutSecret()).toMatchObject([{ name: 'web-0', isTerminating: false }])
    pods()?.send(
      'MODIFIED',
      { ...old, metadata: { ...old.metadata, deletionTimestamp: '2030-01-01T00:00:00Z' } },
      '2',
    )
    expect(await podsWithoutSecret()).toMatchObject([{ name: 'web-0', isTerminating: true }])
    pods()?.send('DELETED', old, '3')
    expect(await podsWithoutSecret()).toEqual([])
  })

  test('resume from the last event when the server closes them', async () => {
    const { watched, pods } = await startLarge()
    pods()?.send('DELETED', pod('p', 'a'), '8')
    pods()?.end()
    expect([await watched(), pods()?.from]).toEqual([['8', 'q'], '8'])
  })

  test('a caller who arrives during the lists waits for them, and starts no others', async () => {
    const { findConsumers, findWatchedConsumers, controls, calls } = await startLarge()
    const listed = calls.length
    const { promise, resolve } = Promise.withResolvers<void>()
    controls.delay = promise
    await soon(Promise.resolve(void findConsumers({ namespace: 'shop', name: 'a' })))
    const late = findWatchedConsumers({ namespace: 'shop', name: 'a' })
    resolve()
    expect((await soon(late))?.consumers).toHaveLength(2)
    expect(calls).toHaveLength(2 * listed)
  })

  type Api = Awaited<ReturnType<typeof startLarge>>
  test.each<[string, (api: Api) => unknown]>([
    ['its version has expired', ({ pods }) => pods()?.send('ERROR', { code: 410 }, '')],
    ['one connection breaks', ({ watches }) => watches.get('shop/cronjobs')?.end(new Error('reset'))],
    [
      'the changes cost more than lists',
      ({ pods }) => times(25, () => pods()?.send('MODIFIED', filler, '2')),
    ],
    ['the Login controller stops', ({ stop }) => stop.abort()],
    [
      'the server is silent, although passes use them',
      async ({ watched }) => {
        for (let seconds = 0; seconds < 36; seconds += 1) await watched()
      },
    ],
    [
      'no pass uses them',
      async ({ watches }) => {
        for (let rounds = 0; rounds < 2; rounds += 1) {
          expect(watches.size).toBe(6)
          for (const watch of [...watches.values()]) watch.end()
          await vi.advanceTimersByTimeAsync(21_000)
        }
      },
    ],
  ])('all five stop if %s', async (_, happen) => {
    const api = await startLarge()
    expect(await api.watched()).toEqual(['1', 'p', 'q'])
    await happen(api)
    expect([await api.watched(), api.watches.size]).toEqual([undefined, 0])
  })

  test('are not used for a small namespace', async () => {
    const { watched, watches } = await startLarge({ 'shop/pods': [pod('p', 'a')] })
    expect([await watched(), watches.size]).toEqual([undefined, 0])
  })

  test('with the role of 0.3.0, which cannot watch, lists still work', async () => {
    const { watched, findConsumers } = await startLarge({}, { refusesWatches: true })
    expect(await watched()).toBeUndefined()
    expect(await soon(findConsumers({ namespace: 'shop', name: 'a' }))).toHaveLength(2)
  })

  test('return no result for a Secret that the lists did not cover, or that has too many consumers', async () => {
    const { watched, pods } = await startLarge()
    for (const name of times(7, String)) pods()?.send('ADDED', heavyPod(name, 'b'), '2')
    expect([await watched('c'), await watched('b'), await watched('a')]).toEqual([
      undefined,
      undefined,
      ['2', 'p', 'q'],
    ])
  })

  test('are used for at most eight namespaces', async () => {
    const namespaces = times(10, (index) => `large-${index}`)
    const { findConsumers, watches } = await startLarge(
      Object.fromEntries(namespaces.map((namespace) => [`${namespace}/pods`, [filler]])),
    )
    await soon(Promise.all(namespaces.map((namespace) => findConsumers({ namespace, name: 'a' }))))
    expect(watches.size).toBe(8 * 6)
  })
})
