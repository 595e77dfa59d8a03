import { expect, test } from 'vitest'
import { EXIT, KubectlError } from '../../../../cli/kubectl/exit-codes.ts'
import { BASE_URL } from '../../../../cli/kubectl/kubectl.ts'
import { shareProxy } from '../../../../cli/kubectl/share-proxy.ts'
import type { PlainRequest } from '../../../../src/client/exchange.ts'
import { markNeverSent } from '../../../../src/core/error-code.ts'
import { whenAborted } from '../../../../src/core/time-limit.ts'

// test/control-plane/kubectl-proxy.test.ts has the real kubectl.

type Outcome = number | 'unsent' | 'broken' | 'silent' | 'unreachable'

/** Each request takes the next outcome, and then 200. `sent` says who sent what. */
function cluster(outcomes: Outcome[], { canStart = true, hasFirst = false } = {}) {
  const sent: string[] = []
  let starts = 0
  const sender = (name: string) => ({
    async exchange({ method, body = '', signal }: PlainRequest) {
      sent.push(`${name} ${method}${body}`)
      const outcome = outcomes.shift() ?? 200
      if (typeof outcome === 'number') return { status: outcome, headers: {}, text: '' }
      if (outcome === 'silent') return whenAborted(signal as AbortSignal)
      if (outcome === 'unreachable') throw new KubectlError(EXIT.unavailable, 'i/o timeout')
      throw outcome === 'unsent' ? markNeverSent(new Error()) : new Error()
    },
    watch: async () => void sent.push(`${name} watch`),
  })
  const start = async () => {
    starts++
    return canStart ? { socketPath: `socket${starts}`, ...sender(`proxy${starts}`) } : undefined
  }
  const shared = shareProxy(sender('kubectl'), start, () => (hasFirst ? start() : undefined))
  return {
    ...shared,
    sent,
    starts: () => starts,
    read: (signal?: AbortSignal) => shared.exchange({ method: 'GET', url: BASE_URL, signal }),
    write: (timeoutMs?: number) => shared.exchange({ method: 'POST', url: BASE_URL, body: '{}' }, timeoutMs),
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

test('a proxy that needs no login gets the first request too', async () => {
  const { read, write, sent } = cluster([], { hasFirst: true })
  for (const send of [read, write]) await send()
  expect(sent).toEqual(['proxy1 GET', 'proxy1 POST{}'])
})

test.each<Outcome>([401, 'unsent'])('if that request fails (%s), kubectl explains why', async (outcome) => {
  const { read, sent } = cluster([outcome, 401], { hasFirst: true })
  expect((await read()).status).toBe(401)
  expect(sent).toEqual(['proxy1 GET', 'kubectl GET'])
})

test('kubectl does not wait again for a server that the proxy has waited for', async () => {
  const { read, sent } = cluster(['unreachable'], { hasFirst: true })
  await expect(read()).rejects.toMatchObject({ exitCode: 7 })
  expect(sent).toEqual(['proxy1 GET'])
})

test.each([401, 503])('no proxy starts after a %i', async (status) => {
  const { read, starts } = cluster([status])
  await read()
  await read()
  expect(starts()).toBe(0)
})

test('a proxy that does not work is tried once', async () => {
  const { read, write, proxySocket, sent, starts } = cluster([], { canStart: false })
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

test('a write falls back to kubectl if it was not sent', async () => {
  const { read, write, sent } = cluster([200, 'unsent'])
  await read()
  expect((await write()).status).toBe(200)
  expect(sent).toEqual(['kubectl GET', 'proxy1 POST{}', 'kubectl POST{}'])
})

test.each<[Outcome, object]>([
  [401, { status: 401 }],
  ['broken', { exitCode: 6 }],
  ['silent', { exitCode: 6, message: 'error: no response within --request-timeout' }],
])('a write that was sent (%s) is not retried', async (outcome, expected) => {
  const { read, write, sent } = cluster([200, outcome])
  await read()
  expect(await write(outcome === 'silent' ? 1 : undefined).catch((error) => error)).toMatchObject(expected)
  await read()
  expect(sent).toEqual(['kubectl GET', 'proxy1 POST{}', 'kubectl GET'])
})

test('a read that its caller aborts leaves the proxy in use', async () => {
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
