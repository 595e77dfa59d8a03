import { networkInterfaces } from 'node:os'
import { describe, expect, test } from 'vitest'
import { createHttpsClient } from '../../src/k8s/node-https.ts'
import { answerJson, createAuthority, rawServer, serve, temporaryFolder } from './loopback.ts'
import { kubeOver } from './scripted-fetch.ts'

const ORIGIN = 'https://kubernetes.default.svc'
const secret = {
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name: 's', namespace: 'a', uid: 'u', resourceVersion: '1' },
} as const
const get = (path: string) => new Request(`${ORIGIN}${path}`)
const put = () => new Request(`${ORIGIN}/x`, { method: 'PUT', body: 'the body' })

describe('connections', () => {
  test('that are idle end at close, busy ones after their answer', async () => {
    const slow = Promise.withResolvers<() => void>()
    const { url, server } = await serve(({ url: path }, response) => {
      if (path === '/fast') answerJson(response, secret)
      else slow.resolve(() => answerJson(response, secret))
    })
    const open = () =>
      new Promise<number>((resolve) => void server.getConnections((_, count) => resolve(count)))

    const idle = createHttpsClient(url)
    await (await idle.fetch(get('/fast'))).text()
    expect(await open()).toBe(1)
    idle.close()
    await expect.poll(open).toBe(0)

    const busy = createHttpsClient(url)
    const answer = busy.fetch(get('/slow'))
    const finish = await slow.promise
    busy.close()
    finish()
    expect(await (await answer).json()).toEqual(secret)
    await expect.poll(open).toBe(0)
  })
})

describe('a request', () => {
  test.each(['/k8s/clusters/c-1', '/k8s/clusters/c-1/'])(
    'goes below the path of a server at %s',
    async (path) => {
      const { url, received } = await serve((_, response) => answerJson(response, {}))
      await createHttpsClient(`${url}${path}`).fetch(get('/api/v1?x=y'))
      expect(received[0]?.url).toBe('/k8s/clusters/c-1/api/v1?x=y')
    },
  )

  test('with a DELETE body is framed by its length, so that preconditions arrive', async () => {
    const { url, received } = await serve((_, response) => answerJson(response, { kind: 'Status' }))
    const preconditions = { uid: 'ü-1', resourceVersion: '7' }
    const kube = kubeOver(createHttpsClient(url).fetch)
    expect(await kube.deleteSecret('a', 's', preconditions)).toEqual({ ok: true, value: undefined })
    expect(JSON.parse(received[0]?.body ?? '')).toMatchObject({ kind: 'DeleteOptions', preconditions })
    expect(received[0]?.headers['content-length']).toBe(String(Buffer.byteLength(received[0]?.body ?? '')))
    expect(received[0]?.headers['transfer-encoding']).toBeUndefined()
  })

  test('has a line for each item of a list, in place of what it says itself', async () => {
    const lines = Promise.withResolvers<readonly string[]>()
    const { url } = await serve((_, response, { rawHeaders }) => {
      lines.resolve(rawHeaders)
      answerJson(response, {})
    })
    const request = new Request(`${ORIGIN}/x`, { headers: { 'Impersonate-Group': 'own', Accept: 'a/b' } })
    await createHttpsClient(url).fetch(request, { 'impersonate-group': ['a, b', 'c'] })
    const pairs = (await lines.promise).flatMap((name, index, all) =>
      index % 2 === 0 && /^(impersonate-group|accept)$/i.test(name) ? [`${name}: ${all[index + 1]}`] : [],
    )
    expect(pairs.toSorted()).toEqual(['accept: a/b', 'impersonate-group: a, b', 'impersonate-group: c'])
  })
})

describe('an answer', () => {
  test('keeps repeated headers apart', async () => {
    const { url } = await serve((_, response) => {
      response.writeHead(
        200,
        [
          ['Set-Cookie', 'a=1'],
          ['Set-Cookie', 'b=2'],
          ['Warning', '299 - "one"'],
          ['Warning', '299 - "two"'],
        ].flat(),
      )
      response.end('{}')
    })
    const { headers } = await createHttpsClient(url).fetch(get('/'))
    expect(headers.getSetCookie()).toEqual(['a=1', 'b=2'])
    expect(headers.get('warning')).toBe('299 - "one", 299 - "two"')
  })

  test.each([204, 304])('of %i has no body, and frees its connection', async (code) => {
    const { url, received } = await serve((_, response) => response.writeHead(code).end())
    const { fetch } = createHttpsClient(url)
    expect((await fetch(get('/a'))).body).toBeNull()
    const isReused = async () => {
      await fetch(get('/b'))
      return new Set(received.map(({ clientPort }) => clientPort)).size < received.length
    }
    await expect.poll(isReused).toBe(true)
  })
})

