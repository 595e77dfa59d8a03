/** Formats 3 to 7 beside the controllers of 0.6.0, which wrote format 7. */
import { buildReleases } from '../builds.ts'
import { checkFormatsUpTo } from '../checks/older-formats.ts'

const RELEASE = 'c45c12a7'
await buildReleases([RELEASE])

checkFormatsUpTo(7, RELEASE)
