import { once } from 'node:events'
import { connect } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { text } from '../../src/handlers/answer.ts'
import { connectTo, hear } from './raw-http.ts'
import { refusalOf } from './refusal.ts'
import { serveHandler } from './serve.ts'

test('work starts only after the response', async () => {
  const order: string[] = []
  const begun = Promise.withResolvers<void>()
  const { port } = await serveHandler(async ({ afterResponse }) => {
    afterResponse(async () => {
      order.push('work')
      begun.resolve()
    })
    // Longer than anything takes that does not wait for the answer.
    await new Promise((resolve) => setTimeout(resolve, 30))
    order.push('answer')
    return text('done')
  })
  expect(await (await fetch(`http://127.0.0.1:${port}/`)).text()).toBe('done')
  await begun.promise
  expect(order).toEqual(['answer', 'work'])
})

test('work also starts if the caller disconnects', async () => {
  const both = Promise.withResolvers<void>()
  const begun: string[] = []
  const begin = (name: string) => async () => {
    begun.push(name)
    if (begun.length === 2) both.resolve()
  }
  const arrived = Promise.withResolvers<void>()
  const gone = Promise.withResolvers<void>()
  const { port } = await serveHandler(async ({ afterResponse }) => {
    afterResponse(begin('before'))
    arrived.resolve()
    await gone.promise
    afterResponse(begin('after'))
    return text('to nobody')
  })
  const socket = connect(port, '127.0.0.1')
  socket.write('GET / HTTP/1.1\r\nHost: mintonce.test\r\n\r\n')
  await arrived.promise
  socket.destroy()
  await expect.poll(() => begun).toEqual(['before'])
  gone.resolve()
  await both.promise
})

test('a shutdown waits for work, even if other work fails', async () => {
  const finish = Promise.withResolvers<void>()
  let isDone = false
  const server = await serveHandler(async ({ afterResponse }) => {
    afterResponse(() => Promise.reject(new Error('lost')))
    afterResponse(async () => {
      await finish.promise
      isDone = true
    })
    return text('done')
  })
  await fetch(`http://127.0.0.1:${server.port}/`)
  const stopped = server.stop().then(() => isDone)
  setTimeout(finish.resolve, 30)
  expect(await stopped).toBe(true)
})

test('work does not wait for a caller who has stopped reading', async () => {
  const begun = Promise.withResolvers<void>()
  const { port } = await serveHandler(async ({ afterResponse, path }) => {
    if (path !== '/last') return text('x'.repeat(4_000_000))
    afterResponse(async () => begun.resolve())
    return text('done')
  })
  const socket = connect(port, '127.0.0.1').pause()
  onTestFinished(() => void socket.destroy())
  const get = (path: string) => `GET ${path} HTTP/1.1\r\nHost: mintonce.test\r\n\r\n`
  socket.write(`${get('/big').repeat(8)}${get('/last')}`)
  await begun.promise
})

test('many tasks cause no listener warning', async () => {
  const warnings: string[] = []
  const warned = ({ message }: Error) => warnings.push(message)
  process.on('warning', warned)
  onTestFinished(() => void process.off('warning', warned))
  let done = 0
  const server = await serveHandler(async ({ afterResponse }) => {
    for (let each = 0; each < 20; each += 1) {
      afterResponse(async () => {
        done += 1
      })
    }
    return text('done')
  })
  await (await fetch(`http://127.0.0.1:${server.port}/`)).text()
  await server.stop()
  expect(done).toBe(20)
  expect(warnings).toEqual([])
})

test('a stopping server lets the client finish reading a response', async () => {
  const size = 30_000_000
  const server = await serveHandler(async () => text('x'.repeat(size)))
  const socket = connect(server.port, '127.0.0.1')
  const closed = new Promise((resolve) => socket.once('close', resolve))
  let read = 0
  const begun = Promise.withResolvers<void>()
  socket.on('data', (chunk) => {
    read += chunk.length
    begun.resolve()
    // Not as fast as it comes.
    socket.pause()
    setTimeout(() => socket.resume(), 1)
  })
  socket.write('GET / HTTP/1.1\r\nHost: mintonce.test\r\n\r\n')
  await begun.promise
  await server.stop()
  await closed
  expect(read).toBeGreaterThan(size)
})

test('a connection whose list outlasts the drain serves the request that follows the list', async () => {
  const request = (path: string) => `GET ${path} HTTP/1.1\r\nHost: mintonce.test\r\n\r\n`
  const list = new TransformStream<string, string>()
  const writer = list.writable.getWriter()
  const server = await serveHandler(({ path, afterResponse }) => {
    if (path !== '/list') return text('minted')
    afterResponse(() => writer.closed)
    void writer.write('[')
    return new Response(list.readable.pipeThrough(new TextEncoderStream()))
  })
  const socket = await connectTo(server.port)
  socket.write(request('/list'))
  const [start] = await once(socket, 'data')
  socket.pause()
  const stopped = server.stop()
  await expect.poll(() => refusalOf(`http://127.0.0.1:${server.port}`)).toBe('ECONNREFUSED')
  // Outlasts the time for unused connections.
  await sleep(1500)

  // The time that the server leaves for the next request cannot run out.
  vi.useFakeTimers({ toFake: ['setTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  await writer.close()
  expect(await hear(socket.resume(), String(start))).toMatchObject({ status: 200, body: '[' })
  socket.write(request('/mint'))
  expect(await hear(socket)).toMatchObject({ status: 200, body: 'minted' })
  await stopped
})
