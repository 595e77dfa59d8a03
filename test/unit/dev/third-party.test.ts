import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { scratchFolder } from '../../../dev/release/common.ts'
import { writeThirdParty } from '../../../dev/release/third-party.ts'

/** Installs the files into node_modules, treats the scripts among them as bundled, and returns the output directory. */
async function collect(files: Readonly<Record<string, string>>): Promise<string> {
  const { path, remove } = await scratchFolder()
  onTestFinished(remove)
  const installed = (name: string) => join(path, 'node_modules', name)
  for (const [name, text] of Object.entries(files)) {
    await mkdir(dirname(installed(name)), { recursive: true })
    await writeFile(installed(name), text)
  }
  const scripts = Object.keys(files).filter((name) => name.endsWith('.js'))
  await writeThirdParty(join(path, 'out'), scripts.map(installed))
  return join(path, 'out')
}

const library = (folder: string, version: string) => ({
  [`${folder}/package.json`]: JSON.stringify({ version }),
  [`${folder}/index.js`]: '',
  [`${folder}/LICENSE`]: `License of ${version}`,
})

test('keeps two versions of a library apart, outside any node_modules directory', async () => {
  const out = await collect({ ...library('@a/b', '1.0.0'), ...library('c/node_modules/@a/b', '2.0.0') })
  expect(await readFile(join(out, '@a/b/LICENSE'), 'utf8')).toBe('License of 1.0.0')
  expect(await readFile(join(out, 'c/@a/b/LICENSE'), 'utf8')).toBe('License of 2.0.0')
})

test('copies a NOTICE file', async () => {
  const out = await collect({ ...library('a', '1.0.0'), 'a/NOTICE': 'Attribution' })
  expect(await readdir(join(out, 'a'))).toEqual(['LICENSE', 'NOTICE', 'package.json'])
})

test('fails if a library has no license notice', async () => {
  const files = { 'a/package.json': '{}', 'a/index.js': '', 'a/README.md': '## License\n\nMIT\n' }
  await expect(collect(files)).rejects.toThrow('node_modules/a is bundled, but no license notice')
})
