/** The global setup of this suite. Each file installs mintonce in its own way, and removes it at its end. */

import { kubectl } from '../support/node/cluster.ts'
import { uninstall } from '../support/node/install.ts'
import { installPlatform } from '../support/node/platform.ts'

export async function setup(): Promise<void> {
  await installPlatform()
  // `npm run playground` leaves an installation.
  const isInstalled = (await kubectl('get namespace mintonce --ignore-not-found -o name')) !== ''
  if (isInstalled) await uninstall('deploy/apiserver')
}
