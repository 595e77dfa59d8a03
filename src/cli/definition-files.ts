import type { FileDefinition } from '../conversion/definitions.ts'
import { isObject, type Json, own, textAt } from '../core/json.ts'
import type { ApplicationDefinition } from '../k8s/objects.ts'

interface ReadOptions {
  /** Reads all documents of a YAML or JSON file. Its errors are safe to show. */
  readonly readDocuments: (file: string) => Promise<readonly unknown[]>
  readonly complain: (text: string) => void
}

/** An object and the file that contains it. */
export interface Found {
  readonly file: string
  readonly object: Json
}

/** Finds the objects of a kind, including list items. Complains and returns undefined if a file is unreadable or has none. */
export async function readAll(
  { readDocuments, complain }: ReadOptions,
  files: readonly string[],
  ...kinds: readonly string[]
): Promise<readonly Found[] | undefined> {
  const found: Found[] = []
  let isWhole = true
  for (const file of files) {
    const read = await readDocuments(file).catch((error: unknown) =>
      error instanceof Error ? error.message : 'cannot be read',
    )
    const objects =
      typeof read === 'string'
        ? []
        : read.flatMap(itemsOf).filter((each) => kinds.includes(textAt(each, 'kind') ?? ''))
    if (objects.length === 0) {
      isWhole = false
      complain(`${file}: ${typeof read === 'string' ? read : `holds no ${kinds.join(' or ')}`}`)
    }
    found.push(...objects.map((object) => ({ file, object })))
  }
  return isWhole ? found : undefined
}

export async function readDefinitions(
  options: ReadOptions,
  files: readonly string[],
): Promise<readonly FileDefinition[] | undefined> {
  const found = await readAll(options, files, 'ApplicationDefinition')
  return found?.map(({ file, object }) => ({ file, definition: definitionOf(object) }))
}

function itemsOf(document: unknown): readonly Json[] {
  const items = own(document, 'items')
  if (Array.isArray(items)) return items.filter(isObject)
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
