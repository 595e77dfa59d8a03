import { existsSync, globSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { readText } from '../../support/pages/page.ts'
import { ROOT } from '../../support/root.ts'
import { SOURCE_FOLDERS } from '../../support/tools/build-files.ts'

const pathsIn = async (page: string): Promise<readonly string[]> =>
  (await readText(page)).match(/(?<=`)[\w./-]+\/([\w.-]+\.(tsx?|json|yaml))?(?=`)/g) ?? []

test.each([...SOURCE_FOLDERS.map((folder) => `${folder}/README.md`), 'docs/contributing/architecture.md'])(
  'the paths that %s names exist',
  async (page) => {
    const paths = await pathsIn(page)
    const exists = (path: string) =>
      [join(ROOT, page, '..'), ROOT].some((from) => existsSync(join(from, path)))
    expect(paths).not.toEqual([])
    expect(paths.filter((path) => !exists(path))).toEqual([])
  },
)

test.each(SOURCE_FOLDERS)('the README of %s names each of its folders', async (folder) => {
  const folders = globSync('*/', { cwd: join(ROOT, folder) }).map((name) => `${name}/`)
  expect(await pathsIn(`${folder}/README.md`)).toEqual(expect.arrayContaining(folders))
})
