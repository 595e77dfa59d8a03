/** What waits and watches cost, and when they hear. Time is simulated, so the figures are exact. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { noMetrics } from '../../../../../src/core/deps.ts'
import { sleep, timeLimit } from '../../../../../src/core/time-limit.ts'
import { createWait } from '../../../../../src/credentials/view/wait.ts'
import { watchCredentials } from '../../../../../src/credentials/view/watch.ts'
import { createEngines } from '../../../../../src/engines/applied.ts'
import { createKube } from '../../../../../src/k8s/adapter.ts'
import type { Send } from '../../../../../src/k8s/send.ts'
import { SOUND } from '../../../../support/in-memory/sync-place.ts'
import type { Anything } from '../../../../support/kube.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const pass = (milliseconds: number) => vi.advanceTimersByTimeAsync(milliseconds)
const ALL = ['secrets', 'clusters']
/** How long the watches stay open after the last wait. */
const IDLE_MS = 5000
const secretAt = (resourceVersion: string, value = SOUND): Anything => ({
  kind: 'Secret',
  type: 'kubernetes.io/basic-auth',
  metadata: {
    name: 'db.web.account',
    namespace: 'a',
    uid: 'secret',
    resourceVersion,
    labels: { 'credentials.cozystack.io/account': 'true' },
    annotations: { 'credentials.cozystack.io/format': 'scram-sha-256' },
  },
  data: { username: btoa('web'), password: btoa(value) },
})
const clusterWith = (resourceVersion: string, name = 'db.web.account') => ({
  kind: 'Cluster',
  metadata: { name: 'db', namespace: 'a', uid: 'cluster', resourceVersion: '1' },
  spec: { managed: { roles: [{ name: 'web', login: true, passwordSecret: { name } }] } },
  status: { managedRolesStatus: { passwordStatus: { web: { resourceVersion } } } },
})

/** An API server with one Secret and one Cluster, which lets mintonce watch these resources. */
function start(watchable: readonly string[], canShareWatches = true) {
  const objects: Anything = { secrets: secretAt('7'), clusters: clusterWith('6') }
  const calls: string[] = []
  const streams = new Map<ReadableStreamDefaultController, string>()
  const send: Send = async ({ path, isStream, signal }) => {
    calls.push(path)
    const [, namespace, plural = '', name] = /namespaces\/(\w+)\/(\w+)(\/)?/.exec(path) ?? []
    const answer = (status: number, body: unknown) => ({
      status,
      header: () => null,
      bytes: Buffer.from(JSON.stringify(body)),
    })
    const object = objects[plural]
    if (!object) return answer(404, 'not found')
    if (name) return answer(200, object)
    const items = [{ ...object, metadata: { ...object.metadata, namespace } }]
    if (!isStream)
      return answer(200, { kind: `${object.kind}List`, metadata: { resourceVersion: '7' }, items })
    if (!watchable.includes(plural)) return answer(403, { kind: 'Status', reason: 'Forbidden' })
    const chunks = new ReadableStream({
      start(stream) {
        streams.set(stream, plural)
        signal.addEventListener('abort', () => streams.delete(stream) && stream.error())
      },
    })
    return { ...answer(200, {}), chunks }
  }
  const shared = { now: Date.now, metrics: noMetrics, timeoutMs: 5000, canShareWatches }
  const kube = createKube({ ...shared, send, reportingInstance: '' })
  const engines = createEngines({ ...shared, kube })
  const waitFor = createWait({ ...shared, kube, engines, maxWaits: 100 })
  const heard: string[] = []
  const server = new AbortController()
  const emit = (plural: string, event: object) => {
    for (const [stream, of] of streams)
      if (of === plural) stream.enqueue(Buffer.from(`${JSON.stringify(event)}\n`))
  }
  return {
    kube,
    calls,
    streams,
    heard,
    emit,
    stop: () => server.abort(),
    change(plural: string, object: object) {
      objects[plural] = object
      emit(plural, { type: 'MODIFIED', object })
    },
    async wait(user = 'jane', waitMs = 30_000, namespace = 'a') {
      const { signal, abort } = timeLimit(waitMs)
      const secret = secretAt('7')
      secret.metadata.namespace = namespace
      const waiting = waitFor(secret, { user, until: Date.now() + waitMs, signal, stopping: server.signal })
      heard.push((await waiting.finally(abort)).applied.reason)
    },
    async watch() {
      const options: Anything = { namespace: 'a', reserve: () => true, signal: timeLimit(600_000).signal }
      const events: Anything = await watchCredentials({ kube, engines }, options)
      for await (const { view } of events.value) if (view) heard.push(view.status.conditions[0].reason)
    },
  }
}

test.each([
  ["today's roles", ALL, 1, 0],
  ['roles that may only list Clusters', ['secrets'], 4, 1000],
  ['roles that may watch nothing', [], 10, 1000],
])(
  '80 waits under %s share their reads, and all receive the result',
  async (_, permissions, perSecond, delay) => {
    const { wait, calls, heard, change, streams } = start(permissions)
    for (let count = 0; count < 80; count += 1) {
      void wait()
      await pass(30)
    }
    await pass(17_600)
    expect(heard).toEqual([])
    expect(calls.length / 20).toBeLessThan(perSecond)
    change('clusters', clusterWith('7'))
    await pass(delay)
    expect(heard).toEqual(Array(80).fill('Applied'))
    await pass(IDLE_MS)
    expect(streams.size).toBe(0)
  },
)

/** Makes one wait, which succeeds after its watches have opened. */
async function waitOnce({ wait, change }: ReturnType<typeof start>): Promise<void> {
  change('clusters', clusterWith('6'))
  await pass(0)
  void wait()
  await pass(10)
  change('clusters', clusterWith('7'))
  await pass(0)
}

