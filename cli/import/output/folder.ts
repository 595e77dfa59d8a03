/** Writes the import folder without overwriting any file. */
import { lstat, mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { codeOf } from '../../../src/core/error-code.ts'
import { ImportError } from '../findings.ts'
import type { Files } from './files.ts'

/** Writes the files into the folder. If one of them exists, it throws and writes none. */
export async function writeFolder(folder: string, files: Files): Promise<void> {
  for (const file of files.keys()) {
    const path = join(folder, file)
    const isThere = await lstat(path).then(Boolean, () => false)
    if (isThere)
      throw new ImportError(`${path} exists, so nothing was written: give another folder in --output`)
  }
  for (const [file, text] of files) {
    const path = join(folder, file)
    try {
      await mkdir(dirname(path), { recursive: true })
      await writeFile(path, text, { flag: 'wx', mode: text.startsWith('#!') ? 0o777 : 0o666 })
    } catch (error) {
      throw new ImportError(`${path} cannot be written (${codeOf(error)}): give another folder in --output`)
    }
  }
}
