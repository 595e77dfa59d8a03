/** `npm run generate` writes the types and shapes of the CRDs. A test fails if they are stale. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { TYPED_KINDS } from './kinds.ts'
import { generateShapes } from './shapes.ts'
import { generateTypes } from './types.ts'

const ROOT = join(import.meta.dirname, '../..')
const TYPES_FOLDER = 'src/k8s/crds/generated'

/** The text of each file, by its path from the root. */
export async function generateFiles(): Promise<ReadonlyMap<string, string>> {
  const files = new Map<string, string>()
  for (const kind of Object.values(TYPED_KINDS)) {
    const banner = `// Code generated from ${kind.source} by \`npm run generate\`. DO NOT EDIT.\n\n`
    files.set(`${kind.shapesFolder ?? TYPES_FOLDER}/${kind.file}-shapes.ts`, banner + generateShapes(kind))
    files.set(`${TYPES_FOLDER}/${kind.file}.ts`, banner + (await generateTypes(kind)))
  }
  return files
}

if (import.meta.main)
  for (const [path, text] of await generateFiles()) await writeFile(join(ROOT, path), text)
