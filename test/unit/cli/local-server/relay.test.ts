import { expect, test } from 'vitest'
import { createRelay } from '../../../../cli/local-server/relay.ts'
import type { Fetch } from '../../../../src/core/deps.ts'
import { BLOCK_SELECTOR, DELIVERY_API } from '../../../../src/core/web-ui.ts'
import type { ReadBody } from '../../../../src/handlers/context.ts'
import { KUBE_ORIGIN } from '../../../../src/k8s/send.ts'
import { createApi } from '../../../../src/ui/api.ts'
import { credential } from '../../src/ui/credential.ts'

const GROUP = 'passwords.example.org'
const ORIGIN = 'http://127.0.0.1:4000'
const API = `/apis/${GROUP}/v1alpha1`
const ACCOUNT = `${API}/namespaces/db/credentials/orders.web`
const LOGINS = `/apis/${DELIVERY_API}/namespaces/db/logins`
const CONFIG_MAPS = '/api/v1/namespaces/db/configmaps'
const BLOCKS = `${CONFIG_MAPS}?labelSelector=${BLOCK_SELECTOR}`

function openRelay(answer: Fetch = async () => Response.json({})) {
  const passed: Request[] = []
  const cluster: Fetch = (request) => {
    passed.push(request)
    return answer(request)
  }
  const relay = createRelay({ mintService: cluster, cluster }, GROUP)
  const fetch: Fetch = async (request) => {
    const readBody: ReadBody = async (maxBytes) => {
      const bytes = new Uint8Array(await request.arrayBuffer())
      return bytes.length > maxBytes ? undefined : bytes
    }
    return relay.fetch(request, { readBody })
  }
  return {
    passed,
    call: (path: string, init?: RequestInit) => fetch(new Request(`${ORIGIN}${path}`, init)),
    /** The page's own calls. */
    page: createApi({ baseUrl: ORIGIN, group: GROUP, token: undefined, fetch, now: () => 0 }),
  }
}

test('forwards every request that the web UI makes', async () => {
  const { page, passed } = openRelay()
  for (const reader of [page.credentials, page.logins, page.accountSets]) {
    await reader.list('')
    await reader.list('db')
    await reader.get({ namespace: 'db', name: 'orders.web' })
  }
  await page.listBlocks('db')
  await page.dryRun('revoke', credential().metadata)
  await page.mint(credential(), 900)
  await page.revoke(credential())
  expect(passed).toHaveLength(13)
  expect(passed.at(-3)?.url).toContain('/revoke?dryRun=All')
  const [mint, revoke] = passed.slice(-2)
  expect(revoke?.url).toContain(`${KUBE_ORIGIN}${ACCOUNT}/revoke`)
  expect(await mint?.json()).toMatchObject({
    spec: { expirationSeconds: 900, preconditions: { uid: 'a', resourceVersion: '1' } },
  })
})

test('forwards a request for the next page of a list', async () => {
  const list = { apiVersion: `${GROUP}/v1alpha1`, kind: 'CredentialList' }
  const { page } = openRelay(async ({ url }) => {
    const isLast = new URL(url).searchParams.get('continue') === 'a+b/='
    return Response.json({ ...list, metadata: isLast ? {} : { continue: 'a+b/=' }, items: [isLast ? 2 : 1] })
  })
  expect(await page.credentials.list('db')).toMatchObject({ value: [1, 2] })
})

