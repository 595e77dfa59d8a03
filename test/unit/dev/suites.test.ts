/** The rules of docs/contributing/testing.md for the folders of `test/`. */
import { globSync, readFileSync } from 'node:fs'
import { dirname, join, sep } from 'node:path'
import { expect, test } from 'vitest'
import { includesCommand, runByCi } from '../../support/pages/ci-steps.ts'
import { readText } from '../../support/pages/page.ts'
import { ROOT } from '../../support/root.ts'

const { scripts } = JSON.parse(await readText('package.json'))
const files = globSync('{test,bench}/**/*.ts', { cwd: ROOT })

/** The folder of `test/` that has this file. */
function folderOf(file: string): string | undefined {
  const [top, folder] = file.split(sep)
  return top === 'test' ? folder : undefined
}

function importsOf(file: string): readonly string[] {
  const paths = readFileSync(join(ROOT, file), 'utf8').matchAll(/(?:from |import ?\(?)'(\.[^']+)'/g)
  return [...paths].map(([, path = '']) => join(dirname(file), path))
}

const suites = new Set(files.flatMap((file) => (file.endsWith('.test.ts') ? (folderOf(file) ?? []) : [])))

test('no file imports from another suite', () => {
  const imports = files.flatMap((file) => importsOf(file).map((imported) => ({ file, imported })))
  const fromSuites = imports.filter(({ imported }) => suites.has(folderOf(imported) ?? ''))
  expect(fromSuites).not.toEqual([])
  const fromOthers = fromSuites.filter(({ file, imported }) => folderOf(file) !== folderOf(imported))
  expect(fromOthers, 'move the imported file to test/support').toEqual([])
})

test.each([...suites])('CI runs the suite %s, and docs/contributing/testing.md lists it', async (suite) => {
  const isInNpmTest = scripts.test.includes(`--project ${suite}`)
  const command = isInNpmTest ? 'npm test' : `npm run test:${suite}`
  if (!isInNpmTest) expect(scripts[`test:${suite}`]).toContain(`--project ${suite}`)
  expect(includesCommand(runByCi(), command)).toBe(true)
  expect(await readText('docs/contributing/testing.md')).toContain(`| \`${suite}\` | \`${command}\` |`)
})
