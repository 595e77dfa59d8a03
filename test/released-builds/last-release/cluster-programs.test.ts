/** The programs that need a real API server. */
import { globSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { LAST_RELEASE, type Version } from '../../support/tools/releases.ts'
import { PROGRAMS } from '../builds.ts'
import { type RealCluster, startRealCluster } from '../control-plane.ts'
import { testOnRelease } from '../once.ts'

let cluster: RealCluster
beforeAll(async () => {
  cluster = await startRealCluster()
}, 900_000)
afterAll(() => cluster?.stop())

const run = (script: string, version: Version) => async () => {
  const bash = await cluster.shell(version)
  expect(await bash(join(PROGRAMS, script))).toMatchObject({ code: 0, stderr: '' })
}

const scripts = globSync('cluster/*.sh', { cwd: PROGRAMS }).sort()
for (const script of scripts) testOnRelease(script, run(script, LAST_RELEASE))
for (const script of scripts) test(`${script} runs today`, run(script, 'today'))
