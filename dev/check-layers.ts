/** Checks the imports of the three source folders against `layers.ts`, and exits with 1 if one is not allowed. */
import { globSync, readFileSync } from 'node:fs'
import { posix, sep } from 'node:path'
import { parseSync, Visitor } from 'vite'
import { RULES } from './layers.ts'

const matches = (globs: readonly string[], path: string): boolean =>
  globs.some((glob) => !glob.startsWith('!') && posix.matchesGlob(path, glob)) &&
  !globs.some((glob) => glob.startsWith('!') && posix.matchesGlob(path, glob.slice(1)))

/** Includes re-exports, dynamic imports and imports of types. A computed path is returned as undefined. */
function listImports(file: string, code: string): readonly (string | undefined)[] {
  const found: (string | undefined)[] = []
  new Visitor({
    ImportDeclaration: ({ source }) => void found.push(source.value),
    ExportAllDeclaration: ({ source }) => void found.push(source.value),
    ExportNamedDeclaration: ({ source }) => void (source && found.push(source.value)),
    TSImportType: ({ source }) => void found.push(source.value),
    ImportExpression: ({ source }) =>
      void found.push(source.type === 'Literal' ? String(source.value) : undefined),
  }).visit(parseSync(file, code).program)
  return found
}

/** `file` is relative to the root of the repository. */
export function findLayerProblems(file: string, code: string): readonly string[] {
  const rules = RULES.filter(({ files }) => matches(files, file))
  return listImports(file, code).flatMap((path) => {
    if (path === undefined) return `${file} imports a computed path, which cannot be checked. Use a literal.`
    const imported = path.startsWith('.') ? posix.join(posix.dirname(file), path) : path
    const broken = rules.find(({ mustNotImport }) => matches(mustNotImport, imported))
    return broken ? `${file} imports ${imported}. ${broken.why}. See dev/layers.ts.` : []
  })
}

if (import.meta.main) {
  const problems = globSync('{src,controllers,cli}/**/*.{ts,tsx}').flatMap((file) =>
    findLayerProblems(file.replaceAll(sep, '/'), readFileSync(file, 'utf8')),
  )
  for (const problem of problems) console.error(problem)
  if (problems.length > 0) process.exitCode = 1
}
