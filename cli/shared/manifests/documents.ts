/**
 * Reads manifests from disk or standard input, for `check`, `convert` and the sandbox's `-f`. It is the real
 * implementation of the `readDocuments` that `files.ts` takes as an argument.
 */
import { createReadStream } from 'node:fs'
import { resolve } from 'node:path'
import { UNTIL_FINISH } from '../../../controllers/core/stored-phrases.ts'
import { parseManifests } from '../../../src/k8s/node-yaml.ts'
import { PostponedFileError } from './files.ts'
import { createTextReader, InputTooLargeError } from './read-text.ts'

/**
 * Creates a reader that returns all documents of a YAML or JSON file, or of standard input for `-`. Errors never quote
 * the content.
 */
export function createDocumentReader() {
  const readText = createTextReader()
  const repeated = { bytes: 0 }
  return async (file: string): Promise<readonly unknown[]> => {
    const read = readText(file === '-' ? process.stdin : createReadStream(file))
    const text = await read.catch((error: NodeJS.ErrnoException) => {
      if (error instanceof InputTooLargeError) throw error
      if (error.code === 'EISDIR') throw new Error('is a folder: name the files in it', { cause: error })
      const advice = error.code === 'ENOENT' ? `: ${resolve(file)} does not exist, so check the path` : ''
      throw new Error(`cannot be read (${error.code ?? 'unknown'})${advice}`, { cause: error })
    })
    const warn = (warning: string) => process.stderr.write(`mintonce: warning: ${file}: ${warning}\n`)
    const documents = parseManifests(text, warn, repeated)
    if (documents.length === 0 && text.includes(UNTIL_FINISH)) throw new PostponedFileError()
    return documents
  }
}
