/**
 * Compiles and builds what takes minutes on a new machine. `.ci/run` does this first, so that no test's time limit has
 * to cover it. A suite that runs alone builds what it needs by itself.
 */
import { IS_USUAL_RUN } from '../../sizes.ts'
import { findChromium } from '../browser/chromium.ts'
import { platformCrds } from '../control-plane/crds.ts'
import { installFieldServers } from '../databases/field.ts'
import { installMysql } from '../databases/mysql.ts'
import { prepareNode } from '../node/prepare.ts'
import { installEngines } from './debian.ts'
import { fluxNotificationCrds } from './flux-notification.ts'
import { goTools } from './go.ts'
import { installKafka, installOpenSearch } from './java.ts'
import { controlPlanePrograms } from './programs.ts'
import { buildRelease, EARLIER_RELEASES, LAST_RELEASE } from './releases.ts'

async function forNodeAndEngines(): Promise<void> {
  await installEngines()
  await installFieldServers()
  await findChromium()
  await prepareNode()
}

async function forOtherSuites(): Promise<void> {
  await platformCrds()
  await buildRelease(LAST_RELEASE)
  // The stored formats are restored into this version.
  await installMysql()
  if (IS_USUAL_RUN) return

  for (const release of EARLIER_RELEASES) await buildRelease(release)
  for (const module of [
    'argo-rollouts',
    'external-secrets',
    'flux-values',
    'oauth2-proxy',
    'terraform-provider-caller',
  ])
    await goTools(module)
  await fluxNotificationCrds()
  await installOpenSearch()
  await installKafka()
}

// Two at once, so that one compiles while the other downloads.
await Promise.all([forNodeAndEngines(), forOtherSuites()])
if (!IS_USUAL_RUN) {
  process.env.TEST_KUBERNETES = 'newest'
  await controlPlanePrograms()
}