test('waits that follow each other share the watches, which close after the last one', async () => {
  const api = start(ALL)
  for (let count = 0; count < 3; count += 1) {
    await waitOnce(api)
    await pass(IDLE_MS - 1)
  }
  expect(api.heard).toEqual(Array(3).fill('Applied'))
  expect(api.calls.filter((path) => /\/(secrets|clusters)/.test(path))).toEqual([
    expect.stringMatching(/secrets\?.*watch=true/),
    expect.stringMatching(/clusters\?limit/),
    expect.stringMatching(/clusters\?.*watch=true/),
  ])
  expect(api.streams.size).toBe(2)
  await pass(1)
  expect(api.streams.size).toBe(0)
})

test.each(['before', 'after'])('no watch stays open if the server stops %s the wait ends', async (when) => {
  const api = start(ALL)
  if (when === 'before') api.stop()
  await waitOnce(api)
  api.stop()
  await pass(0)
  expect([api.heard, api.streams.size]).toEqual([['Applied'], 0])
})

test('unused watches stay open for at most 16 namespaces', async () => {
  const { wait, streams } = start(['secrets'])
  for (let count = 0; count < 40; count += 1) void wait('jane', 100, `tenant${count}`)
  await pass(10)
  expect(streams.size).toBe(40)
  await pass(100)
  expect(streams.size).toBe(16)
})

test('a watch of the Secrets that stays silent is replaced, although waits keep using it', async () => {
  const { wait, calls } = start(ALL)
  for (let count = 0; count < 12; count += 1) {
    void wait('jane', 1000)
    await pass(3000)
  }
  expect(calls.filter((path) => /secrets\?.*watch=true/.test(path))).toHaveLength(2)
})

test('a request above the per-user limit returns immediately, and another user can still wait', async () => {
  const { wait, heard } = start(ALL)
  for (const user of [...Array(81).fill('jane'), 'john']) void wait(user)
  await pass(0)
  expect(heard).toEqual(['Busy'])
  await pass(30_000)
  expect(heard).toEqual(['Busy', ...Array(81).fill('Pending')])
})

test.each([
  ['Applied', SOUND],
  ['Superseded', 'another'],
])(
  'a change of the Secret leads to %s, also for a wait that joins after its event',
  async (reason, value) => {
    const { wait, heard, change } = start(ALL)
    void wait()
    await pass(10)
    change('secrets', secretAt('8', value))
    await pass(10)
    void wait()
    change('clusters', clusterWith('8'))
    await pass(reason === 'Applied' ? 0 : 2000)
    expect(heard).toEqual([reason, reason])
  },
)

test('the longest wait on a worker reads the Secret and the operator at most nine times', async () => {
  const { wait, calls, heard } = start([], false)
  void wait()
  await pass(30_000)
  expect(heard).toEqual(['Pending'])
  for (const plural of ALL)
    expect(calls.filter((path) => path.includes(`/${plural}`)).length).toBeLessThanOrEqual(9)
})

test.each([
  [100, 30_000, 250],
  [1000, 30_000, 1750],
  [13_000, 14_000, 14_000],
  [29_000, 30_000, 30_000],
])('a worker sees a change after %i ms of a wait of %i ms by %i ms', async (changedAt, waitMs, seenBy) => {
  const { wait, heard, change } = start([], false)
  void wait('jane', waitMs)
  await pass(changedAt)
  change('clusters', clusterWith('7'))
  await pass(seenBy - changedAt)
  expect(heard).toEqual(['Applied'])
})

test('a wait falls back to polling when its watches fail', async () => {
  const { wait, heard, change, emit, streams } = start(ALL)
  void wait()
  await pass(10)
  for (const plural of ALL) emit(plural, { type: 'ERROR', object: { code: 410 } })
  streams.clear()
  change('secrets', secretAt('8'))
  change('clusters', clusterWith('8'))
  await pass(500)
  expect(heard).toEqual(['Applied'])
})

test('a list that outlasts its time limit does not leave a failure behind', async () => {
  const { kube, wait, heard, change } = start(ALL)
  const { listEngineObjects } = kube
  vi.spyOn(kube, 'listEngineObjects').mockImplementationOnce((...args) =>
    sleep(5010).then(() => listEngineObjects(...args)),
  )
  void wait()
  await pass(6000)
  change('clusters', clusterWith('7'))
  await pass(0)
  expect(heard).toEqual(['Applied'])
})

test('a wait does not give up because of a read from before its mint', async () => {
  const { wait, watch, heard, change } = start(['secrets'])
  change('clusters', clusterWith('6', 'another'))
  void watch()
  await pass(1)
  change('clusters', clusterWith('7'))
  await wait()
  expect(heard).toEqual(['Applied'])
})

test.each([
  [ALL, 0],
  [['secrets'], 15_000],
])(
  'a watch of a Credential that stays pending backs off, with permission to watch %j',
  async (rights, delay) => {
    const { watch, calls, heard, change } = start(rights)
    void watch()
    await pass(65_000)
    calls.length = 0
    await pass(60_000)
    expect(calls.filter((path) => path.includes('/clusters')).length).toBeLessThan(8)
    change('clusters', clusterWith('7'))
    await pass(delay)
    expect(heard).toEqual(['Applied'])
  },
)

test('a missing kind does not hide a kind of the same name in another group', async () => {
  const { kube, calls } = start([])
  for (const apiVersion of ['a.io/v1', 'b.io/v1', 'a.io/v1'])
    await kube.listEngineObjects({ apiVersion, kind: 'User', plural: 'users' }, 'a', {})
  expect(calls).toEqual(['/apis/a.io/v1/namespaces/a/users', '/apis/b.io/v1/namespaces/a/users'])
})
