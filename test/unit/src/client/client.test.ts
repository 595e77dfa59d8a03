import { inspect } from 'node:util'
import { describe, expect, test } from 'vitest'
import { type Client, type ClientOptions, createClient } from '../../../../src/client/client.ts'

const ADDRESS = { namespace: 'tenant-acme', name: 'postgres-orders.web' }
const API = 'https://mintonce.test/apis/core.cozystack.io/v1alpha1/namespaces/tenant-acme'

const ISSUED = {
  apiVersion: 'core.cozystack.io/v1alpha1',
  kind: 'CredentialRequest',
  metadata: ADDRESS,
  status: { username: 'web', password: 'a'.repeat(32), issuedAt: '2026-10-02T09:14:07Z' },
}

const json = (body: unknown, status = 201, headers = {}) => Response.json(body, { status, headers })

/** A client that records its requests. An outcome that is not a Response is thrown by its fetch. */
function clientOf(options: ClientOptions = {}, outcome: unknown = json(ISSUED)) {
  const requests: Request[] = []
  const fetch = async (request: Request) => {
    requests.push(request)
    return outcome instanceof Response ? outcome.clone() : Promise.reject(outcome)
  }
  return { requests, ...createClient({ baseUrl: 'https://mintonce.test', fetch, ...options }) }
}

async function mintOnce(outcome: unknown) {
  const { mint, requests } = clientOf({ token: 'secret' }, outcome)
  const answer = await mint(ADDRESS)
  expect(requests).toHaveLength(1)
  expect(JSON.stringify(answer)).not.toContain('secret')
  return answer
}

describe('requests', () => {
  const WEB = `credentials/${ADDRESS.name}`
  const STRICT = 'fieldValidation=Strict'
  const body = (spec: object) => JSON.stringify({ apiVersion: ISSUED.apiVersion, kind: ISSUED.kind, spec })
  const spec = { preconditions: { resourceVersion: '7', uid: 'u' }, waitSeconds: 3 }
  const login = { deliverTo: 'shop/orders' }
  const page = { labelSelector: 'a=b', limit: 2, continue: 'x' }

  test.each<[string, string, (client: Client) => unknown]>([
    [`${WEB}/mint?${STRICT}`, body(spec), ({ mint }) => mint(ADDRESS, spec)],
    [`${WEB}/revoke?dryRun=All&${STRICT}`, body({}), ({ revoke }) => revoke(ADDRESS, { dryRun: true })],
    [`${WEB}/mint?${STRICT}`, body({ force: true }), ({ mint }) => mint(ADDRESS, { force: true })],
    [`${WEB}/mint?${STRICT}`, body({}), ({ mint }) => mint(ADDRESS, { deliverTo: '' })],
    [`${WEB}/revoke?${STRICT}`, body(login), ({ revoke }) => revoke(ADDRESS, login)],
    [`${WEB}/mint?${STRICT}`, body({ reason: 'INC-1' }), ({ mint }) => mint(ADDRESS, { reason: 'INC-1' })],
    ['helmreleases/db/sync', '{}', ({ sync }) => sync({ ...ADDRESS, release: 'db' })],
    [WEB, '', ({ get }) => get(ADDRESS)],
    ['credentials?labelSelector=a%3Db&continue=x&limit=2', '', ({ list }) => list('tenant-acme', page)],
  ])('%s', async (path, text, call) => {
    const client = clientOf()
    await call(client)
    const [request] = client.requests
    expect(request).toMatchObject({ method: text ? 'POST' : 'GET', url: `${API}/${path}` })
    expect(request?.headers.get('Content-Type')).toBe(text ? 'application/json' : null)
    expect(request?.headers.has('Authorization')).toBe(false)
    expect(await request?.text()).toBe(text)
  })

  test('use the path of baseUrl and the configured group', async () => {
    const { list, requests } = clientOf({ baseUrl: 'https://a.test/k8s/c-1/?b#c', group: 'b.test' })
    await list('n')
    expect(requests[0]?.url).toBe('https://a.test/k8s/c-1/apis/b.test/v1alpha1/namespaces/n/credentials')
  })

  test('each get a new token from a token function', async () => {
    const tokens = ['a', 'b']
    const { list, requests } = clientOf({ token: async () => tokens.shift() ?? '' })
    await Promise.all([list('n'), list('n')])
    expect(requests.map(({ headers }) => headers.get('Authorization'))).toEqual(['Bearer a', 'Bearer b'])
  })
})

