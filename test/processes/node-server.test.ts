import { once } from 'node:events'
import type { Socket } from 'node:net'
import { describe, expect, onTestFinished, test } from 'vitest'
import { text } from '../../src/handlers/answer.ts'
import { connectTo, hear, send } from './raw-http.ts'
import { type Received, serveHandler } from './serve.ts'

const HEAD = 'HTTP/1.1\r\nHost: mintonce.test\r\n'
const get = (path = '/', more = '') => `GET ${path} ${HEAD}${more}\r\n`
const serving = async (handler: Parameters<typeof serveHandler>[0]) => (await serveHandler(handler)).port

/** However it ends. */
const closeOf = (socket: Socket) => new Promise((resolve) => socket.once('close', resolve))

async function connected(port: number): Promise<Socket> {
  const socket = await connectTo(port)
  socket.on('error', () => undefined)
  onTestFinished(() => void socket.destroy())
  return socket
}

describe('a body', () => {
  test.each([
    ['as long as it may be', 8, '12345678'],
    ['longer', 7, undefined],
    ['empty', 0, ''],
  ])('that is %s', async (_, maxBytes, expected) => {
    const port = await serving(async ({ readBody, signal }) => {
      const bytes = await readBody(maxBytes, signal)
      return text(bytes === undefined ? 'too long' : `<${new TextDecoder().decode(bytes)}>`)
    })
    const sent = expected === '' ? '' : '12345678'
    const heard = await send(port, `POST / ${HEAD}Content-Length: ${sent.length}\r\n\r\n${sent}`)
    expect(heard).toMatchObject({ body: expected === undefined ? 'too long' : `<${expected}>` })
  })

  test('is waited for as long as the signal allows', async () => {
    const port = await serving(async ({ readBody }) => {
      const reason = await readBody(10, AbortSignal.timeout(20)).catch((error: Error) => error.name)
      return text(String(reason))
    })
    expect(await send(port, `POST / ${HEAD}Content-Length: 10\r\n\r\n12345`)).toMatchObject({
      body: 'TimeoutError',
    })
  })

  test.each(['during', 'before'])('that is interrupted %s the read is an error', async (when) => {
    const outcome = Promise.withResolvers<unknown>()
    const port = await serving(async ({ readBody, signal }) => {
      if (when === 'before') await once(signal, 'abort')
      outcome.resolve(await readBody(10, new AbortController().signal).catch(() => 'broke off'))
      return text('to nobody')
    })
    const socket = await connected(port)
    socket.write(`POST / ${HEAD}Content-Length: 10\r\n\r\n12345`, () => socket.destroy())
    expect(await outcome.promise).toBe('broke off')
  })

  test.each([
    ['nobody reads', 0],
    ['is read to its limit', 1000],
  ])('that %s does not block the next request', async (_, maxBytes) => {
    const port = await serving(async ({ method, readBody, signal }) => {
      if (method === 'POST' && maxBytes > 0) await readBody(maxBytes, signal)
      return text(method)
    })
    const socket = await connected(port)
    const first = hear(socket)
    socket.write(`POST / ${HEAD}Content-Length: 3000000\r\n\r\n${'x'.repeat(2000)}`)
    expect(await first).toMatchObject({ body: 'POST' })
    const second = hear(socket)
    socket.write('x'.repeat(2_998_000))
    socket.write(get())
    expect(await second).toMatchObject({ body: 'GET' })
  })

  test('that is rejected can still be sent in full, without a reset', async () => {
    const port = await serving(() => new Response('no', { status: 413, headers: { Connection: 'close' } }))
    const socket = await connectTo(port)
    onTestFinished(() => void socket.destroy())
    const errors: Error[] = []
    socket.on('error', (error) => errors.push(error))
    const closed = closeOf(socket)
    const first = hear(socket)
    socket.write(`POST / ${HEAD}Content-Length: 3000000\r\n\r\n`)
    expect(await first).toMatchObject({ status: 413, body: 'no' })
    socket.resume()
    for (let sent = 0; sent < 30; sent += 1) {
      await new Promise((resolve) => socket.write('x'.repeat(100_000), resolve))
    }
    await closed
    expect(errors).toEqual([])
  })

  test.each([
    ['ends', undefined],
    ['continues with an invalid chunk', 'zz\r\n'],
  ])('that was responded to and then %s gets no second response', async (_, rest) => {
    const port = await serving(() => text('no', 401))
    const socket = await connected(port)
    const closed = closeOf(socket)
    let received = ''
    socket.on('data', (data) => {
      const isFirst = received === ''
      received += data
      if (!isFirst) return
      if (rest === undefined) socket.end()
      else socket.write(rest)
    })
    socket.write(`POST / ${HEAD}Transfer-Encoding: chunked\r\n\r\n1\r\nx\r\n`)
    await closed
    expect(received.match(/HTTP\/1\.1 \d+/g)).toEqual(['HTTP/1.1 401'])
  })

  test('that is still arriving does not block a shutdown', async () => {
    const server = await serveHandler(() => text('no', 401))
    const socket = await connected(server.port)
    const first = hear(socket)
    socket.write(`POST / ${HEAD}Content-Length: 10\r\n\r\nx`)
    expect(await first).toMatchObject({ status: 401 })
    const stopped = server.stop()
    await new Promise((resolve) => setTimeout(resolve, 50))
    socket.write('x'.repeat(9))
    await stopped
  })

  test('that never ends loses its connection', async () => {
    const port = await serving(() => text('no'))
    const socket = await connected(port)
    const closed = closeOf(socket)
    const first = hear(socket)
    socket.write(`POST / ${HEAD}Content-Length: 3000000\r\n\r\nx`)
    expect(await first).toMatchObject({ body: 'no' })
    socket.resume()
    await closed
  })
})

