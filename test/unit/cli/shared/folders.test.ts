import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { readFiles } from '../../../../cli/shared/manifests/files.ts'
import { searchFolders } from '../../../../cli/shared/manifests/folders.ts'
import { temporaryFolder } from '../../../support/network/loopback.ts'

test('finds the manifests in a folder and below it', async () => {
  const root = join(await temporaryFolder(), '[prod] *')
  const manifests = ['a.json', 'b.yaml', 'shop/login.yml']
  for (const file of [...manifests, 'docs/README.md', '.github/ci.yaml', 'node_modules/x/package.json']) {
    await mkdir(dirname(join(root, file)), { recursive: true })
    await writeFile(join(root, file), '')
  }
  const others = ['-', join(root, 'missing'), join(root, 'docs/README.md')]
  expect([...(await searchFolders([root, join(root, 'docs'), ...others]))]).toEqual([
    [root, manifests.map((file) => join(root, file))],
    [join(root, 'docs'), []],
  ])
})

test.each([
  ['unrelated and empty files', ['set', 'namespace', 'empty'], []],
  ['only unrelated files', ['namespace'], ['prod: holds no AccountSet']],
  ['no files', [], ['prod: holds no AccountSet']],
  ['an unreadable file', ['set', 'broken'], ['broken: is not YAML']],
])('a folder with %s', async (_, files, expected) => {
  const printed: string[] = []
  async function readDocuments(file: string) {
    if (file === 'broken') throw new Error('is not YAML')
    return file === 'empty' ? [] : [{ kind: file }]
  }
  const options = {
    readDocuments,
    printError: (text: string) => printed.push(text),
    folders: new Map([['prod', files]]),
  }
  const { all, areAllUsed } = await readFiles(options, ['prod'])
  const used = all.filter(({ object }) => object.kind === 'set')
  expect([areAllUsed(used, 'AccountSet'), printed]).toEqual([expected.length === 0, expected])
})
