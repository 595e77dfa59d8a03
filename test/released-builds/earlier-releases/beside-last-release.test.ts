/** The formats that the usual run leaves out, beside the controllers of the last release. */
import { LAST_RELEASE } from '../../support/tools/releases.ts'
import { buildReleases } from '../builds.ts'
import { checkFormatsUpTo } from '../checks/older-formats.ts'

await buildReleases([LAST_RELEASE])

checkFormatsUpTo(7, LAST_RELEASE)
