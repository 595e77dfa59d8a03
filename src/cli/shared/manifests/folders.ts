/** Replaces the folders among the arguments of `mintonce check` with the manifests in them. */
import { glob, stat } from 'node:fs/promises'
import { basename, join } from 'node:path'

/** Includes subfolders, except hidden ones. A folder without manifests stays, so that reading it reports the mistake. */
export async function expandFolders(paths: readonly string[]): Promise<readonly string[]> {
  const expanded = await Array.fromAsync(paths, async (path) => {
    const isFolder = path !== '-' && (await stat(path).catch(() => undefined))?.isDirectory()
    if (!isFolder) return path
    const found = await Array.fromAsync(
      glob('**/*.{yaml,yml,json}', { cwd: path, exclude: (path) => basename(path) === 'node_modules' }),
    )
    return found.length > 0 ? found.toSorted().map((file) => join(path, file)) : path
  })
  return expanded.flat()
}
