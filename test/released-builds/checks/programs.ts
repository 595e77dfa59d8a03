import { globSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import type { Release, Version } from '../../support/tools/releases.ts'
import { programsOf } from '../builds.ts'
import type { RealCluster } from '../control-plane.ts'
import { install, type Versions } from '../installation.ts'
import type { OnDemand } from '../on-demand.ts'
import { inputsOf, testOnce } from '../once.ts'

/** The programs that run against the in-memory Kubernetes API. */
export function checkPrograms(release: Release): void {
  const folder = programsOf(release)

  describe.each(readdirSync(folder).filter((name) => name.endsWith('.sh')))('%s', (name) => {
    const run = (versions: Omit<Versions, 'release'>) => async () => {
      const { bash } = await install({ release, ...versions })
      expect(await bash(join(folder, name))).toMatchObject({ code: 0, stderr: '' })
    }

    testOnce(
      release,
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
}

/** The programs that need a real API server. */
export function checkClusterPrograms(release: Release, getCluster: OnDemand<RealCluster>): void {
  let cluster: RealCluster
  beforeAll(async () => {
    cluster = await getCluster()
  }, 900_000)

  const scripts = globSync('cluster/*.sh', { cwd: programsOf(release) }).sort()
  const run = (script: string, version: Version) => async () => {
    const bash = await cluster.shell({ release, tools: version, server: version })
    expect(await bash(join(programsOf(release), script))).toMatchObject({ code: 0, stderr: '' })
  }
  for (const script of scripts) {
    const inputs = [...inputsOf(release, script), join(import.meta.dirname, '../control-plane.ts')]
    testOnce(release, `${script} runs on ${release}`, inputs, run(script, release))
  }
  for (const script of scripts) test(`${script} runs today`, run(script, 'today'))
}
