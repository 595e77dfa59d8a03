import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { createClient } from '../../../../src/client/client.ts'

// The client with Node's own fetch and a real server.

const ADDRESS = { namespace: 'tenant-acme', name: 'postgres-orders.web' }

async function serve(code: number) {
  const seen: { readonly headers: object; readonly body: string }[] = []
  const server = createServer(async (request, response) => {
    seen.push({ headers: request.headers, body: await text(request) })
    response.writeHead(code, { Location: '/elsewhere', 'WWW-Authenticate': 'Bearer' }).end('{}')
  }).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await new Promise((resolve) => server.once('listening', resolve))
  const baseUrl = `http://127.0.0.1:${Object(server.address()).port}`
  return { client: createClient({ baseUrl, token: 'a-token' }), seen }
}

describe('a mint request is sent once', () => {
  // 421 and 401 are what the Fetch standard repeats, or fails for a body that it cannot repeat ("HTTP-network-or-cache fetch").
  test.each([
    [201, 'mint-again'],
    [308, 'never'],
    [401, 'never'],
    [421, 'never'],
    [503, 'mint-again'],
  ])('when the response status is %d', async (code, advice) => {
    const { client, seen } = await serve(code)
    expect(await client.mint(ADDRESS)).toMatchObject({
      failure: { kind: 'foreign', code, retry: { advice } },
    })
    expect(seen).toHaveLength(1)
  })

  test('with its length in bytes, and not in chunks', async () => {
    const { client, seen } = await serve(201)
    await client.mint(ADDRESS, { preconditions: { uid: 'ü' } })
    const [{ headers, body } = { headers: {}, body: '' }] = seen
    expect(JSON.parse(body).spec).toEqual({ preconditions: { uid: 'ü' } })
    expect(headers).toMatchObject({ 'content-length': String(Buffer.byteLength(body)) })
    expect(headers).not.toHaveProperty('transfer-encoding')
  })
})

test('in a browser, the body is not a stream', async () => {
  const { client } = await serve(201)
  const bodies: unknown[] = []
  onTestFinished(() => void vi.unstubAllGlobals())
  vi.stubGlobal('navigator', { userAgent: 'Mozilla/5.0' })
  class Recorded extends Request {
    constructor(url: URL, init: RequestInit) {
      super(url, init)
      bodies.push(init.body)
    }
  }
  vi.stubGlobal('Request', Recorded)
  await client.mint(ADDRESS)
  expect(bodies).toEqual([expect.any(String)])
})

// https://fetch.spec.whatwg.org/#bad-port
test.each([1, 6000])('fetch blocks port %d, so nothing is sent', async (port) => {
  const answer = await createClient({ baseUrl: `http://127.0.0.1:${port}` }).mint(ADDRESS)
  const failure = { kind: 'silence', code: 'BAD_PORT', neverSent: true, outcome: 'unchanged' }
  expect(answer).toMatchObject({ ok: false, failure: { ...failure, retry: { advice: 'never' } } })
})
