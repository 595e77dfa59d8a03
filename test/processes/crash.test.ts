/** Crashes the bundles of the image. A preloaded module breaks a built-in function that their code calls. */
import { spawn } from 'node:child_process'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { bundle, SOURCE_MAPS } from '../../dev/bundles.ts'
import { ADMIN_TOKEN, EXAMPLE_MINT, startExampleApiServer } from '../support/network/example-api-server.ts'
import { ended } from '../support/processes/cli.ts'
import { startEntry } from '../support/processes/entry.ts'
import { ROOT } from '../support/root.ts'

let folder: string
let api: Awaited<ReturnType<typeof startExampleApiServer>>

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'mintonce-crash.'))
  await writeFile(join(folder, 'package.json'), '{"type":"module"}')
  for (const name of ['node', 'cli'] as const) await bundle(name, folder, SOURCE_MAPS)
  api = await startExampleApiServer()
})
afterAll(() => rm(folder, { recursive: true }).finally(api.stop))

const NOWHERE = ['--kubeconfig', join(import.meta.dirname, 'nowhere.kubeconfig.json')]

async function preload(script: string): Promise<string> {
  await writeFile(join(folder, 'preload.js'), script)
  return `--import=${join(folder, 'preload.js')}`
}

/** The message has a line that looks like a frame. */
const ERROR = `Object.assign(new TypeError('hunter2\\n    at hunter2 (file:///a.js:1:1)'), { body: 'hunter2' })`

/** The line of source that the first of our own frames names. */
async function blamedLine(output: string): Promise<string | undefined> {
  const { error, at } = JSON.parse(/^.*"event":"crashed".*$/m.exec(output)?.[0] ?? output)
  expect(error).toBe('TypeError')
  const [, file = '', line] = /((?:src|controllers|cli)\/[\w/-]+\.ts):(\d+):\d+/.exec(at.join('\n')) ?? []
  return (await readFile(join(ROOT, file), 'utf8')).split('\n')[Number(line) - 1]
}

async function run(script: string, entry: string, ...args: readonly string[]) {
  const env = {
    PORT: '0',
    MINTONCE_LISTEN_ADDRESS: '127.0.0.1',
    MINTONCE_KUBE_URL: api.url,
    MINTONCE_KUBE_TOKEN_FILE: api.tokenFile,
  }
  const child = spawn(process.execPath, [await preload(script), join(folder, entry), ...args], { env })
  onTestFinished(() => void child.kill('SIGKILL'))
  return ended(child)
}

/** Every entry asks for SIGTERM. The error is made during that call, so its stack leads there. */
const atSigterm = (raise: string) => `const { on } = process
  process.on = (name, ...rest) => {
    if (name === 'SIGTERM') { const error = ${ERROR}; ${raise} }
    return on.call(process, name, ...rest)
  }`

describe.each([
  ['the server', 'node.js', []],
  ['sweep', 'cli.js', ['sweep', ...NOWHERE]],
  ['deliver', 'cli.js', ['deliver', ...NOWHERE]],
])('%s', (_name, entry, args) => {
  test.each([
    ['an uncaught exception', 'process.nextTick(() => { throw error })'],
    ['an unhandled rejection', 'Promise.reject(error)'],
  ])('logs the source of %s, and not its message', async (_, raise) => {
    const { code, stdout, stderr } = await run(atSigterm(raise), entry, ...args)
    expect(code).toBe(1)
    expect(await blamedLine(stderr)).toContain("process.on('SIGTERM'")
    expect(stdout + stderr).not.toContain('hunter2')
  })
})

test('a thrown value that is not an Error stays out of the log', async () => {
  const { code, stderr } = await run(atSigterm('process.nextTick(() => { throw error.body })'), 'node.js')
  expect([code, JSON.parse(stderr)]).toMatchObject([1, { event: 'crashed', error: 'thrown value', at: [] }])
})

test('a 500 logs its source, and the server keeps running', async () => {
  const script = `import crypto from 'node:crypto'
    import { syncBuiltinESMExports } from 'node:module'
    crypto.randomBytes = () => { throw new TypeError('hunter2') }
    syncBuiltinESMExports()`
  const entry = await startEntry(api, {}, { file: join(folder, 'node.js'), flags: [await preload(script)] })
  onTestFinished(entry.stop)
  const headers = { Authorization: `Bearer ${ADMIN_TOKEN}` }
  const { status } = await fetch(`http://127.0.0.1:${entry.port}${EXAMPLE_MINT}`, { method: 'POST', headers })
  expect(status).toBe(500)
  await expect.poll(entry.output).toContain('"crashed"')
  expect(await blamedLine(entry.output())).toContain('randomBytes')
  expect(entry.output()).not.toContain('hunter2')
})
