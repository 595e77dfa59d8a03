import { buffer } from 'node:stream/consumers'
import { decodeFile, readText } from '../../../k8s/node-files.ts'
import { parseManifests } from '../../../k8s/node-yaml.ts'
import { PostponedFileError, UNTIL_FINISH } from './files.ts'

/** Reads all documents of a YAML or JSON file, or of standard input for `-`. Errors never quote the content. */
export async function readDocuments(file: string): Promise<readonly unknown[]> {
  const read = file === '-' ? buffer(process.stdin).then(decodeFile) : readText(file)
  const text = await read.catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'EISDIR') throw new Error('is a folder: name the files in it', { cause: error })
    throw new Error(`cannot be read (${error.code ?? 'unknown'})`, { cause: error })
  })
  const warn = (warning: string) => process.stderr.write(`mintonce: warning: ${file}: ${warning}\n`)
  const documents = parseManifests(text, warn)
  if (documents.length === 0 && text.includes(UNTIL_FINISH)) throw new PostponedFileError()
  return documents
}
