/** The two builds that these tests compare: the last release, which the build cache keeps, and the working tree. */
import { join } from 'node:path'
import { inject } from 'vitest'
import { buildRelease, LAST_RELEASE, LAST_RELEASE_NUMBER, type Version } from '../support/tools/releases.ts'

const released = await buildRelease(LAST_RELEASE)

/** The built checkout of a version. */
export const folderOf = (version: Version): string => (version === 'today' ? inject('today') : released)

/** The programs that follow the manual of the last release. */
export const PROGRAMS = join(import.meta.dirname, 'programs', LAST_RELEASE_NUMBER)
