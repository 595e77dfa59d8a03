import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { openMetrics } from '../../src/node/metrics.ts'
import { VERSION } from '../../src/version.ts'
import { ADMIN_TOKEN, EXAMPLE_MINT, startExampleApiServer } from '../support/network/example-api-server.ts'
import { codesIn, readText } from '../support/pages/page.ts'
import { startEntry } from '../support/processes/entry.ts'
import { connectTo, hear } from './raw-http.ts'

const CREDENTIALS = EXAMPLE_MINT.replace(/\/postgres-orders\.web\/mint$/, '')
const ONE = `${CREDENTIALS}/postgres-orders.web`
const SHOP = `${CREDENTIALS}/mariadb-shop.app/mint`

/** Method, path, token, and the labels that the request is counted under. */
const requests = [
  ['POST', EXAMPLE_MINT, ADMIN_TOKEN, 'mint 201 Postgres'],
  ['POST', EXAMPLE_MINT, ADMIN_TOKEN, 'mint 201 Postgres'],
  ['POST', SHOP, ADMIN_TOKEN, 'mint 201 MariaDB'],
  ['POST', EXAMPLE_MINT, 'tenant-viewer', 'mint 403 '],
  ['POST', EXAMPLE_MINT, 'unknown-token', 'mint 401 '],
  ['POST', `${CREDENTIALS}/postgres-orders.nobody/mint`, ADMIN_TOKEN, 'mint 404 '],
  ['POST', `${ONE}/revoke`, ADMIN_TOKEN, 'revoke 201 Postgres'],
  ['GET', ONE, ADMIN_TOKEN, 'get 200 Postgres'],
  ['GET', ONE, undefined, 'get 401 '],
  ['GET', `${CREDENTIALS}/postgres-orders.nobody`, ADMIN_TOKEN, 'get 404 '],
  ['GET', CREDENTIALS, ADMIN_TOKEN, 'list 200 '],
  ['HEAD', CREDENTIALS, ADMIN_TOKEN, 'list 200 '],
  ['GET', '/metrics', undefined, 'other 404 '],
  ['GET', '/jane@example.org/', undefined, 'other 400 '],
  ['DELETE', ONE, ADMIN_TOKEN, 'other 405 '],
  ['PROPFIND', ONE, ADMIN_TOKEN, 'other 405 '],
  ['GET', '/apis', undefined, 'discovery 200 '],
  ['GET', '/openapi/v3', undefined, 'openapi 200 '],
] as const

const scrape = async (port: number) => (await fetch(`http://127.0.0.1:${port}/metrics`)).text()

