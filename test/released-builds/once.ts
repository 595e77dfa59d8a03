/** A release never changes, so the build cache records that a program has passed on it. `SOAK=1` ignores the records. */
import { hash } from 'node:crypto'
import { existsSync, globSync, readFileSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { inject, test } from 'vitest'
import { IS_SOAK } from '../support/soak.ts'
import { cacheFolder } from '../support/tools/cache.ts'
import { LAST_RELEASE } from '../support/tools/releases.ts'
import { PROGRAMS } from './builds.ts'

const HARNESS = ['installation.ts', 'control-plane.ts', 'programs/prelude.sh']

/** Everything besides a script that decides its result. */
const SHARED_FILES = [
  ...HARNESS.map((name) => join(import.meta.dirname, name)),
  ...globSync(join(PROGRAMS, '**/*.{bash,mts}')).sort(),
]

/** Tests that the script works on the last release, unless it has already passed there with the same files. */
export function testOnRelease(script: string, check: () => Promise<void>): void {
  const contents = [join(PROGRAMS, script), ...SHARED_FILES].map((file) => readFileSync(file, 'utf8'))
  const inputs = JSON.stringify([LAST_RELEASE, contents, inject('kubectl'), process.version])
  const record = join(cacheFolder(), 'released-results', hash('sha256', inputs))
  if (existsSync(record) && !IS_SOAK) return

  test(`${script} runs on the last release`, async () => {
    await check()
    await mkdir(dirname(record), { recursive: true })
    await writeFile(record, '')
  })
}
