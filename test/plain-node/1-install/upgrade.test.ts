import { describe } from 'vitest'
import { IMAGES } from '../../support/node/images.ts'
import { installWithKustomize } from './last-release.ts'
import { testUpgradeAndRollback } from './upgrade-and-rollback.ts'

// Only the test node has the release's image.
describe.runIf(process.env.TEST_IMAGE === IMAGES.mintonce)('with kustomize', () =>
  testUpgradeAndRollback(installWithKustomize),
)
