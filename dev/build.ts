/** `npm run build` empties `dist` and builds every bundle. `npm run build -- worker client` rebuilds only those. */
import { execFile } from 'node:child_process'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { promisify } from 'node:util'
import { BUNDLES, type BundleName, bundle, SOURCE_MAPS } from './bundles.ts'
import { pageFilesModule } from './web-ui-files.ts'

const DIST = 'dist'
const TSC = 'node_modules/typescript/bin/tsc'

/** The other bundles carry the page. Only wrangler, which bundles the worker itself, reads it from `dist`. */
const TARGETS = [...BUNDLES, 'page'] as const

const asked = process.argv.slice(2)
const names = TARGETS.filter((name) => asked.length === 0 || asked.includes(name))
const unknown = asked.filter((name) => !TARGETS.some((each) => each === name))

async function build(name: BundleName | 'page'): Promise<void> {
  if (name === 'page') {
    await mkdir(`${DIST}/page`, { recursive: true })
    return writeFile(`${DIST}/page/files.js`, await pageFilesModule())
  }
  const maps = name === 'worker' ? {} : SOURCE_MAPS
  if (name !== 'client') return void (await bundle(name, DIST, { ...maps, logLevel: 'info' }))
  await promisify(execFile)(process.execPath, [TSC, '-p', 'tsconfig.client.json'])
  await bundle(name, `${DIST}/client`, { logLevel: 'info' })
}

if (unknown.length > 0) {
  process.stderr.write(`there is no bundle ${unknown.join(', ')}: ${TARGETS.join(', ')}\n`)
  process.exitCode = 2
} else {
  if (asked.length === 0) await rm(DIST, { recursive: true, force: true })
  await Promise.all(names.map(build))
}
