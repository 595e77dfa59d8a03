/** Finds the manifests in the folders among a command's arguments. */
import { glob, stat } from 'node:fs/promises'
import { basename, join } from 'node:path'

/** Returns the files of each folder. It includes subfolders, except hidden ones. */
export async function searchFolders(
  paths: readonly string[],
): Promise<ReadonlyMap<string, readonly string[]>> {
  const folders = new Map<string, readonly string[]>()
  for (const path of paths) {
    if (path === '-' || !(await stat(path).catch(() => undefined))?.isDirectory()) continue
    const exclude = (each: string) => basename(each) === 'node_modules'
    const found = await Array.fromAsync(glob('**/*.{yaml,yml,json}', { cwd: path, exclude }))
    folders.set(
      path,
      found.toSorted().map((file) => join(path, file)),
    )
  }
  return folders
}
