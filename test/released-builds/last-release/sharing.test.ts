import { LAST_RELEASE } from '../../support/tools/releases.ts'
import { buildReleases } from '../builds.ts'
import { checkClustersBehindOneUrl, checkSharing } from '../checks/sharing.ts'

await buildReleases([LAST_RELEASE])

checkClustersBehindOneUrl(LAST_RELEASE)
checkSharing(LAST_RELEASE)
