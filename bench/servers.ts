/** The processes that the rows without pods measure, and the control plane behind them. */
import { mkdtempSync, rmSync } from 'node:fs'
import { cp, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { build } from 'esbuild'
import { optionsOf } from '../dev/bundles.ts'
import { createTenant } from '../test/contract/tenant.ts'
import { backendOf } from '../test/support/backends/node-process.ts'
import { startRealApiServer } from '../test/support/backends/real-api-server.ts'
import { succeed } from '../test/support/processes/command.ts'
import { onProcessEnd } from '../test/support/processes/daemon.ts'
import { startEntry } from '../test/support/processes/entry.ts'
import { createBareClient } from './bare-client.ts'
import { imageFlags } from './image-flags.ts'
import { type Bench, shared } from './measure.ts'

/** A copy of this build, so that a concurrent build does not affect the run. */
export const workFolder = shared(() => copyBuild(join(import.meta.dirname, '..')))

/** Copies `dist/` from this clone to a temporary folder, and adds the image's code cache. */
export async function copyBuild(clone: string): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'mintonce-bench.'))
  onProcessEnd(() => rmSync(folder, { recursive: true, force: true }))
  await cp(join(clone, 'dist'), join(folder, 'dist'), { recursive: true })
  // Without this, Node inspects each file to detect its module format.
  await writeFile(join(folder, 'package.json'), '{"type":"module"}')
  await succeed(process.execPath, [join(folder, 'dist/node.js'), '--write-code-cache'])
  return folder
}

/** Bundles a baseline as mintonce is bundled, and returns its path. */
export async function bundleBare(
  bench: Bench,
  name: 'script' | 'server' | 'hono' | 'plugin' | 'caller',
): Promise<string> {
  const outfile = join(await workFolder(bench), `${name}.mjs`)
  const entryPoints = [join(import.meta.dirname, `bare-${name}.ts`)]
  // The plug-in uses a CommonJS dependency, which needs `require`.
  const banner = name === 'plugin' ? optionsOf('plugins').banner : undefined
  await build({
    entryPoints,
    outfile,
    bundle: true,
    format: 'esm',
    platform: 'node',
    minify: true,
    ...(banner && { banner }),
  })
  return outfile
}

/** The image's flags, and the heap limit that Node chooses in a container of 256Mi. */
export const podFlags = async () => [...(await imageFlags()), '--max-old-space-size=256']

export const controlPlane = shared(async () => {
  const api = await startRealApiServer()
  const { url, caFile = '', tokenFile } = await api.forProcess()
  return {
    ...api,
    /** The minimal client, with mintonce's own token. */
    bare: createBareClient({ url, ca: api.plane.ca, token: await readFile(tokenFile, 'utf8') }),
    /** What the bare server needs. */
    bareEnv: { KUBE_URL: url, CA_FILE: caFile, TOKEN_FILE: tokenFile },
  }
})

let started = 0

/** Starts the bundle as the image does, until the row ends. Another process reads its log, as in a pod. */
export async function startMintonce(bench: Bench, settings: Readonly<Record<string, string>> = {}) {
  const [api, folder] = await Promise.all([controlPlane(bench), workFolder(bench)])
  const entry = await startEntry(
    api,
    { MINTONCE_LOG_LEVEL: 'info', MALLOC_MMAP_THRESHOLD_: '131072', ...settings },
    {
      file: join(folder, 'dist/node.js'),
      flags: await podFlags(),
      logFile: join(folder, `${++started}.log`),
    },
  )
  bench.atEnd(entry.stop)
  return {
    ...entry,
    url: `http://127.0.0.1:${entry.port}`,
    addTenant: () => createTenant(backendOf(api, entry)),
  }
}

/** The values of a release with these accounts. */
export const withUsers = (names: readonly string[]) => ({
  users: Object.fromEntries(names.map((name) => [name, {}])),
})
