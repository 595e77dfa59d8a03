import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { CallError } from '../../../src/controller/call-error.ts'
import { createReaderLists } from '../../../src/logins/readers/reader-lists.ts'
import { toReaders } from '../../../src/logins/readers/readers.ts'
import { createPagedApi, times } from './paged-api.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const pod = (name: string, ...secrets: readonly string[]) => ({
  metadata: { name },
  spec: { containers: [{ envFrom: secrets.map((secret) => ({ secretRef: { name: secret } })) }] },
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
  const findReaders = createReaderLists(api.fetch, { secretsIn: () => secrets })
  const find = (name: string, maxAgeMs = 0, namespace = 'shop') =>
    findReaders({ namespace, name }, maxAgeMs).then(
      (readers) => readers.map((reader) => reader.name),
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
  return { ...api, findReaders, find, hold, rounds }
}

/** Lets a second pass. */
const soon = <T>(work: Promise<T>) => vi.advanceTimersByTimeAsync(1000).then(() => work)

test('it returns what toReaders gives for each kind, and only for that Secret', async () => {
  const cronJob = { metadata: { name: 'c' }, spec: { jobTemplate: workload('', 'a') } }
  const readers = {
    Pod: pod('p', 'a', 'b'),
    Deployment: workload('d', 'a'),
    StatefulSet: workload('s', 'a'),
    DaemonSet: workload('n', 'a'),
    CronJob: cronJob,
  }
  const lists = Object.entries(readers).map(([kind, object]) => [
    `shop/${kind.toLowerCase()}s`,
    [object, pod('other', 'b')],
  ])
  const { findReaders } = start(Object.fromEntries(lists))
  expect(await findReaders({ namespace: 'shop', name: 'a' })).toEqual(
    Object.entries(readers).map(([kind, object]) => toReaders(kind, object).get('a')),
  )
})

test('30 Logins that ask at once share one round of lists', async () => {
  const secrets = times(30, (index) => `secret-${index}`)
  const { find, calls } = start({ 'shop/pods': secrets.map((secret) => pod(secret, secret)) })
  expect(await Promise.all(secrets.map((secret) => find(secret)))).toEqual(secrets.map((secret) => [secret]))
  expect(calls).toHaveLength(5)
})

test('a list that began before the call is not used, and the late callers share the next one', async () => {
  const { find, lists, hold, rounds } = start({}, ['a'])
  const release = hold()
  const early = find('a')
  await vi.advanceTimersByTimeAsync(0)
  lists['shop/pods'] = [pod('new', 'a')]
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
  ['pods', 403],
  ['daemonsets', 410],
])('a failed list of %s (%i) fails the call, and is not remembered', async (kind, status) => {
  const { find, lists } = start({ [`shop/${kind}`]: status })
  const error = await find('a')
  expect(error).toBeInstanceOf(CallError)
  expect(error).toMatchObject({ status, message: `could not list ${kind} (${status}): not now` })
  lists[`shop/${kind}`] = []
  expect(await find('a', 5000)).toEqual([])
})

test('without the right to list CronJobs, it returns the other readers', async () => {
  expect(await start({ 'shop/pods': [pod('p', 'a')], 'shop/cronjobs': 403 }).find('a')).toEqual(['p'])
})

test('after large lists their namespace pauses, and another does not', async () => {
  const { find, rounds } = start({ 'shop/pods': times(8, (index) => heavyPod(`${index}`)) })
  await find('a')
  const again = find('a')
  await soon(find('a', 0, 'other'))
  expect([rounds(), rounds('other')]).toEqual([1, 1])
  await vi.advanceTimersByTimeAsync(2000)
  expect([await again, rounds()]).toEqual([[], 2])
})

test('Secrets without a Login take no room, however many a pod names', async () => {
  const { find } = start({ 'shop/pods': [heavyPod('p', ...times(2000, String), 'a')] })
  expect(await soon(find('a'))).toEqual(['p'])
})

test('a Secret with too many readers fails its own Login only, and never gets a partial list', async () => {
  const { find } = start({
    'shop/pods': [...times(5, (index) => heavyPod(`${index}`, 'a')), pod('p', 'a', 'b')],
  })
  const [a, b] = await soon(Promise.all([find('a'), find('b')]))
  expect(a).toBeInstanceOf(CallError)
  expect(String(a)).toMatch(/too many or too large pods and workloads name Secret a: .* Delete those/)
  expect(b).toEqual(['p'])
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

test('finished and failed lists give their room back', async () => {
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
