import { cp, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ROOT } from '../root.ts'
import { ownBuild } from '../tools/own-build.ts'

export interface Plugins {
  /** To stand first in the `PATH`. */
  readonly bin: string
  readonly remove: () => Promise<void>
}

/** The plug-ins as a clone has them after `npm ci && npm run build`, in a folder of their own. */
export async function buildPlugins(): Promise<Plugins> {
  const folder = await mkdtemp(join(tmpdir(), 'mintonce-plugins.'))
  await cp(await ownBuild(), join(folder, 'dist'), { recursive: true })
  await cp(join(ROOT, 'bin'), join(folder, 'bin'), { recursive: true })
  return {
    bin: join(folder, 'bin'),
    remove: () => rm(folder, { recursive: true, force: true, maxRetries: 3 }),
  }
}
