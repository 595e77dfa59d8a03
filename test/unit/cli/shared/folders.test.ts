import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { expandFolders } from '../../../../src/cli/shared/manifests/folders.ts'
import { temporaryFolder } from '../../../support/network/loopback.ts'

test('a folder stands for the manifests in it and below it, and any other argument for itself', async () => {
  const root = join(await temporaryFolder(), '[prod] *')
  const manifests = ['a.json', 'b.yaml', 'shop/login.yml']
  for (const file of [...manifests, 'docs/README.md', '.github/ci.yaml', 'node_modules/x/package.json']) {
    await mkdir(dirname(join(root, file)), { recursive: true })
    await writeFile(join(root, file), '')
  }
  const others = ['-', join(root, 'docs'), join(root, 'missing'), join(root, 'docs/README.md')]
  expect(await expandFolders([root, ...others])).toEqual([
    ...manifests.map((file) => join(root, file)),
    ...others,
  ])
})