test.each([
  ['GET', '/api/v1/namespaces/db/secrets'],
  ['GET', `${API}/namespaces/db/secrets`],
  ['GET', `${API.replace('.example', '-example')}/credentials`],
  ['GET', `/prefix${ACCOUNT}`],
  ['GET', `${API}/credentials?watch=true`],
  ['GET', `${ACCOUNT}/mint`],
  ['GET', `${ACCOUNT}%2F..%2F..%2Fsecrets`],
  ['GET', `${ACCOUNT}/../../../../../../../api/v1/secrets`],
  ['GET', `${LOGINS}/cart/status`],
  ['GET', CONFIG_MAPS],
  ['GET', `${CONFIG_MAPS}?labelSelector=app`],
  ['GET', `${CONFIG_MAPS}?labelSelector=&labelSelector=${BLOCK_SELECTOR}`],
  ['GET', `${BLOCKS}&watch=true`],
  ['GET', BLOCKS.replace('configmaps', 'configmaps/settings')],
  ['GET', BLOCKS.replace('configmaps', 'secrets')],
  ['GET', `${LOGINS}?labelSelector=${BLOCK_SELECTOR}`],
  ['POST', BLOCKS],
  ['DELETE', BLOCKS],
  ['POST', ACCOUNT],
  ['POST', `${ACCOUNT}/mint/more`],
  ['POST', `${API}/namespaces/db/helmreleases/orders/sync`],
  ['POST', LOGINS],
  ['PUT', `${ACCOUNT}/mint`],
  ['PATCH', `${LOGINS}/cart`],
  ['DELETE', `${LOGINS}/cart`],
])('%s %s is rejected', async (method, path) => {
  const { call, passed } = openRelay()
  expect((await call(path, { method })).status).toBe(403)
  expect(passed).toEqual([])
})

test('a large body is rejected', async () => {
  const { call, passed } = openRelay()
  expect((await call(`${ACCOUNT}/mint`, { method: 'POST', body: ' '.repeat(4097) })).status).toBe(403)
  expect(passed).toEqual([])
})

test("none of the browser's headers reaches the cluster", async () => {
  const { call, passed } = openRelay()
  const headers = {
    'Impersonate-User': 'root',
    Authorization: 'Bearer x',
    Cookie: 'a=b',
    Accept: 'text/html',
  }
  await call(ACCOUNT, { headers })
  expect(Object.fromEntries(passed[0]?.headers ?? [])).toEqual({
    accept: 'application/json',
    'content-type': 'application/json',
    'user-agent': expect.stringMatching(/^mintonce-ui\//),
  })
})

test('never relays HTML, a redirect or a cookie from the cluster', async () => {
  const headers = { 'Content-Type': 'text/html', Location: '/', 'Set-Cookie': 'a=b', Warning: '299 - "look"' }
  const { call } = openRelay(async () => new Response('<h1>', { status: 302, headers }))
  const response = await call(ACCOUNT)
  expect([response.status, await response.text()]).toEqual([302, '<h1>'])
  expect(Object.fromEntries(response.headers)).toEqual({
    'cache-control': 'no-store',
    'content-type': 'application/json',
    'x-content-type-options': 'nosniff',
    warning: '299 - "look"',
  })
})

test.each([
  ['ECONNREFUSED', 502, 'unchanged'],
  ['NO_CREDENTIALS', 401, 'unchanged'],
  ['ECONNRESET', 502, 'unknown'],
  [undefined, 502, 'unknown'],
])(
  'after the error %s, a mint request gets %i with the outcome %s, and is not repeated',
  async (error, code, outcome) => {
    const { page, passed } = openRelay(() =>
      Promise.reject(Object.assign(new Error('my-token'), { code: error })),
    )
    const answer = await page.mint(credential(), undefined)
    expect(answer).toMatchObject({ failure: { kind: 'status', code, outcome } })
    expect(JSON.stringify(answer)).not.toContain('my-token')
    expect(passed).toHaveLength(1)
  },
)

test('with --server, sends Credentials to the mint service, and Logins only to a cluster', async () => {
  const named = (name: string) => async () => Response.json(name)
  const ask = async (cluster: Fetch | undefined, path: string) => {
    const relay = createRelay({ mintService: named('mint service'), cluster }, GROUP)
    const response = await relay.fetch(new Request(`${ORIGIN}${path}`), {})
    return response.ok ? response.json() : response.status
  }
  expect(await ask(named('cluster'), ACCOUNT)).toBe('mint service')
  expect(await ask(named('cluster'), LOGINS)).toBe('cluster')
  expect(await ask(named('cluster'), BLOCKS)).toBe('cluster')
  expect(await ask(undefined, LOGINS)).toBe(403)
})
