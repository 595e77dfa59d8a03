import type { ServerResponse } from 'node:http'
import { networkInterfaces } from 'node:os'
import { expect, test } from 'vitest'
import { createHttpsClient, type TlsOptions } from '../../../../src/k8s/node-https.ts'
import { answerJson, rawServer, serve, sharedCertificates } from '../../../support/network/loopback.ts'
import { kubeOver, secret, unreachable } from './scripted-fetch.ts'

const request = (init?: RequestInit) => new Request('https://kubernetes.default.svc/x', init)

test('close closes idle connections immediately, and busy ones after their response', async () => {
  const slow = Promise.withResolvers<ServerResponse>()
  const { url, connectionsOpen } = await serve(({ method }, response) =>
    method === 'PUT' ? slow.resolve(response) : response.end(),
  )
  const { fetch, close } = createHttpsClient(url)
  const pending = fetch(request({ method: 'PUT' }))
  const response = await slow.promise
  await (await fetch(request())).text()
  expect(await connectionsOpen()).toBe(2)
  close()
  await expect.poll(connectionsOpen).toBe(1)
  response.end('late')
  expect(await (await pending).text()).toBe('late')
  await expect.poll(connectionsOpen).toBe(0)
})

test('repeated headers stay separate in both directions, and added ones replace those of the request', async () => {
  const { url } = await serve((_, response, { headersDistinct }) =>
    answerJson(response.setHeader('set-cookie', ['a=1', 'b=2']), headersDistinct),
  )
  const headers = { Group: 'own', Accept: 'a/b' }
  const answer = await createHttpsClient(url).fetch(request({ headers }), { group: ['a, b', 'c'] })
  expect(await answer.json()).toMatchObject({ accept: ['a/b'], group: ['a, b', 'c'] })
  expect(answer.headers.getSetCookie()).toEqual(['a=1', 'b=2'])
})

test.each([204, 304])('a %i has no body, and frees its connection', async (code) => {
  const { url, received, connectionsUsed } = await serve((_, response) => response.writeHead(code).end())
  const { fetch } = createHttpsClient(url)
  expect((await fetch(request())).body).toBeNull()
  await expect.poll(() => fetch(request()).then(() => connectionsUsed() < received.length)).toBe(true)
})

test('a request that is aborted during the TLS handshake was never sent', async () => {
  const caller = new AbortController()
  const { url } = await rawServer(() => caller.abort())
  const answer = createHttpsClient(url.replace('http:', 'https:')).fetch(request({ signal: caller.signal }))
  await expect(answer).rejects.toMatchObject({ code: 'ABORT_ERR', neverSent: true })
})

test('an invalid header or key is neither sent nor quoted', async () => {
  const { url, requests } = await rawServer(() => undefined)
  const error = { neverSent: true, message: expect.not.stringContaining('c3RvcmVk') }
  const authorization = ['Bearer c3RvcmVk\nc3RvcmVk']
  await expect(createHttpsClient(url).fetch(request(), { authorization })).rejects.toMatchObject(error)
  const secure = createHttpsClient(url.replace('http:', 'https:'), { cert: 'c3RvcmVk', key: 'c3RvcmVk' })
  await expect(secure.fetch(request())).rejects.toMatchObject(error)
  expect(requests()).toEqual([])
})

test('a request counts as sent once the server is trusted', async () => {
  const { ca, server, jane } = await sharedCertificates()
  const { url, received } = await serve((_, response) => response.destroy(), {
    ...server,
    ca,
    requestCert: true,
  })
  const update = (tls: TlsOptions) => kubeOver(createHttpsClient(url, tls).fetch).updateSecret(secret)
  expect(await update(jane)).toEqual(unreachable('SELF_SIGNED_CERT_IN_CHAIN', false))
  expect(await update({ ...jane, ca, servername: 'other' })).toEqual(
    unreachable('ERR_TLS_CERT_ALTNAME_INVALID', false),
  )
  // With TLS 1.3, the server rejects a client only after the request has left.
  expect(await update({ ca })).toEqual(unreachable(expect.any(String), true))
  expect(await update({ ...jane, ca })).toEqual(unreachable('ECONNRESET', true))
  expect(received).toHaveLength(1)
})

const hasIpv6 = Object.values(networkInterfaces()).some((all) =>
  all?.some(({ address }) => address === '::1'),
)

test.skipIf(!hasIpv6)('a server can have an IPv6 address, and another name for TLS', async () => {
  const { ca, server } = await sharedCertificates()
  const { url, port, received } = await serve((_, response) => response.end(), server, '::1')
  await createHttpsClient(url, { ca, servername: 'localhost' }).fetch(request())
  expect(received[0]?.headers.host).toBe(`[::1]:${port}`)
})
