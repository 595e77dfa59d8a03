import { describe } from 'vitest'
import { LAST_RELEASE } from '../../support/tools/releases.ts'
import { buildReleases } from '../builds.ts'
import { checkDocuments } from '../checks/documents.ts'

await buildReleases([LAST_RELEASE])

describe(LAST_RELEASE, () => checkDocuments(LAST_RELEASE))
