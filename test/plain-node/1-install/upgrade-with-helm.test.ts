import { describe } from 'vitest'
import { IMAGES } from '../../support/node/images.ts'
import { installWithHelm } from './last-release.ts'
import { testUpgradeAndRollback } from './upgrade-and-rollback.ts'

// Only the test node has the release's image.
describe.runIf(process.env.TEST_IMAGE === IMAGES.mintonce)('with Helm', () =>
  testUpgradeAndRollback(installWithHelm),
)
