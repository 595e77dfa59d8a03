import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { bundle } from '../../../dev/bundles.ts'
import type { Backend } from '../../contract/backend.ts'
import { succeed } from '../processes/command.ts'
import { startEntry } from '../processes/entry.ts'
import type { ApiServer } from './api-server.ts'
import { backendOf } from './node-process.ts'
import { SETTINGS } from './settings.ts'

/** The function as the image has it: the bundle, with its code cache. */
export async function imageBundle(api: ApiServer): Promise<Backend> {
  const folder = await mkdtemp(join(tmpdir(), 'mintonce-node.'))
  const file = join(folder, 'node.mjs')
  await bundle('node', folder, { outExtension: { '.js': '.mjs' } })
  await succeed(process.execPath, [file, '--write-code-cache'])
  const backend = backendOf(api, await startEntry(api, { ...SETTINGS, MINTONCE_EXPIRY: 'tick' }, { file }))
  return { ...backend, stop: () => backend.stop().finally(() => rm(folder, { recursive: true })) }
}
