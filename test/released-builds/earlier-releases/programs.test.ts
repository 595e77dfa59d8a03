/** What was written for the earlier releases, and needs no real server. */
import { describe } from 'vitest'
import { EARLIER_RELEASES } from '../../support/tools/releases.ts'
import { buildReleases } from '../builds.ts'
import { checkOutcomes } from '../checks/outcomes.ts'
import { checkPrograms } from '../checks/programs.ts'

await buildReleases(EARLIER_RELEASES)

describe.each(EARLIER_RELEASES)('%s', (release) => {
  checkPrograms(release)
  checkOutcomes(release)
})
