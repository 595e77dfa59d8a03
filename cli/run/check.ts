/** `mintonce check`: connects `cli/check` to files and to standard input. */

import { readWebhookHosts } from '../../src/config/config.ts'
import { createVariableReader } from '../../src/config/reader.ts'
import { checkFiles } from '../check/check.ts'
import type { CheckCommand } from '../flags/check.ts'
import { createDocumentReader } from '../shared/manifests/documents.ts'
import { searchFolders } from '../shared/manifests/folders.ts'
import { findFileOverLimit, InputTooLargeError } from '../shared/manifests/read-text.ts'
import { print, printError } from './process.ts'

/** Checks the files, and returns the exit code. Of the settings, only the allowed webhook hosts affect the result. */
export async function runCheck({ files, release }: CheckCommand): Promise<number> {
  const read = createVariableReader(process.env)
  const hosts = readWebhookHosts(read)
  read.throwIfRejected()
  const folders = await searchFolders(files)
  const all = files.flatMap((path) => folders.get(path) ?? path)
  const overLimit = await findFileOverLimit(release === undefined ? all : [...all, release])
  if (overLimit !== undefined) {
    printError(`${overLimit}: ${new InputTooLargeError().message}`)
    return 2
  }
  return checkFiles({
    files,
    folders,
    release,
    readDocuments: createDocumentReader(),
    hosts,
    print,
    printError,
  })
}
