/**
 * `node dev/release/third-party.ts FOLDER [ENTRY...]` copies the licence and package.json of each bundled library.
 * Without these files, neither an SBOM nor a vulnerability scanner can tell what a minified bundle contains.
 */
import { cp, readdir } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { bundle } from '../bundles.ts'

const [, , folder = 'dist/third-party', ...entryPoints] = process.argv

const bundles = await Promise.all(
  entryPoints.length > 0
    ? [bundle('plugins', folder, { entryPoints, write: false })]
    : (['node', 'cli'] as const).map((name) => bundle(name, folder, { write: false })),
)
const inputs = bundles.flatMap((each) => Object.keys(each.inputs))
const libraries = new Set(
  inputs.flatMap((path) => path.match(/node_modules\/(?:.*\/node_modules\/)?(?:@[^/]+\/)?[^/]+/) ?? []),
)

for (const library of libraries) {
  const files = (await readdir(library)).filter((name) => /^(package\.json$|licen[cs]e|notice)/i.test(name))
  for (const file of files)
    await cp(join(library, file), join(folder, relative('node_modules', library), file))
}
