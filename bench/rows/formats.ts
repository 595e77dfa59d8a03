/** The time to derive one stored value in workerd and in Node, for each format that repeats its hash. */
import { build } from 'esbuild'
import { Miniflare } from 'miniflare'
import { ISOLATED, workerConfig } from '../../dev/worker-config.ts'
import { derive } from '../derive.ts'
import type { Figure } from '../figures.ts'
import { inPairs, type Row, timed } from '../measure.ts'

const SLOW = ['scram-sha-256', 'apr1', 'caching_sha2_password', 'sha512-crypt', 'bcrypt']

export const formats: Row = async (bench) => {
  // A sample derives several values, so that the call to workerd hardly counts.
  const batch = bench.isQuick ? 1 : 8
  const contents = `import { derive } from '../derive.ts'
    export default { fetch: async (request) => new Response(await derive(await request.text(), ${batch})) }`
  const stdin = { contents, resolveDir: import.meta.dirname }
  const { outputFiles } = await build({ stdin, bundle: true, format: 'esm', write: false })
  const config = workerConfig({ name: 'formats', script: outputFiles[0]?.text ?? '' })
  const worker = new Miniflare({ ...ISOLATED, workers: [{ config }] })
  bench.atEnd(() => worker.dispose())
  async function inWorker(body: string): Promise<void> {
    const answer = await worker.dispatchFetch('http://localhost', { method: 'POST', body })
    const text = await answer.text()
    if (!answer.ok) throw new Error(text)
  }
  const figures: Figure[] = []
  for (const name of SLOW) {
    const each = (work: () => Promise<unknown>) => async () => (await timed(work)) / batch
    const sides = { ours: each(() => inWorker(name)), baseline: each(() => derive(name, batch)) }
    figures.push({
      what: `\`${name}\` in workerd`,
      against: 'Node',
      ...(await inPairs(bench, { rounds: 8 }, sides)),
    })
  }
  return figures
}
