/** The bundles on the oldest Node that `engines` accepts. */
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { WebSocket } from 'ws'
import { bundle } from '../../dev/bundles.ts'
import manifest from '../../package.json' with { type: 'json' }
import { ADMIN_TOKEN, EXAMPLE_MINT, startExampleApiServer } from '../support/network/example-api-server.ts'
import { succeed } from '../support/processes/command.ts'
import { type Running, startProgram } from '../support/processes/program.ts'
import { cachedFolder } from '../support/tools/cache.ts'
import { send } from './raw-http.ts'

const OLDEST = `${manifest.engines.node.replace('>=', '')}.0.0`
const PACKAGE = `node-${process.platform === 'darwin' && process.arch === 'arm64' ? 'bin-' : ''}${process.platform}-${process.arch}`
const ALWAYS = ['Host: localhost', `Authorization: Bearer ${ADMIN_TOKEN}`, 'Content-Type: application/json']
const H2C = [
  'Connection: Upgrade, HTTP2-Settings',
  'Upgrade: h2c',
  'HTTP2-Settings: AAMAAABkAAQCAAAAAAIAAAAA',
]

let folder: string
let oldest: string

beforeAll(async () => {
  const unpacked = await cachedFolder(`node-${OLDEST}`, [], async (cwd) => {
    const archive = (await succeed('npm', ['pack', '--silent', `${PACKAGE}@${OLDEST}`], { cwd })).trim()
    await succeed('tar', ['-xf', archive, 'package/bin/node'], { cwd })
    await rm(join(cwd, archive))
  })
  oldest = join(unpacked, 'package/bin/node')
  folder = await mkdtemp(join(tmpdir(), 'mintonce-oldest-node.'))
  await bundle('node', folder, { outExtension: { '.js': '.mjs' } })
}, 600_000)
afterAll(() => rm(folder, { recursive: true }))

describe.each([OLDEST, process.versions.node])('the server on Node %s', (version) => {
  let api: Awaited<ReturnType<typeof startExampleApiServer>>
  let server: Running

  beforeAll(async () => {
    api = await startExampleApiServer()
    server = await startProgram([version === OLDEST ? oldest : process.execPath, join(folder, 'node.mjs')], {
      ready: /"event":"listening".*"port":(\d+)/,
      env: {
        PORT: '0',
        MINTONCE_LISTEN_ADDRESS: '127.0.0.1',
        MINTONCE_KUBE_URL: api.url,
        MINTONCE_KUBE_TOKEN_FILE: api.tokenFile,
      },
    })
  })
  afterAll(() => server.stop().finally(api.stop))

  function call(target: string, headers: readonly string[], body = '') {
    const lines = [`${target} HTTP/1.1`, ...ALWAYS, ...headers, `Content-Length: ${body.length}`, '', body]
    return send(Number(server.found[1]), lines.join('\r\n'))
  }

  test.each([
    ['h2c, as curl --http2 does', H2C],
    ['h2c, and for 100 Continue', [...H2C, 'Expect: 100-continue']],
    ['a WebSocket', ['Connection: Upgrade', 'Upgrade: websocket']],
    ['SPDY', ['Connection: Upgrade', 'Upgrade: SPDY/3.1']],
  ])('returns the password for a mint request that asks for %s', async (_, headers) => {
    const body = expect.stringMatching(/"password":"\w{32}"/)
    expect(await call(`POST ${EXAMPLE_MINT}`, headers, '{}')).toMatchObject({ status: 201, body })
  })

  test('reads the body of a mint request that asks for an upgrade', async () => {
    expect(await call(`POST ${EXAMPLE_MINT}`, H2C, '{"spec"')).toMatchObject({ status: 400 })
  })

  // Later versions of Node merge the chunks that arrive together. See fragmented-body.test.ts.
  test.runIf(version === OLDEST)('rejects a body of too many chunks', async () => {
    const head = [`POST ${EXAMPLE_MINT} HTTP/1.1`, ...ALWAYS, 'Transfer-Encoding: chunked'].join('\r\n')
    const request = `${head}\r\n\r\n${'1\r\n \r\n'.repeat(5000)}2\r\n{}\r\n0\r\n\r\n`
    expect(await send(Number(server.found[1]), request)).toMatchObject({ status: 400 })
  })

  test('answers a read that asks for an upgrade', async () => {
    expect(await call(`GET ${EXAMPLE_MINT.replace('/mint', '')}`, H2C)).toMatchObject({ status: 200 })
  })

  test('closes a CONNECT', async () => {
    expect(await call(`CONNECT ${EXAMPLE_MINT}`, [])).toEqual({ is: 'closed' })
  })

  test('still upgrades a watch', async () => {
    const url = `ws://127.0.0.1:${server.found[1]}${EXAMPLE_MINT.replace(/credentials\/.*/, 'credentials?watch=1')}`
    const socket = new WebSocket(url, { headers: { Authorization: `Bearer ${ADMIN_TOKEN}` } })
    const [message] = await once(socket, 'message').finally(() => socket.terminate())
    expect(JSON.parse(message)).toMatchObject({ type: 'ADDED' })
  })
})
