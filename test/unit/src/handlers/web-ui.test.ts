import { expect, test } from 'vitest'
import { createApp } from '../../../../src/app.ts'
import { readConfig } from '../../../../src/config/config.ts'
import { noMetrics } from '../../../../src/core/deps.ts'
import type { WebUiSettings } from '../../../../src/core/web-ui.ts'
import { withWebUiIfOn } from '../../../../src/handlers/hosted-web-ui.ts'
import { withWebUi } from '../../../../src/handlers/web-ui.ts'
import { sendOver } from '../../../../src/k8s/send.ts'
import { createServices } from '../../../../src/services.ts'

const ORIGIN = 'https://passwords.example.org'
const MINT = '/apis/core.cozystack.io/v1alpha1/namespaces/db/credentials/orders.web/mint'
const FROM_API = 418

function openPage(caller: WebUiSettings['caller'] = { from: 'proxy' }) {
  const logged: unknown[] = []
  const api = { fetch: () => new Response(null, { status: FROM_API }) }
  const page = withWebUi(api, { group: 'example.org', caller }, (...line) => void logged.push(line))
  const call = async (path: string, init?: RequestInit) =>
    page.fetch(new Request(`${ORIGIN}${path}`, init), {})
  return { call, logged }
}

test.each([
  ['/ui/', 'text/html'],
  ['/ui/page.js', 'text/javascript'],
  ['/ui/page.css', 'text/css'],
  ['/ui/icon.svg', 'image/svg+xml'],
])('%s is %s, is not cached, and allows no other host and no framing', async (path, type) => {
  const response = await openPage().call(path)
  const { 'content-security-policy': policy = '', ...others } = Object.fromEntries(response.headers)
  expect(others).toEqual({
    'content-type': `${type}; charset=utf-8`,
    'cache-control': 'no-store',
    'x-content-type-options': 'nosniff',
    'cross-origin-opener-policy': 'same-origin',
    'cross-origin-resource-policy': 'same-origin',
    'referrer-policy': 'no-referrer',
  })
  const directives = policy.split('; ')
  expect(directives).toEqual(expect.arrayContaining(["default-src 'none'", "frame-ancestors 'none'"]))
  expect(directives.filter((each) => !/^[a-z-]+ '(none|self)'$/.test(each))).toEqual([
    "require-trusted-types-for 'script'",
  ])
  expect(await response.text()).not.toBe('')
})

test.each(['/', '/ui'])(
  "%s redirects to the web UI, and keeps the query and a proxy's prefix",
  async (path) => {
    const { status, headers } = await openPage().call(`${path}?namespace=db`)
    const target = new URL(headers.get('Location') ?? '', `${ORIGIN}/prefix${path}`)
    expect([status, target.href]).toEqual([302, `${ORIGIN}/prefix/ui/?namespace=db`])
  },
)

test.each([
  ['GET', '/ui/other.js'],
  ['GET', '/apis'],
  ['POST', '/ui/'],
  ['POST', '/'],
])('%s %s is left to the API', async (method, path) => {
  expect((await openPage().call(path, { method })).status).toBe(FROM_API)
})

test('escapes the context name in the settings attribute', async () => {
  const caller = { from: 'kubeconfig', context: `"><script>'&amp;` } as const
  const html = await (await openPage(caller).call('/ui/')).text()
  const [, settings = ''] = /data-settings="([^"<>&]*)"><\/div>/.exec(html) ?? []
  expect(JSON.parse(decodeURIComponent(settings))).toEqual({ group: 'example.org', caller })
})

test.each<Record<string, string>>([
  { 'Sec-Fetch-Site': 'cross-site' },
  { 'Sec-Fetch-Site': 'same-site' },
  { 'Sec-Fetch-Site': 'none' },
  { 'Sec-Fetch-Site': 'cross-site', Origin: ORIGIN },
  { Origin: 'https://other.example.org' },
  { Origin: `${ORIGIN}:8443` },
  { Origin: `${ORIGIN}.example.net` },
  { Origin: 'null' },
])('with %j, a write is rejected and logged, but a read is not', async (headers) => {
  const { call, logged } = openPage()
  const response = await call(MINT, { method: 'POST', headers })
  expect([response.status, await response.json()]).toMatchObject([
    403,
    { kind: 'Status', reason: 'Forbidden' },
  ])
  // A link from another site must open the page.
  expect((await call('/ui/', { headers })).status).toBe(200)
  expect(logged).toEqual([
    ['warn', 'refused', { path: MINT, code: 403, failure: { reason: 'cross_origin' } }],
  ])
})

test.each<[string, Record<string, string>]>([
  ['curl', {}],
  ["Node's fetch", { 'Sec-Fetch-Mode': 'cors' }],
  ['the page', { 'Sec-Fetch-Site': 'same-origin', Origin: ORIGIN }],
  [
    'the page behind a proxy that changes Host',
    { 'Sec-Fetch-Site': 'same-origin', Origin: 'https://outer.test' },
  ],
  ['the page in an old browser', { Origin: ORIGIN }],
])('a write from %s reaches the API', async (_, headers) => {
  expect((await openPage().call(MINT, { method: 'POST', headers })).status).toBe(FROM_API)
})

test.each([
  [{}, 404, 401],
  [{ MINTONCE_UI: 'off' }, 404, 401],
  [{ MINTONCE_UI: 'on' }, 200, 403],
])(
  'with %j, the script returns %i, and a cross-site mint request %i',
  async (settings, scriptCode, mintCode) => {
    const config = await readConfig(settings)
    const unused = () => Promise.reject(new Error('this test has no cluster'))
    const randomBytes = (length: number) => new Uint8Array(length)
    const deps = { now: () => 0, randomBytes, log: () => {}, metrics: noMetrics }
    const services = createServices(config, {
      deps,
      kube: sendOver(unused),
      getFor: () => unused,
      instance: 'test',
    })
    const app = await withWebUiIfOn(createApp(services), config, deps.log)
    const script = await app.fetch(new Request(`${ORIGIN}/ui/page.js`), {})
    const headers = { 'Sec-Fetch-Site': 'cross-site' }
    const mint = await app.fetch(new Request(`${ORIGIN}${MINT}`, { method: 'POST', headers }), {})
    expect([script.status, mint.status]).toEqual([scriptCode, mintCode])
  },
)
