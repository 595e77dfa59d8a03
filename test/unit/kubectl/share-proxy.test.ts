import { expect, test } from 'vitest'
import { markNeverSent } from '../../../src/core/error-code.ts'
import { whenAborted } from '../../../src/core/time-limit.ts'
import { BASE_URL } from '../../../src/kubectl/kubectl.ts'
import { shareProxy } from '../../../src/kubectl/share-proxy.ts'

// test/control-plane/kubectl-proxy.test.ts has the real kubectl.

type Outcome = number | 'unsent' | 'broken' | 'silent'

/** Each request takes the next outcome, and then 200. `sent` says who sent what. */
function cluster(outcomes: Outcome[], canStart = true) {
  const sent: string[] = []
  let starts = 0
  const sender = (name: string) => ({
    async fetch(request: Request, signal?: unknown) {
      sent.push(`${name} ${request.method}${await request.text()}`)
      const outcome = outcomes.shift() ?? 200
      if (typeof outcome === 'number') return new Response(null, { status: outcome })
      if (outcome === 'silent') return whenAborted(signal as AbortSignal)
      throw outcome === 'unsent' ? markNeverSent(new Error()) : new Error()
    },
    watch: async () => void sent.push(`${name} watch`),
  })
  const shared = shareProxy(sender('kubectl'), async () => {
    starts++
    return canStart ? { socketPath: `socket${starts}`, ...sender(`proxy${starts}`) } : undefined
  })
  return {
    ...shared,
    sent,
    starts: () => starts,
    read: (signal: AbortSignal | null = null) => shared.fetch(new Request(BASE_URL, { signal })),
    write: (timeoutMs?: number) =>
      shared.fetch(new Request(BASE_URL, { method: 'POST', body: '{}' }), timeoutMs),
  }
}

const { signal } = new AbortController()

test('one request starts no proxy, and all further ones share one', async () => {
  const { read, write, watch, proxySocket, sent, starts } = cluster([404])
  await read()
  expect(starts()).toBe(0)
  await Promise.all([read(), write(), watch('/', () => undefined, signal)])
  expect(sent.toSorted()).toEqual(['kubectl GET', 'proxy1 GET', 'proxy1 POST{}', 'proxy1 watch'])
  expect(await proxySocket(signal)).toBe('socket1')
})

test.each([401, 503])('no proxy starts after a %i', async (status) => {
  const { read, starts } = cluster([status])
  await read()
  await read()
  expect(starts()).toBe(0)
})

test('a proxy that does not work is tried once', async () => {
  const { read, write, proxySocket, sent, starts } = cluster([], false)
  for (const send of [read, write, read]) await send()
  expect(sent).toEqual(['kubectl GET', 'kubectl POST{}', 'kubectl GET'])
  expect([await proxySocket(signal), starts()]).toEqual([undefined, 1])
})

test.each<Outcome>([401, 'unsent', 'broken'])(
  'a read that fails (%s) goes to kubectl, and a new proxy follows',
  async (outcome) => {
    const { read, write, sent } = cluster([200, outcome])
    for (const send of [read, read, write]) expect((await send()).status).toBe(200)
    expect(sent).toEqual(['kubectl GET', 'proxy1 GET', 'kubectl GET', 'proxy2 POST{}'])
  },
)

test('a write goes to kubectl if it has not left', async () => {
  const { read, write, sent } = cluster([200, 'unsent'])
  await read()
  expect((await write()).status).toBe(200)
  expect(sent).toEqual(['kubectl GET', 'proxy1 POST{}', 'kubectl POST{}'])
})

test.each<[Outcome, object]>([
  [401, { status: 401 }],
  ['broken', { exitCode: 6 }],
  ['silent', { exitCode: 6, message: 'error: no response within --request-timeout' }],
])('a write that has left (%s) is not repeated', async (outcome, expected) => {
  const { read, write, sent } = cluster([200, outcome])
  await read()
  expect(await write(outcome === 'silent' ? 1 : undefined).catch((error) => error)).toMatchObject(expected)
  await read()
  expect(sent).toEqual(['kubectl GET', 'proxy1 POST{}', 'kubectl GET'])
})

test('a read that its caller gives up leaves the proxy in use', async () => {
  const { read, sent } = cluster([200, 'silent'])
  const caller = new AbortController()
  await read()
  const abandoned = read(caller.signal).catch(() => 'aborted')
  await expect.poll(() => sent).toHaveLength(2)
  caller.abort()
  expect(await abandoned).toBe('aborted')
  await read()
  expect(sent).toEqual(['kubectl GET', 'proxy1 GET', 'proxy1 GET'])
})
