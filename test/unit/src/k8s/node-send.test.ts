import type { Socket } from 'node:net'
import { describe, expect, test } from 'vitest'
import { createHttpsClient, type HttpsClient } from '../../../../src/k8s/node-https.ts'
import { openAnswer } from '../../../../src/k8s/node-send.ts'
import { type Send, sendOver } from '../../../../src/k8s/send.ts'
import { answerJson, rawServer, serve } from '../../../support/network/loopback.ts'
import { stopTimers } from '../../../support/vitest/stop-timers.ts'
import { failed, kubeBy, secret, unreachable } from './scripted-fetch.ts'

const HALF = 'HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n{"kind":'
const UPGRADE = 'HTTP/1.1 101 Switching Protocols\r\nUpgrade: x\r\nConnection: Upgrade\r\n\r\n'
const call = 'update Secret'

describe.each<[string, (client: HttpsClient) => Send]>([
  ['directly', (client) => async (request) => (await openAnswer(client, request, {})).read()],
  ['through the Fetch API', (client) => sendOver(client.fetch)],
])('a call that is sent %s', (_, sendWith) => {
  const kubeAt = (url: string, timeoutMs = 600_000) => kubeBy(sendWith(createHttpsClient(url)), timeoutMs)
  const update = (url: string, timeoutMs?: number) => kubeAt(url, timeoutMs).updateSecret(secret)

  test.each(['/c-1', '/c-1/'])(
    'uses the base path %s on one connection, and even a DELETE has a length',
    async (path) => {
      const { url, received, connectionsUsed } = await serve((_, response) => answerJson(response, secret))
      const kube = kubeAt(url + path)
      const preconditions = { uid: 'ü-1', resourceVersion: '7' }
      expect(await kube.getSecret('a', 's')).toEqual({ ok: true, value: secret })
      expect(await kube.deleteSecret('a', 's', preconditions)).toEqual({ ok: true, value: undefined })
      expect(received[1]?.url).toBe('/c-1/api/v1/namespaces/a/secrets/s?fieldManager=mintonce')
      expect(received.map(({ body }) => body && JSON.parse(body))).toEqual([
        '',
        { apiVersion: 'v1', kind: 'DeleteOptions', preconditions, propagationPolicy: 'Background' },
      ])
      expect(received.map(({ headers }) => headers['content-type'])).toEqual([undefined, 'application/json'])
      for (const { headers, body } of received)
        expect(headers['content-length']).toBe(`${Buffer.byteLength(body)}`)
      expect(connectionsUsed()).toBe(1)
    },
  )

  test.each([204, 301, 307, 308, 408, 421, 425, 503])(
    'is not repeated or redirected after %i',
    async (code) => {
      const headers = { location: '/elsewhere', 'retry-after': '0' }
      const { url, received } = await serve((_, response) => response.writeHead(code, headers).end())
      expect(await update(url)).toEqual(failed({ reason: 'kube_error', call, code }))
      expect(received).toHaveLength(1)
    },
  )

  test('reports Retry-After', async () => {
    const { url } = await serve((_, response) => response.writeHead(429, { 'retry-after': '7' }).end())
    expect(await update(url)).toEqual(failed({ reason: 'kube_overloaded', retryAfterSeconds: 7 }))
  })

  test('stops reading at its limit, and closes the connection', async () => {
    const { url, connectionsOpen } = await serve((_, response) => response.write(Buffer.alloc(5 * 2 ** 20)))
    expect(await update(url)).toEqual(failed({ reason: 'kube_error', call, code: 200 }))
    await expect.poll(connectionsOpen, { interval: 5 }).toBe(0)
  })

  test.each(['', HALF])('times out after receiving %j, and closes the connection', async (text) => {
    const pass = stopTimers()
    const closed = Promise.withResolvers<void>()
    const { url } = await rawServer((socket) => {
      socket.once('close', closed.resolve).write(text)
      // Gives the client a turn to read.
      setImmediate(() => setImmediate(pass, 50))
    })
    expect(await update(url, 50)).toEqual(failed({ reason: 'kube_timeout', call }))
    await closed.promise
  })

  test('was never sent if the connection is refused', async () => {
    const { url, server } = await serve(() => undefined)
    await server[Symbol.asyncDispose]()
    expect(await update(url)).toEqual(unreachable('ECONNREFUSED', false))
  })

  test.each<[string, (socket: Socket) => unknown, string]>([
    ['is reset', (socket) => socket.resetAndDestroy(), 'ECONNRESET'],
    ['is closed', (socket) => socket.end(), 'ECONNRESET'],
    ['breaks in the response', (socket) => socket.write(HALF, () => socket.resetAndDestroy()), 'ECONNRESET'],
    ['switches protocols', (socket) => socket.write(UPGRADE), expect.any(String)],
  ])('may have arrived, and is not repeated, if a new or reused connection %s', async (_, react, why) => {
    const { url, requests } = await rawServer((socket) =>
      requests().at(-1)?.startsWith('GET')
        ? socket.write('HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}')
        : react(socket),
    )
    const kube = kubeAt(url)
    expect(await kube.updateSecret(secret)).toEqual(unreachable(why, true))
    expect(await kube.ping()).toMatchObject({ ok: true })
    expect(await kube.updateSecret(secret)).toEqual(unreachable(why, true))
    expect(requests().filter((text) => text.startsWith('PUT'))).toHaveLength(2)
  })

  test('fails on an invalid status code', async () => {
    const { url } = await rawServer((socket) => socket.write('HTTP/1.1 999 Odd\r\nContent-Length: 0\r\n\r\n'))
    expect(await update(url)).toMatchObject({ ok: false })
  })
})
