/** Reads the Kubernetes objects in the files that a command is given. */
import { isObject, type Json, own, textAt } from '../../../src/core/json.ts'
import type { ApplicationDefinition } from '../../../src/k8s/objects.ts'

export interface DefinitionFileOptions {
  /** Reads all documents of a YAML or JSON file. Its errors are safe to show. */
  readonly readDocuments: (file: string) => Promise<readonly unknown[]>
  readonly printError: (text: string) => void
  /** The files for which an argument stands, if it is a folder. */
  readonly folders?: ReadonlyMap<string, readonly string[]>
}

/** An object and the file that contains it. */
export interface Found {
  readonly file: string
  readonly object: Json
}

/** Starts a message about an object. */
export const locate = ({ file, object }: Found): string =>
  `${file}: ${textAt(object, 'kind') ?? 'object'} ${JSON.stringify(textAt(object, 'metadata', 'name') ?? '')}`

/** Thrown for a file that is meant to be empty, because its comments show that `import finish` will fill it. */
export class PostponedFileError extends Error {
  override readonly message = 'is empty until "mintonce import finish" has run'
}

export const EMPTY =
  'is empty, or has only comments. If a command has written it, check that the command succeeded'
const ENCRYPTED = 'is encrypted by SOPS: pass the output of "sops --decrypt" instead'
const isEncrypted = (value: unknown): boolean =>
  typeof value === 'string' && value.startsWith('ENC[AES256_GCM,')

/** Reads the objects of the files, including list items. */
export async function readFiles(
  { readDocuments, printError, folders }: DefinitionFileOptions,
  paths: readonly string[],
) {
  const filesOf = (path: string) => folders?.get(path) ?? [path]
  const files = paths.flatMap(filesOf)
  const all: Found[] = []
  const errors = new Map<string, string>()
  const postponed = new Set<string>()
  for (const file of files) {
    try {
      const documents = await readDocuments(file)
      if (documents.length === 0) errors.set(file, EMPTY)
      for (const object of documents.flatMap(itemsOf)) all.push({ file, object })
    } catch (error) {
      if (error instanceof PostponedFileError && files.length > 1) postponed.add(file)
      else errors.set(file, error instanceof Error ? error.message : 'cannot be read')
    }
  }
  for (const { file, object } of all) if (isEncrypted(object.kind)) errors.set(file, ENCRYPTED)

  /** Prints an error for each argument that has added nothing to `used`, and each unreadable file. `wanted` names the kinds that it should have had. */
  function areAllUsed(used: readonly Found[], wanted: string): boolean {
    const usedFiles = new Set(used.map(({ file }) => file))
    const useless = paths.flatMap((path) => {
      const unreadable = (folders?.get(path) ?? []).filter(
        (file) => ![undefined, EMPTY].includes(errors.get(file)),
      )
      if (unreadable.length > 0) return unreadable
      return filesOf(path).some((file) => usedFiles.has(file) || postponed.has(file)) ? [] : path
    })
    for (const file of useless) printError(`${file}: ${errors.get(file) ?? `holds no ${wanted}`}`)
    return useless.length === 0
  }
  return { all, errors, areAllUsed }
}

/** Finds the objects of one kind. Prints an error and returns undefined if a file is unreadable or has none. */
export async function readAll(
  options: DefinitionFileOptions,
  files: readonly string[],
  kind: string,
): Promise<readonly Found[] | undefined> {
  const { all, areAllUsed } = await readFiles(options, files)
  const found = all.filter(({ object }) => object.kind === kind)
  return areAllUsed(found, kind) ? found : undefined
}

function itemsOf(document: unknown): readonly Json[] {
  const items = own(document, 'items')
  if (Array.isArray(items)) return items.flatMap(itemsOf)
  return isObject(document) ? [document] : []
}

export const definitionOf = (object: Json): ApplicationDefinition => {
  const { metadata, spec } = object
  return { metadata: metadataOf(metadata), spec: isObject(spec) ? spec : {} }
}

export const metadataOf = (metadata: unknown) => ({
  ...(isObject(metadata) ? metadata : {}),
  name: textAt(metadata, 'name') ?? '',
})
