import { once } from 'node:events'
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { startInformer } from '../../../../controllers/runtime/informer.ts'
import { createHttpsClient } from '../../../../src/k8s/node-https.ts'

const object = (name: string, resourceVersion = '1', namespace = 'shop') => ({
  metadata: { namespace, name, resourceVersion },
})
type Thing = ReturnType<typeof object>
const event = (type: string, object: object) => `${JSON.stringify({ type, object })}\n`

test.each<[string, (watch: ServerResponse) => unknown]>([
  ['is too old', (watch) => watch.write(event('ERROR', { code: 410 }))],
  ['fails', (watch) => watch.write(event('ERROR', { code: 500 }))],
  ['sends nonsense', (watch) => watch.write('hunter2\n')],
  ['breaks off', (watch) => watch.destroy()],
])('after a watch that %s, it lists every page again and resumes', async (_what, spoil) => {
  let names = ['a', 'b']
  const watches: ServerResponse[] = []
  const server = createServer(({ url = '' }, response) => {
    const query = new URL(url, 'http://test').searchParams
    if (query.has('watch')) return void watches.push(response)
    const index = Number(query.get('continue'))
    const metadata = { resourceVersion: '1', ...(index + 1 < names.length && { continue: `${index + 1}` }) }
    return void response.end(JSON.stringify({ metadata, items: [object(names[index] ?? '')] }))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const stop = new AbortController()
  onTestFinished(() => {
    stop.abort()
    server.close().closeAllConnections()
  })
  const client = createHttpsClient(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  const [changes, logged]: [string[], unknown[]] = [[], []]
  startInformer(
    { fetch: (request) => client.fetch(request), log: (...line) => logged.push(line), signal: stop.signal },
    {
      path: '/things',
      keep: (each: Thing) => each,
      maxPerNamespace: 10,
      onExcess: () => undefined,
      onChange: ({ metadata }, isDeleted) => changes.push(`${isDeleted ? '-' : '+'}${metadata.name}`),
    },
  )

  await expect.poll(() => watches.length).toBe(1)
  const [first] = watches as [ServerResponse]
  first.write(event('MODIFIED', object('a')))
  first.write(event('MODIFIED', object('b', '2')))
  await expect.poll(() => changes).toEqual(['+a', '+b', '+b', '+b'])
  names = ['a', 'c']
  spoil(first)
  await expect.poll(() => [watches.length, changes.slice(4)]).toEqual([2, ['+c', '-b']])
  expect(JSON.stringify(logged)).not.toContain('hunter2')
})

/** An informer on fake timers. The server ends each watch on time, unless it is silent. */
function startInMemory(objects: readonly Thing[], maxPerNamespace = 10) {
  vi.useFakeTimers()
  const stop = new AbortController()
  onTestFinished(() => {
    stop.abort()
    vi.useRealTimers()
  })
  const server = {
    objects,
    isSilent: false,
    endsAtOnce: false,
    lists: 0,
    versions: [] as unknown[],
    send: (_line: string) => {},
  }
  async function fetch({ url, signal }: Request): Promise<Response> {
    const query = new URL(url).searchParams
    if (!query.has('watch')) {
      server.lists += 1
      return Response.json({ metadata: { resourceVersion: '1' }, items: server.objects })
    }
    server.versions.push(query.get('resourceVersion'))
    if (server.endsAtOnce) return new Response('')
    const start = (body: ReadableStreamDefaultController) => {
      server.send = (line) => body.enqueue(Buffer.from(line))
      setTimeout(
        () => server.isSilent || signal.aborted || body.close(),
        Number(query.get('timeoutSeconds')) * 1000,
      )
      signal.addEventListener('abort', () => body.error(signal.reason))
    }
    return new Response(new ReadableStream({ start }))
  }
  const [changes, logged]: [string[], unknown[]] = [[], []]
  const { isConnected } = startInformer(
    // An unreachable Request would stop forwarding the abort.
    { fetch: vi.fn(fetch), log: (...line) => logged.push(line), signal: stop.signal },
    {
      path: '/things',
      keep: ({ metadata }: Thing) => metadata.name,
      maxPerNamespace,
      onChange: (name, isDeleted) => changes.push(`${isDeleted ? '-' : '+'}${name}`),
      onExcess: (name) => changes.push(`!${name}`),
    },
  )
  return { server, changes, logged, isConnected }
}

test('an idle watch resumes from its last version, without a list or a warning', async () => {
  const { server, logged, isConnected } = startInMemory([])
  await vi.advanceTimersByTimeAsync(10)
  server.send(event('BOOKMARK', object('', '5')))
  await vi.advanceTimersByTimeAsync(60_000)
  expect([server.lists, server.versions, logged, isConnected()]).toEqual([1, ['1', '5', '5'], [], true])
})

test('a watch that stays open and delivers nothing is detected within 40 seconds', async () => {
  const { server, changes, logged, isConnected } = startInMemory([])
  await vi.advanceTimersByTimeAsync(10)
  expect(isConnected()).toBe(true)
  Object.assign(server, { isSilent: true, objects: [object('missed')] })
  await vi.advanceTimersByTimeAsync(40_000)
  expect([changes, isConnected()]).toEqual([['+missed'], false])
  expect(JSON.stringify(logged)).toContain('the watch has gone silent')
  server.isSilent = false
  await vi.advanceTimersByTimeAsync(120_000)
  expect(isConnected()).toBe(true)
})

test('retries once a second if the server closes every watch immediately', async () => {
  const { server } = startInMemory([])
  server.endsAtOnce = true
  await vi.advanceTimersByTimeAsync(4500)
  expect(server.versions).toHaveLength(5)
})

test('a namespace at its limit does not affect others, and loads its remaining objects when capacity frees up', async () => {
  const { server, changes } = startInMemory([object('a'), object('b'), object('c', '1', 'other')], 1)
  await vi.advanceTimersByTimeAsync(100_000)
  expect([changes, server.lists]).toEqual([['+a', '!b', '+c'], 1])
  server.objects = server.objects.slice(1)
  server.send(event('DELETED', object('a')))
  await vi.advanceTimersByTimeAsync(100_000)
  expect(changes.slice(3)).toEqual(['-a', '+b'])
})