/** A metric's values, by its label values joined with spaces. */
function valuesOf(text: string, name: string): Record<string, number> {
  const samples = text.matchAll(new RegExp(`^mintonce_${name}\\{(.*)\\} (.*)$`, 'gm'))
  return Object.fromEntries(
    [...samples].map(([, labels = '', value]) => [
      labels.replace(/\w+=|"/g, '').replaceAll(',', ' '),
      Number(value),
    ]),
  )
}

const sum = (values: Record<string, number>) => Object.values(values).reduce((a, b) => a + b)

describe('a scrape of the server', async () => {
  const api = await startExampleApiServer()
  const entry = await startEntry(api, { MINTONCE_METRICS_PORT: '0' })
  afterAll(() => entry.stop().finally(api.stop))
  const passwords: string[] = []
  let text: string

  beforeAll(async () => {
    const probes = ['/livez', '/healthz', '/readyz'].map((path) => ['GET', path])
    for (const [method, path, token] of [...requests, ...probes]) {
      const headers = token ? { Authorization: `Bearer ${token}` } : {}
      const answer = await fetch(`http://127.0.0.1:${entry.port}${path}`, { method, headers })
      passwords.push(...((await answer.text()).match(/(?<="password":")\w+/g) ?? []))
    }
    // Events are sent after the responses.
    await vi.waitFor(async () => {
      text = await scrape(Number(/"metrics_listening".*?"port":(\d+)/.exec(entry.output())?.[1]))
      expect(text).toContain('_count{call="create Event",outcome="ok"} 4\n')
    }, 90_000)
  })

  test('counts every request once, and no probe', () => {
    const counted = Object.entries(valuesOf(text, 'requests_total')).flatMap(([labels, count]) =>
      Array(count).fill(labels),
    )
    expect(counted.toSorted()).toEqual(requests.map(([, , , labels]) => labels).toSorted())
    expect(sum(valuesOf(text, 'request_duration_seconds_count'))).toBe(requests.length)
  })

  test('counts every call to the Kubernetes API', () => {
    const calls = valuesOf(text, 'kube_call_duration_seconds_count')
    expect(sum(calls)).toBe(api.answered().length)
    expect(calls).toMatchObject({ 'create Secret ok': 2, 'update Secret ok': 2 })
    expect(calls).toHaveProperty(['get Secret kube_absent'])
  })

  test('has the version and the process metrics', () => {
    expect(valuesOf(text, 'build_info')).toEqual({ [VERSION]: 1 })
    expect(text).toContain('\nprocess_start_time_seconds ')
  })

  test('has exactly the metrics and labels of docs/reference/metrics.md', async () => {
    const sections = (await readText('docs/reference/metrics.md')).split(/^## /m)
    const page = sections.find((section) => section.includes('| `verb` |')) ?? ''
    for (const [verb] of text.matchAll(/(?<=verb=")\w+/g))
      expect(codesIn(page.match(/^\| `verb` .*/m)?.[0])).toContain(verb)
    const rows = [...page.matchAll(/^\| `(mintonce_\w+)` \| (\w+) \| (.+?) \|/gm)]
    expect(text.match(/(?<=# TYPE )(?!process_|nodejs_).*/g)).toEqual(
      rows.map(([, name, type]) => `${name} ${type}`),
    )
    // Without TLS, the certificates have no samples. test/engines/monitoring.test.ts has them.
    for (const [, name, , labels] of rows.filter(([row]) => !row.includes('_certificate_'))) {
      const [sample = ''] = text.match(new RegExp(`^${name}(_count)?[{ ].*`, 'm')) ?? []
      expect(new Set(sample.match(/\w+(?==)/g)), name).toEqual(new Set(codesIn(labels)))
    }
  })

  test('has no password, token or name', () => {
    expect(passwords).toHaveLength(3)
    for (const password of [...passwords, ...passwords.map(btoa)]) expect(text).not.toContain(password)
    expect(text).not.toMatch(/tenant-|unknown-token|of-the-function|SCRAM-SHA-256|\*[0-9A-F]{40}/)
    expect(text).not.toMatch(/acme|orders|shop|nobody|jane|victor|PROPFIND|"(web|app|mintonce)"/)
  })
})

async function open(port = 0) {
  const serving = await openMetrics({
    port,
    address: '127.0.0.1',
    version: '1',
    expiry: 'off',
    log: () => undefined,
  })
  onTestFinished(serving.stop)
  return serving
}

test('invalid kinds, and new kinds after the first hundred, are counted as "other"', async () => {
  const { metrics, port } = await open()
  const invalid = ['Post gres', 'a"b\n', 'x'.repeat(64), 'postgres-', 'jane@example.org', '1st']
  const valid = Array.from({ length: 130 }, (_, index) => `Kind${index}`)
  for (const kind of [...invalid, ...valid, 'Kind99', ''])
    metrics.request({ verb: 'get', code: 200, kind }, 0.1)
  const counts = valuesOf(await scrape(port), 'requests_total')
  expect(counts).toMatchObject({ 'get 200 Kind99': 2, 'get 200 ': 1, 'get 200 other': 36 })
})

test('the counter of failed mint requests starts at 0, and excludes rejections and other verbs', async () => {
  const { metrics, port } = await open()
  expect(await scrape(port)).toContain('\nmintonce_failed_mints_total 0\n')
  for (const verb of ['mint', 'get'] as const)
    for (const code of [201, 403, 429, 500, 504]) metrics.request({ verb, code, kind: '' }, 0.1)
  expect(await scrape(port)).toContain('\nmintonce_failed_mints_total 2\n')
})

test.each([
  ['GET', '/metrics?debug=1', 200, { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' }],
  ['HEAD', '/metrics', 200, {}],
  ['POST', '/metrics', 405, { allow: 'GET, HEAD' }],
  ['GET', '/metrics/', 404, {}],
  ['POST', EXAMPLE_MINT, 404, {}],
])('%s %s on the metrics port is %i', async (method, path, status, headers) => {
  const answer = await fetch(`http://127.0.0.1:${(await open()).port}${path}`, { method })
  expect([answer.status, Object.fromEntries(answer.headers)]).toMatchObject([status, headers])
})

test('the listener fails on a port in use, and frees its port even with a client connected', async () => {
  const { port, stop } = await open()
  await expect(open(port)).rejects.toMatchObject({ code: 'EADDRINUSE' })
  const heard = hear(await connectTo(port))
  await stop()
  expect(await heard).toEqual({ is: 'closed' })
  await open(port)
})
