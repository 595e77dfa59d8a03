/** The programs that need a real API server. */
import { describe } from 'vitest'
import { EARLIER_RELEASES } from '../../support/tools/releases.ts'
import { buildReleases } from '../builds.ts'
import { checkClusterPrograms } from '../checks/programs.ts'
import { startRealCluster } from '../control-plane.ts'
import { onDemand } from '../on-demand.ts'

const WITH_LOGINS = EARLIER_RELEASES.slice(EARLIER_RELEASES.indexOf('bccfe7f'))

await buildReleases(WITH_LOGINS)
const cluster = onDemand(startRealCluster)

describe.each(WITH_LOGINS)('written for %s', (release) => checkClusterPrograms(release, cluster))
