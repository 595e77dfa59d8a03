import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { createHttpsClient } from '../../src/k8s/node-https.ts'
import { createAuthority, type KeyPair } from '../support/certificates.ts'
import { startApiProxy } from '../support/network/api-proxy.ts'
import { ADMIN_TOKEN, EXAMPLE_MINT, startExampleApiServer } from '../support/network/example-api-server.ts'
import { startEntry } from '../support/processes/entry.ts'
import { builtFile } from '../support/tools/own-build.ts'
import { type Storm, startStorm } from './storm.ts'

/** The Dockerfile's flags, and a heap limit: outside a container, V8 sizes its heap for the whole machine. */
const FLAGS = ['--min-semi-space-size=8', '--max-semi-space-size=8', '--max-old-space-size=128']
/** The container's limit. RSS also counts about 45 MiB of Node's binary, which the kernel can evict. */
const LIMIT_MIB = 256
/** A connection that meets a full backlog tries again after ever longer pauses, for about two minutes. */
const SOON = { timeout: 150_000 }

const head = (line: string, more = '') => `${line} HTTP/1.1\r\nHost: mintonce.test\r\n${more}\r\n`
const post = (path: string, body: string, more = '') =>
  head(`POST ${path}`, `${more}Content-Length: ${body.length}\r\n`) + body
const inChunks = (line: string) =>
  `${head(line, 'Authorization: Bearer refused\r\nTransfer-Encoding: chunked\r\n')}${'1\r\n \r\n'.repeat(65_536)}0\r\n\r\n`
const MINT = post(EXAMPLE_MINT, '', `Authorization: Bearer ${ADMIN_TOKEN}\r\n`)
const isLogin = (call: string) => call.endsWith('/tokenreviews')

let folder: string
let certificate: KeyPair

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'mintonce-overload.'))
  certificate = await (await createAuthority(folder, 'serving')).serverFor(['localhost'])
})
afterAll(() => rm(folder, { recursive: true }))

async function start({ isTls = false } = {}) {
  const api = await startExampleApiServer()
  onTestFinished(api.stop)
  const proxy = await startApiProxy(createHttpsClient(api.url).fetch)
  onTestFinished(proxy.stop)
  const { pid, port, output, stop } = await startEntry(
    { forProcess: async () => ({ url: proxy.url, tokenFile: api.tokenFile }) },
    {
      // As in the Dockerfile.
      MALLOC_MMAP_THRESHOLD_: '131072',
      MINTONCE_METRICS_PORT: '0',
      MINTONCE_EXPIRY: 'tick',
      MINTONCE_EVENTS_KEYS: 'a-key-for-the-events-route',
      MINTONCE_FLUX_KEYS: 'a-key-for-the-flux-hook',
      ...(isTls && {
        MINTONCE_TLS_CERT_FILE: certificate.certFile,
        MINTONCE_TLS_KEY_FILE: certificate.keyFile,
        MINTONCE_ADMISSION_PORT: '0',
      }),
    },
    { file: await builtFile('node.js'), flags: FLAGS },
  )
  onTestFinished(stop)
  const storm = (connections: number, bytes: string, more: Partial<Storm> = {}) => {
    const { codes, closed, waiting, end } = startStorm({ port, isTls, connections, bytes, ...more })
    onTestFinished(end)
    return { codes, closed, end, done: () => expect.poll(waiting, SOON).toBe(0) }
  }
  const ask = async (bytes: string) => {
    const { done, codes } = storm(1, bytes)
    await done()
    return Number(Object.keys(codes())[0])
  }
  return {
    proxy,
    storm,
    ask,
    portOf: (name: string) => Number(new RegExp(`"${name}_listening".*?"port":(\\d+)`).exec(output())?.[1]),
    expectHealthy: async () => {
      await expect.poll(() => ask(MINT), SOON).toBe(201)
      expect(await ask(head('GET /livez'))).toBe(200)
      const peak = /VmHWM:\s*(\d+)/.exec(await readFile(`/proc/${pid}/status`, 'utf8'))
      expect(Number(peak?.[1]) / 1024).toBeLessThan(LIMIT_MIB)
    },
  }
}

describe.runIf(process.platform === 'linux')(
  'the server stays within its memory and keeps working',
  { timeout: 400_000 },
  () => {
    test.each([`POST ${EXAMPLE_MINT}`, 'GET /readyz', 'POST /events', 'POST /hooks/flux'])(
      'bodies in one-byte chunks: %s',
      async (line) => {
        const { proxy, storm, expectHealthy } = await start()
        const hurry = proxy.slow((call) => isLogin(call) || call === 'GET /version', 1000)
        await storm(16, inChunks(line)).done()
        hurry()
        await expectHealthy()
      },
    )

    test.each([
      ['one string', JSON.stringify({ a: 'a'.repeat(7.9 * 2 ** 20) })],
      ['empty objects', `{"a":[${'{},'.repeat(2_700_000)}{}]}`],
    ])('40 large admission reviews: %s', async (_, body) => {
      const { storm, portOf, expectHealthy } = await start({ isTls: true })
      const reviews = storm(40, post('/admission/validate', body), { port: portOf('admission') })
      await expectHealthy()
      await reviews.done()
      await expectHealthy()
    })

    test.each([{ isTls: false }, { isTls: true }])(
      '2,000 concurrent mint requests get 429 above the limit, and the probes pass: %j',
      async (port) => {
        const { proxy, storm, ask, expectHealthy } = await start(port)
        const letGo = proxy.hold(isLogin)
        const mints = storm(2000, MINT)
        await expect.poll(() => mints.codes()[429], SOON).toBeGreaterThan(0)
        await expect.poll(() => ask(head('GET /readyz')), SOON).toBe(200)
        letGo()
        await mints.done()
        await expectHealthy()
      },
    )

    test('300 concurrent dry runs over HTTPS all get a response', async () => {
      const { storm, expectHealthy } = await start({ isTls: true })
      const { codes, done } = storm(300, MINT.replace('/mint', '/mint?dryRun=All'))
      await done()
      expect(Object.values(codes()).reduce((sum, count) => sum + count)).toBe(300)
      await expectHealthy()
    })

    test('a mint request with a body in 4,000 chunks succeeds', async () => {
      const { ask } = await start()
      const chunked = MINT.replace('Content-Length: 0', 'Transfer-Encoding: chunked')
      expect(await ask(`${chunked}2\r\n{}\r\n${'1\r\n \r\n'.repeat(4000)}0\r\n\r\n`)).toBe(201)
    })

    test('large headers that never end', async () => {
      const { storm, expectHealthy } = await start()
      const { closed } = storm(
        1000,
        head('GET /livez', `X-Group: ${'a'.repeat(24)}\r\n`.repeat(3900)).trimEnd(),
      )
      await expect.poll(closed, SOON).toBeGreaterThan(400)
      await expectHealthy()
    })

    test('thousands of pipelined requests', async () => {
      const { storm, portOf, expectHealthy } = await start()
      const { closed } = storm(300, head('GET /readyz').repeat(1500))
      await expect.poll(closed, SOON).toBe(300)
      await storm(100, head('GET /metrics').repeat(1000), { port: portOf('metrics') }).done()
      await expectHealthy()
    })
  },
)