describe('a streamed response', () => {
  async function open() {
    const { readable, writable } = new TransformStream<string, string>()
    const received = Promise.withResolvers<Received>()
    const server = await serveHandler((request) => {
      received.resolve(request)
      return new Response(readable.pipeThrough(new TextEncoderStream()))
    })
    const { body } = await fetch(`http://127.0.0.1:${server.port}/`)
    const reader = body?.pipeThrough(new TextDecoderStream()).getReader()
    return { server, reader, writer: writable.getWriter(), signal: (await received.promise).signal }
  }

  test('arrives in chunks, and is cancelled when the caller disconnects', async () => {
    const { reader, writer, signal } = await open()
    for (const value of ['first', 'second']) {
      await writer.write(value)
      expect(await reader?.read()).toEqual({ done: false, value })
    }
    expect(signal.aborted).toBe(false)
    await reader?.cancel()
    await writer.closed.catch(() => undefined)
    expect(signal.aborted).toBe(true)
  })

  test('ends cleanly, and is cancelled, when the server stops', async () => {
    const { server, reader, writer } = await open()
    await server.stop()
    expect(await reader?.read()).toMatchObject({ done: true })
    await writer.closed.catch(() => undefined)
  })
})

describe('pipelined requests', () => {
  test('are answered in order, up to ten', async () => {
    const port = await serving(async ({ path }) => {
      await new Promise((resolve) => setTimeout(resolve, path === '/0' ? 20 : 0))
      return text(path)
    })
    const socket = await connected(port)
    const paths = Array.from({ length: 10 }, (_, index) => `/${index}`)
    let heard = hear(socket)
    socket.write(paths.map((path) => get(path)).join(''))
    const bodies: string[] = []
    for (const _ of paths) {
      const answer = await heard
      if (answer.is !== 'answer') break
      bodies.push(answer.body)
      heard = hear(socket, answer.rest)
    }
    expect(bodies).toEqual(paths)
  })

  test('close the connection above ten', async () => {
    let handled = 0
    const gone: boolean[] = []
    const port = await serving(async ({ signal }) => {
      handled += 1
      await once(signal, 'abort')
      gone.push(signal.aborted)
      return text('to nobody')
    })
    const socket = await connected(port)
    const closed = closeOf(socket)
    socket.write(get().repeat(5000))
    await closed
    expect(handled).toBe(10)
    await expect.poll(() => gone).toEqual(Array(10).fill(true))
  })

  test('count only while they wait', async () => {
    const port = await serving(({ path }) => text(path))
    const socket = await connected(port)
    for (let times = 0; times < 25; times += 1) {
      const heard = hear(socket)
      socket.write(get(`/${times}`))
      expect(await heard).toMatchObject({ body: `/${times}` })
    }
  })
})
