/** Expands the paths of `-f` as `kubectl apply -f` does. */
import { readdir, stat } from 'node:fs/promises'
import { join, resolve } from 'node:path'

const MANIFEST = /\.(ya?ml|json)$/i

interface Expanded {
  /** The files to read. Each appears once, however often the paths lead to it. */
  readonly files: readonly string[]
  /**
   * The subdirectories that were found. They are not searched, because they may hold chart templates or other
   * environments.
   */
  readonly subdirectories: readonly string[]
}

/** Replaces each directory with the manifest files in it. Throws if a directory has no manifest. */
export async function expandPaths(paths: readonly string[]): Promise<Expanded> {
  const expanded = await Promise.all(paths.map(expandPath))
  const files = expanded.flatMap((each) => each.files)
  return {
    files: [...new Map(files.map((file) => [resolve(file), file])).values()],
    subdirectories: expanded
      .flatMap((each) => each.subdirectories)
      .filter((directory) => !paths.some((path) => resolve(path) === resolve(directory))),
  }
}

async function expandPath(path: string): Promise<Expanded> {
  // The reader reports a path that does not exist.
  const stats = await stat(path).catch(() => undefined)
  if (!stats?.isDirectory()) return { files: [path], subdirectories: [] }

  const entries = (await readdir(path, { withFileTypes: true })).filter(({ name }) => !name.startsWith('.'))
  const pathsOf = (some: typeof entries) => some.map(({ name }) => join(path, name)).sort()
  const files = pathsOf(entries.filter((entry) => !entry.isDirectory() && MANIFEST.test(entry.name)))
  if (files.length === 0)
    throw new Error(
      `${path}: has no .yaml, .yml or .json file. Subdirectories are not searched: pass each one with -f`,
    )
  return { files, subdirectories: pathsOf(entries.filter((entry) => entry.isDirectory())) }
}
