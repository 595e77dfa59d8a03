/** `npm run build` empties `dist` and builds every bundle. `npm run build -- worker client` rebuilds only those. */
import { execFile } from 'node:child_process'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { promisify } from 'node:util'
import { BUNDLES, type BundleName, bundle, SOURCE_MAPS } from './bundles.ts'
import { writeThirdParty } from './release/third-party.ts'
import { webUiFilesModule } from './web-ui-files.ts'

const DIST = 'dist'
const TSC = 'node_modules/typescript/bin/tsc'

/** The other bundles carry the web UI. Only wrangler, which bundles the worker itself, reads it from `dist`. */
const TARGETS = [...BUNDLES, 'web-ui'] as const

const asked = process.argv.slice(2)
const names = TARGETS.filter((name) => asked.length === 0 || asked.includes(name))
const unknown = asked.filter((name) => !TARGETS.some((each) => each === name))

/** Returns the source files of the bundle. The only library in the web UI is Hono, which the server also contains. */
async function build(name: BundleName | 'web-ui'): Promise<readonly string[]> {
  if (name === 'web-ui') {
    await mkdir(`${DIST}/web-ui`, { recursive: true })
    await writeFile(`${DIST}/web-ui/files.js`, await webUiFilesModule())
    return []
  }
  if (name === 'client') await promisify(execFile)(process.execPath, [TSC, '-p', 'tsconfig.client.json'])
  const outdir = name === 'client' ? `${DIST}/client` : DIST
  const maps = name === 'worker' || name === 'client' ? {} : SOURCE_MAPS
  const { inputs } = await bundle(name, outdir, maps)
  return Object.keys(inputs)
}

if (unknown.length > 0) {
  process.stderr.write(`there is no bundle ${unknown.join(', ')}: ${TARGETS.join(', ')}\n`)
  process.exitCode = 2
} else {
  if (asked.length === 0) await rm(DIST, { recursive: true, force: true })
  const inputs = await Promise.all(names.map(build))
  await writeThirdParty(`${DIST}/third-party`, inputs.flat())
  process.stderr.write(`built ${names.join(', ')} in ${DIST}/\n`)
}
