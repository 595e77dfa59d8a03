import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll } from 'vitest'
import { bundle } from '../../dev/bundles.ts'
import { backendOf } from '../support/backends/node-process.ts'
import { startSandboxApiServer } from '../support/backends/sandbox-api-server.ts'
import { SETTINGS } from '../support/backends/settings.ts'
import { contract } from '../support/contract/contract.ts'
import { succeed } from '../support/processes/command.ts'
import { startEntry } from '../support/processes/entry.ts'

const folder = await mkdtemp(join(tmpdir(), 'mintonce-node.'))
afterAll(() => rm(folder, { recursive: true }))

contract("as the image's bundle with its code cache, on the sandbox", async () => {
  const file = join(folder, 'node.mjs')
  await bundle('node', folder, { outExtension: { '.js': '.mjs' } })
  await succeed(process.execPath, [file, '--write-code-cache'])
  const api = await startSandboxApiServer()
  return backendOf(api, await startEntry(api, { ...SETTINGS, MINTONCE_EXPIRY: 'tick' }, { file }))
})
