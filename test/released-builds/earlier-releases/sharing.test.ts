/** The plugins of 0.7.0 take only one of the two locks, and leave their `.revoke` and `.keep` files empty. */
import { buildReleases } from '../builds.ts'
import { checkSharing } from '../checks/sharing.ts'

const RELEASE = '9a559da7'
await buildReleases([RELEASE])

checkSharing(RELEASE)
