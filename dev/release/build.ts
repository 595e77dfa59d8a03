/** `npm run release` writes the files of a release into `release/`. It uploads nothing. See docs/contributing/releasing.md. */
import { hash } from 'node:crypto'
import { readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { VERSION } from '../../src/version.ts'
import { ROOT, run, sectionOf } from './common.ts'
import { IMAGE, writeManifests } from './manifests.ts'
import { writePlugins } from './plugins.ts'

const OUT = join(ROOT, 'release')

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      image: { type: 'string', default: IMAGE },
      repository: { type: 'string', default: 'mintonce/mintonce' },
      tag: { type: 'string', default: `v${VERSION}` },
      'manifests-only': { type: 'boolean' },
    },
  })
  if (values.tag !== `v${VERSION}`)
    throw new Error(`the tag is ${values.tag}, but the version is ${VERSION}: tag with npm version`)
  if (!/^[\w./:@-]+:[\w.-]+$/.test(values.image))
    throw new Error('--image must be NAME:TAG or NAME@sha256:DIGEST')

  await rm(OUT, { recursive: true, force: true })
  await writeManifests(OUT, values.image)
  if (values['manifests-only']) return
  await writeFile(
    join(OUT, 'NOTES.md'),
    `${sectionOf(await readFile(join(ROOT, 'CHANGELOG.md'), 'utf8'), VERSION)}\n`,
  )
  await writePlugins(OUT, `https://github.com/${values.repository}`)
  await run('npm', ['pack', '--pack-destination', OUT])
  const sums = (await readdir(OUT)).map(
    async (name) => `${hash('sha256', await readFile(join(OUT, name)))}  ${name}\n`,
  )
  await writeFile(join(OUT, 'SHA256SUMS'), await Promise.all(sums))
}

await main().catch((error: Error) => {
  process.stderr.write(`error: ${error.message}\n`)
  process.exitCode = 1
})
