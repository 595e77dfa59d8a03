/** The programs that run against the in-memory Kubernetes API. */
import { globSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { LAST_RELEASE } from '../../support/tools/releases.ts'
import { PROGRAMS } from '../builds.ts'
import { install, type Versions } from '../installation.ts'
import { testOnRelease } from '../once.ts'

for (const script of globSync('*.sh', { cwd: PROGRAMS }).sort()) {
  const run = (versions: Versions) => async () => {
    const { bash } = await install(versions)
    expect(await bash(join(PROGRAMS, script))).toMatchObject({ code: 0, stderr: '' })
  }

  testOnRelease(script, run({ tools: LAST_RELEASE, server: LAST_RELEASE }))
  test(`${script} runs today`, run({ tools: 'today', server: 'today' }))
  // People upgrade these at another time than the cluster.
  if (/^(client|plugins)/.test(script)) {
    test(`${script} runs with only the server upgraded`, run({ tools: LAST_RELEASE, server: 'today' }))
    test(`${script} runs with only the package upgraded`, run({ tools: 'today', server: LAST_RELEASE }))
  }
}
