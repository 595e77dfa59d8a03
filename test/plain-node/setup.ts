/** The global setup of this suite: installs CloudNativePG, and builds the plug-ins in a clone that all files share. */
import type { TestProject } from 'vitest/node'
import { kubectl, retry } from '../support/node/cluster.ts'
import { uninstallLogins } from '../support/node/logins.ts'
import { installCloudNativePg } from '../support/node/platform.ts'
import { makeClone } from '../support/pages/follow.ts'
import { succeed } from '../support/processes/command.ts'

declare module 'vitest' {
  interface ProvidedContext {
    /** A clone after `npm run build`. */
    clone: string
  }
}

export async function setup(project: TestProject): Promise<() => Promise<void>> {
  await installCloudNativePg()
  const { folder, remove } = await makeClone()
  await succeed('npm', ['run', 'build', '--', 'cli'], { cwd: folder })
  project.provide('clone', folder)
  // The operator's webhook becomes reachable a moment after its pod is ready.
  await retry(() => kubectl('apply --dry-run=server -f examples/any-cluster/postgres.yaml'))
  return async () => {
    await remove()
    await uninstallLogins()
  }
}
