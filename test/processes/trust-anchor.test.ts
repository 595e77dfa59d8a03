import { join } from 'node:path'
import { build } from 'esbuild'
import { Miniflare } from 'miniflare'
import { afterAll, expect, test } from 'vitest'
import { RUNTIME } from '../../dev/bundle-worker.ts'
import { ISOLATED, workerConfig } from '../../dev/worker-config.ts'
import { type Published, publishable } from '../../src/platform/trust-anchor/certificates.ts'
import { makeCertificates } from '../support/trust-anchor/made.ts'
import { certificateOf, expectJudged, valuesOf } from '../support/trust-anchor/values.ts'

/** A worker that runs `publishable` on each posted value. A GET lists the Node globals that it has. */
const SOURCE = `
import { publishable } from './certificates.ts'
export default {
  async fetch(request) {
    if (request.method === 'GET')
      return Response.json(['process', 'Buffer', 'global', 'setImmediate'].filter((name) => name in globalThis))
    const values = (await request.json()).map((value) => Uint8Array.from(atob(value), (each) => each.charCodeAt(0)))
    return Response.json(await Promise.all(values.map((value) => publishable(value).catch(() => 'thrown'))))
  },
}`

interface Worker {
  readonly judge: (values: readonly Uint8Array[]) => Promise<readonly (Published | 'thrown')[]>
  readonly globals: () => Promise<unknown>
}

async function start(flags: readonly string[]): Promise<Worker> {
  const { outputFiles } = await build({
    stdin: { contents: SOURCE, resolveDir: join(import.meta.dirname, '../../src/platform/trust-anchor') },
    bundle: true,
    write: false,
    format: 'esm',
    conditions: ['workerd', 'worker', 'browser'],
    external: ['node:crypto'],
  })
  const config = workerConfig({
    name: 'trust-anchor',
    script: outputFiles[0]?.text ?? '',
    compatibilityFlags: flags,
  })
  const worker = new Miniflare({ ...ISOLATED, workers: [{ config }] })
  afterAll(() => worker.dispose())
  const { origin } = await worker.ready
  return {
    judge: async (values) => {
      const body = JSON.stringify(values.map((value) => Buffer.from(value).toString('base64')))
      return (await (
        await fetch(origin, { method: 'POST', body, headers: { connection: 'close' } })
      ).json()) as readonly (Published | 'thrown')[]
    },
    globals: async () => (await fetch(origin)).json(),
  }
}

const made = await makeCertificates()
afterAll(made.remove)
const inWorkerd = await start(RUNTIME.compatibilityFlags)

const values = valuesOf(made)
test(`workerd and Node agree on all ${values.length} vectors`, async () => {
  const answers = await inWorkerd.judge(values.map(({ value }) => value))
  for (const [at, value] of values.entries()) {
    const answer = answers[at]
    if (answer === undefined || answer === 'thrown') throw new Error(`${value.name}: ${answer}`)
    expectJudged(made, value, answer)
    expect(answer, value.name).toEqual(await publishable(value.value))
  }
})

test("the flags give a worker node:crypto without Node's globals", async () => {
  expect(await inWorkerd.globals()).toEqual([])
  const { globals } = await start(['nodejs_compat'])
  expect(await globals()).toEqual(['process', 'Buffer', 'global', 'setImmediate'])
})

test('a worker without the flag for node:crypto publishes nothing, and runs', async () => {
  const { judge } = await start(RUNTIME.compatibilityFlags.filter((flag) => !flag.includes('nodejs')))
  const [rsa, key] = [certificateOf(made, 'rsa'), made.keys.get('SEC 1') ?? '']
  expect(await judge([rsa, rsa + key, ''].map((value) => Buffer.from(value)))).toEqual([
    'thrown',
    { ok: false, failure: { is: 'private-key' } },
    { ok: false, failure: { is: 'blank' } },
  ])
})
