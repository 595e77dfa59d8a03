import { cp, readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ROOT } from '../root.ts'
import { BUILD_FILES, SOURCE_FOLDERS } from './build-files.ts'
import { cachedFolder, removeStale } from './cache.ts'

/** The command line reads the shipped roles from beside `dist`. */
const ROLES = 'deploy/base/rbac'

async function filesIn(...folders: readonly string[]): Promise<readonly string[]> {
  const found = await Promise.all(
    folders.map((folder) => readdir(join(ROOT, folder), { recursive: true, withFileTypes: true })),
  )
  // The type check leaves its cache in `src/ui`, which is no reason to build again.
  const files = found.flat().filter((entry) => entry.isFile() && !entry.name.endsWith('.tsbuildinfo'))
  return files.map(({ parentPath, name }) => join(parentPath, name)).toSorted()
}

/** Every file that the bundles are made from. */
export const buildInputs = async (): Promise<readonly string[]> => [
  ...['package-lock.json', ...BUILD_FILES].map((name) => join(ROOT, name)),
  ...(await filesIn(...SOURCE_FOLDERS, 'dev')),
]

async function build(folder: string): Promise<void> {
  const { bundle, SOURCE_MAPS } = await import('../../../dev/bundles.ts')
  for (const name of ['node', 'cli'] as const) await bundle(name, join(folder, 'dist'), SOURCE_MAPS)
  await cp(join(ROOT, ROLES), join(folder, ROLES), { recursive: true })
  await writeFile(join(folder, 'package.json'), '{"type":"module"}')
}

async function findOrBuild(): Promise<string> {
  const inputs = [import.meta.filename, ...(await buildInputs()), ...(await filesIn(ROLES))]
  const folder = await cachedFolder('own-build', inputs, build)
  await removeStale('own-build-*', folder)
  return join(folder, 'dist')
}

let found: Promise<string> | undefined

/**
 * A `dist` folder with the server and the commands, built once for each state of the sources. All tests share it, so
 * none may change it. A process starts from a bundle in less than half the CPU time that it needs from source.
 */
export function ownBuild(): Promise<string> {
  found ??= findOrBuild()
  return found
}

export const builtFile = async (name: 'node.js' | 'cli.js' | 'kubectl-mint.js'): Promise<string> =>
  join(await ownBuild(), name)
