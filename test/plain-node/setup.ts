/** The global setup of this suite: installs CloudNativePG, and puts the plug-ins into a clone that all files share. */
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import type { TestProject } from 'vitest/node'
import { IS_USUAL_RUN } from '../sizes.ts'
import { kubectl, retry } from '../support/node/cluster.ts'
import { uninstallLogins } from '../support/node/logins.ts'
import { installCloudNativePg, requireDisposableCluster } from '../support/node/platform.ts'
import { makeClone } from '../support/pages/follow.ts'
import { ownBuild } from '../support/tools/own-build.ts'

declare module 'vitest' {
  interface ProvidedContext {
    /** A clone after `npm run build`. */
    clone: string
  }
}

async function withCloudNativePg(): Promise<void> {
  await installCloudNativePg()
  // The operator's webhook becomes reachable a moment after its pod is ready.
  await retry(() => kubectl('apply --dry-run=server -f examples/any-cluster/postgres.yaml'))
}

export async function setup(project: TestProject): Promise<() => Promise<void>> {
  // The usual run has no file that needs CloudNativePG, and so does not compile it.
  if (IS_USUAL_RUN) await requireDisposableCluster()
  else await withCloudNativePg()
  const { folder, remove } = await makeClone()
  await cp(await ownBuild(), join(folder, 'dist'), { recursive: true })
  project.provide('clone', folder)
  return async () => {
    await remove()
    await uninstallLogins()
  }
}
