import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { RELEASES } from '../support/tools/releases.ts'
import { install, type Versions } from './installation.ts'
import { inputsOf, testOnce } from './once.ts'

describe.each(RELEASES)('written for %s', (release) => {
  const folder = join(import.meta.dirname, 'programs', release)

  describe.each(readdirSync(folder).filter((name) => name.endsWith('.sh')))('%s', (name) => {
    const run = (versions: Omit<Versions, 'release'>) => async () => {
      const { bash } = await install({ release, ...versions })
      expect(await bash(join(folder, name))).toMatchObject({ code: 0, stderr: '' })
    }

    testOnce(
      `runs on ${release}`,
      [import.meta.filename, ...inputsOf(release, name)],
      run({ tools: release, server: release }),
    )
    test('runs today', run({ tools: 'today', server: 'today' }))
    if (['client.sh', 'plugins.sh'].includes(name)) {
      test('runs with only the server upgraded', run({ tools: release, server: 'today' }))
      test('runs with only the package upgraded', run({ tools: 'today', server: release }))
    }
  })
})