describe('a write is seen once', () => {
  test.each([408, 421, 425, 503])('when it is answered %i, which invites to send it again', async (code) => {
    const { url, received } = await serve((_, response) =>
      response.writeHead(code, { 'retry-after': '0' }).end(),
    )
    expect((await createHttpsClient(url).fetch(put())).status).toBe(code)
    expect(received).toHaveLength(1)
  })
})

describe('an error', () => {
  const neverSent = { neverSent: true }
  /** Accepts connections, and never says a word. */
  const mute = () => rawServer(() => undefined)

  test('from before TLS was there is too: no byte of the request has left', async () => {
    const { url, requests } = await mute()
    const { fetch } = createHttpsClient(url.replace('http:', 'https:'))
    const signal = AbortSignal.timeout(50)
    await expect(
      fetch(new Request(`${ORIGIN}/x`, { method: 'PUT', body: 'the body', signal })),
    ).rejects.toMatchObject({ code: 'ABORT_ERR', ...neverSent })
    expect(requests().join('')).not.toContain('the body')
  })

  test('about a header or a certificate that is none is too, and repeats nothing of it', async () => {
    const { url, requests } = await mute()
    const header = createHttpsClient(url).fetch(put(), { authorization: ['Bearer c3RvcmVk\nc3RvcmVk'] })
    await expect(header).rejects.toMatchObject({
      code: 'ERR_INVALID_CHAR',
      message: expect.not.stringContaining('c3RvcmVk'),
      ...neverSent,
    })
    const secure = url.replace('http:', 'https:')
    const pair = { cert: 'c3RvcmVk', key: 'c3RvcmVk' }
    await expect(createHttpsClient(secure, pair).fetch(put())).rejects.toMatchObject({
      message: expect.not.stringContaining('c3RvcmVk'),
      ...neverSent,
    })
    expect(requests()).toEqual([])
  })

  test('inside of TLS is not', async () => {
    const authority = await createAuthority(await temporaryFolder(), 'authority')
    const { url, received } = await serve(
      (_, response) => response.destroy(),
      await authority.issue('server'),
    )
    const { fetch } = createHttpsClient(url, { ca: authority.ca })
    const error = await fetch(put()).catch((reason: unknown) => reason)
    expect(error).toMatchObject({ code: 'ECONNRESET' })
    expect(error).not.toMatchObject(neverSent)
    expect(received).toHaveLength(1)
  })
})

describe('TLS', () => {
  test('trusts the given CA and shows the given certificate', async () => {
    const authority = await createAuthority(await temporaryFolder(), 'authority')
    const { cert, key } = await authority.issue('client')
    const tls = { ...(await authority.issue('server')), requestCert: true, ca: authority.ca }
    const { url } = await serve((_, response, { socket }) => {
      answerJson(response, {
        subject: 'getPeerCertificate' in socket && Object(socket).getPeerCertificate().subject.CN,
      })
    }, tls)
    const answer = await createHttpsClient(url, { ca: authority.ca, cert, key }).fetch(get('/'))
    expect(await answer.json()).toEqual({ subject: 'client' })
  })
})

describe('CLI-06: an IPv6 address', () => {
  const hasIpv6 = Object.values(networkInterfaces()).some((all) =>
    all?.some(({ address }) => address === '::1'),
  )

  test.skipIf(!hasIpv6)('in brackets is where requests go', async () => {
    const { url, port, received } = await serve((_, response) => answerJson(response, {}), undefined, '::1')
    expect((await createHttpsClient(url).fetch(get('/api'))).status).toBe(200)
    expect(received[0]?.headers.host).toBe(`[::1]:${port}`)
  })

  test.skipIf(!hasIpv6)('is no server name for TLS, and another may be named', async () => {
    const authority = await createAuthority(await temporaryFolder(), 'authority')
    const { url } = await serve(
      (_, response) => answerJson(response, {}),
      await authority.issue('server'),
      '::1',
    )
    const { fetch } = createHttpsClient(url, { ca: authority.ca, servername: 'localhost' })
    expect((await fetch(get('/'))).status).toBe(200)
  })
})
