/** `npm run generate` writes the types and shapes of the CRDs. A test fails if they are stale. */
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { TYPED_KINDS } from './kinds.ts'
import { generateShapes } from './shapes.ts'
import { generateTypes } from './types.ts'

export const FOLDER = join(import.meta.dirname, '../../src/k8s/crds/generated')

/** The text of each file, by its name. */
export async function generateFiles(): Promise<ReadonlyMap<string, string>> {
  const files = new Map<string, string>()
  for (const kind of Object.values(TYPED_KINDS)) {
    const banner = `// Code generated from ${kind.source} by \`npm run generate\`. DO NOT EDIT.\n\n`
    files.set(`${kind.file}-shapes.ts`, banner + generateShapes(kind))
    files.set(`${kind.file}.ts`, banner + (await generateTypes(kind)))
  }
  return files
}

if (import.meta.main) {
  const files = await generateFiles()
  await rm(FOLDER, { recursive: true, force: true })
  await mkdir(FOLDER)
  for (const [name, text] of files) await writeFile(join(FOLDER, name), text)
}