describe('nothing is sent', () => {
  test.each([
    ...[undefined, '/mintonce', 'file:///etc'].map((baseUrl) => ({ baseUrl })),
    ...['https://jane:secret@mintonce.test', 'https://secret@[::'].map((baseUrl) => ({ baseUrl })),
    ...['', 'a/b', '..'].map((group) => ({ group })),
  ])('with the options %j, and the error does not quote them', async (options) => {
    const error = await (async () => clientOf(options))().catch((thrown: unknown) => thrown)
    expect(error).toBeInstanceOf(TypeError)
    expect(inspect(error)).not.toContain('secret')
  })

  test.each(['..', 'a/b', 'A', '', 'a%2fb', 'a\n', undefined, 7] as string[])(
    'for the name %j',
    async (name) => {
      const { mint, get, sync, requests } = clientOf()
      await expect(mint({ ...ADDRESS, name })).rejects.toThrow(TypeError)
      await expect(get({ ...ADDRESS, namespace: name })).rejects.toThrow(TypeError)
      await expect(sync({ ...ADDRESS, release: name })).rejects.toThrow(TypeError)
      expect(requests).toEqual([])
    },
  )

  test.each([undefined, null, 7])('with the precondition %j, which would guard nothing', async (uid) => {
    const { mint, requests } = clientOf()
    await expect(mint(ADDRESS, { preconditions: { uid: uid as never } })).rejects.toThrow('preconditions.uid')
    expect(requests).toEqual([])
  })

  const failing = () => Promise.reject(new Error('secret'))
  test.each(['secret\nb', 'secret b', 'secretü', '', failing])(
    'with an unusable token (%#)',
    async (token) => {
      const { mint, requests } = clientOf({ token })
      const answer = await mint(ADDRESS)
      expect(answer).toMatchObject({ failure: { code: 'NO_CREDENTIALS', retry: { advice: 'never' } } })
      expect(JSON.stringify(answer)).not.toContain('secret')
      expect(requests).toEqual([])
    },
  )

  test('after an abort, even while the token function hangs', async () => {
    const { mint, requests } = clientOf({ token: () => new Promise(() => undefined) })
    const controller = new AbortController()
    const waiting = mint(ADDRESS, controller)
    controller.abort(new Error('secret'))
    const aborted = { failure: { message: 'AbortError', neverSent: true, outcome: 'unchanged' } }
    expect([await waiting, await mint(ADDRESS, controller), requests]).toMatchObject([aborted, aborted, []])
  })
})

describe('responses', () => {
  test('a success has the value and each warning', async () => {
    const response = json(ISSUED, 201, { Warning: '299 - "a \\"b\\", c", 299 - "second"' })
    expect(await mintOnce(response)).toEqual({ ok: true, value: ISSUED, warnings: ['a "b", c', 'second'] })
  })

  test('a Status is returned as a rejection, with its message and warnings', async () => {
    const status = { reason: 'Conflict', message: 'changed', code: 409 }
    const failure = { kind: 'status', ...status, outcome: 'unchanged', retry: { advice: 'read-again' } }
    const response = json({ kind: 'Status', ...status }, 409, { Warning: '299 - "deprecated"' })
    expect(await mintOnce(response)).toStrictEqual({ ok: false, failure, warnings: ['deprecated'] })
  })

  test.each([
    ['a web page', new Response('<html>secret')],
    ['another kind', json({ ...ISSUED, kind: 'Pod' })],
    ['another group', json({ ...ISSUED, apiVersion: 'v1' })],
    ['a mint without a password', json({ ...ISSUED, status: { ...ISSUED.status, password: '' } })],
    ['a successful Status', json({ kind: 'Status', code: 201, reason: '', message: 'done' })],
    ['a Status with another code', json({ kind: 'Status', code: 200, reason: '', message: '' }, 500)],
  ])('%s is not understood, so the outcome is unknown', async (_, response) => {
    const failure = { kind: 'foreign', code: response.status, reason: 'NotUnderstood', outcome: 'unknown' }
    expect(await mintOnce(response)).toMatchObject({ failure })
  })

  // k8s.io/kube-aggregator/pkg/apiserver/handler_proxy.go; k8s.io/apimachinery/pkg/util/proxy/transport.go.
  test.each([
    ['service unavailable\n', true],
    ['error trying to reach service: dial tcp 10.96.0.9:443: connect: connection refused\n', true],
    ['error trying to reach service: tls: failed to verify certificate: x509: unknown authority\n', true],
    ['error trying to reach service: EOF\n', false],
    ['error trying to reach service: read tcp 10.0.0.1:5->10.96.0.9:443: connection reset by peer\n', false],
    ['error trying to reach service: net/http: timeout awaiting response headers\n', false],
    ['<html>service unavailable', false],
  ])('%j from the aggregation layer proves that nothing arrived: %s', async (text, undelivered) => {
    const failure = undelivered ? { reason: 'NotReached', outcome: 'unchanged' } : { outcome: 'unknown' }
    expect(await mintOnce(new Response(text, { status: 503 }))).toMatchObject({ failure })
  })

  const coded = (code: string, message = 'Bearer secret') => Object.assign(new Error(message), { code })
  test.each([
    ['connect failed', 'unchanged', coded('ECONNREFUSED', 'connect failed')],
    ['hang up', 'unknown', new Error('secret', { cause: coded('ECONNRESET', 'hang up') })],
    ['EBAD', 'unknown', coded('EBAD')],
    ['EBAD', 'unknown', Object.assign(coded('not a code'), { cause: coded('EBAD') })],
    ['TypeError', 'unknown', new TypeError('secret')],
    ['Error', 'unknown', Object.assign(new Error(), { name: 'Bearer secret' })],
    ['unknown', 'unknown', 'secret'],
  ])('an error of fetch keeps only a safe message: %s', async (message, outcome, error) => {
    expect(await mintOnce(error)).toMatchObject({ failure: { kind: 'silence', message, outcome } })
  })
})
