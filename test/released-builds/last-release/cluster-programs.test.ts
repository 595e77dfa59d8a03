/** The programs that need a real API server. */
import { describe } from 'vitest'
import { LAST_RELEASE } from '../../support/tools/releases.ts'
import { buildReleases } from '../builds.ts'
import { checkClusterPrograms } from '../checks/programs.ts'
import { startRealCluster } from '../control-plane.ts'
import { onDemand } from '../on-demand.ts'

await buildReleases([LAST_RELEASE])
const cluster = onDemand(startRealCluster)

describe(`written for ${LAST_RELEASE}`, () => checkClusterPrograms(LAST_RELEASE, cluster))
