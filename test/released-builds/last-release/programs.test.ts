/** What was written for the last release, and needs no real server. */
import { describe } from 'vitest'
import { LAST_RELEASE } from '../../support/tools/releases.ts'
import { buildReleases } from '../builds.ts'
import { checkOutcomes } from '../checks/outcomes.ts'
import { checkPrograms } from '../checks/programs.ts'
import { checkRollback } from '../checks/rollback.ts'

await buildReleases([LAST_RELEASE])

describe(LAST_RELEASE, () => {
  checkPrograms(LAST_RELEASE)
  checkOutcomes(LAST_RELEASE)
  checkRollback(LAST_RELEASE)
})
