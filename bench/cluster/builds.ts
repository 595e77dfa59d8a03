/** This build and a release side by side, each in its own cluster with one PostgreSQL server. */
import { buildRelease, type Release } from '../../test/support/tools/releases.ts'
import type { Finding } from '../figures.ts'
import { type Bench, whenBoth } from '../measure.ts'
import { workFolder } from '../servers.ts'
import type { Build } from './components.ts'
import { seed } from './seed.ts'
import { settleLogins, settleOperator } from './settle.ts'
import { startCluster } from './setup.ts'

/** The limit for each controller. */
const SETTLE_MS = 4 * 60_000

export async function startBothBuilds(bench: Bench, setCount: number, release: Release) {
  async function prepare(label: string, build: Build) {
    const cluster = await startCluster(bench, label, setCount, { hasOneServer: true })
    await seed(cluster, build)
    return { ...cluster, build, operator: await settleOperator(cluster, build, SETTLE_MS) }
  }
  const [ourFolder, releasedFolder] = [await workFolder(bench), await buildRelease(release)]

  bench.doing('seeding and settling')
  const [ours, released] = await whenBoth(
    prepare('this build', { folder: ourFolder }),
    prepare(`release ${release}`, { folder: releasedFolder }),
  )
  // The Login controllers start together, so that their resyncs coincide.
  const logins = await whenBoth(
    settleLogins(ours, ours.build, SETTLE_MS),
    settleLogins(released, released.build, SETTLE_MS),
  )

  /** Anything that makes the figures unreliable. Call it after measuring. */
  function listProblems(): readonly Finding[] {
    return [ours, released].flatMap(({ label, operator, components }, index) => {
      const deaths = [...components].filter(([, each]) => each.usage().deaths > 0)
      return [operator.problem, logins[index]?.problem, ...deaths.map(([name]) => `${name} has died`)]
        .filter((problem) => problem !== undefined)
        .map((result) => ({ what: `a problem with ${label}`, result }))
    })
  }
  return { ours, released, listProblems }
}
