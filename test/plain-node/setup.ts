/** The global setup of this suite: puts the plugins into a clone that all files share. */
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import type { TestProject } from 'vitest/node'
import { kubectl } from '../support/node/cluster.ts'
import { uninstallLogins } from '../support/node/logins.ts'
import { requireDisposableCluster } from '../support/node/platform.ts'
import { makeClone } from '../support/pages/follow.ts'
import { ownBuild } from '../support/tools/own-build.ts'

declare module 'vitest' {
  interface ProvidedContext {
    /** A clone after `npm run build`. */
    clone: string
  }
}

export async function setup(project: TestProject): Promise<() => Promise<void>> {
  await requireDisposableCluster()
  const { folder, remove } = await makeClone()
  await cp(await ownBuild(), join(folder, 'dist'), { recursive: true })
  project.provide('clone', folder)
  return async () => {
    await remove()
    await kubectl('delete --ignore-not-found -k deploy/operator')
    await uninstallLogins()
  }
}
