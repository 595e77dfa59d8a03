/** Formats 3 to 8 beside the controllers of 0.7.0, which wrote format 8. */
import { buildReleases } from '../builds.ts'
import { checkFormatsUpTo } from '../checks/older-formats.ts'

const RELEASE = '9a559da7'
await buildReleases([RELEASE])

checkFormatsUpTo(8, RELEASE)
