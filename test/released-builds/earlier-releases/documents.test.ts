import { describe } from 'vitest'
import { EARLIER_RELEASES } from '../../support/tools/releases.ts'
import { buildReleases } from '../builds.ts'
import { checkDocuments, checkKnativeOverlays } from '../checks/documents.ts'

await buildReleases(EARLIER_RELEASES)

describe.each(EARLIER_RELEASES)('%s', checkDocuments)
checkKnativeOverlays()
