/**
 * How long a revoked user stays unlocked while other AccountSets or the connection have problems, and how long a user with
 * a dual password stays locked while they mint. Needs Linux.
 */
import { startAccountSetPlace } from '../../test/support/control-plane/account-set-place.ts'
import { buildRelease, LAST_RELEASE } from '../../test/support/tools/releases.ts'
import { type Finding, type Line, median } from '../figures.ts'
import { type Bench, type Row, say, whenBoth } from '../measure.ts'
import { measureLockout } from '../neighbors/lockout.ts'
import { SCENARIOS, type Scenario } from '../neighbors/scenarios.ts'
import { SERVERS, type Server } from '../neighbors/servers.ts'
import { openSite, type SiteOptions } from '../neighbors/site.ts'
import { workFolder } from '../servers.ts'

const LIMIT_MS = { full: 30_000, quick: 1000 }

export const neighbors: Row = async (bench) => measureBuild(bench, await workFolder(bench))

export const neighborsOfRelease: Row = async (bench) => measureBuild(bench, await buildRelease(LAST_RELEASE))

async function measureBuild(bench: Bench, folder: string): Promise<readonly Line[]> {
  const place = await startAccountSetPlace()
  bench.atEnd(place.stop)
  const limitMs = bench.isQuick ? LIMIT_MS.quick : LIMIT_MS.full

  async function measureServer(start: () => Promise<Server>): Promise<readonly Finding[]> {
    const server = await start()
    bench.atEnd(server.stop)
    const medians = new Map<Scenario, number>()
    const findings: Finding[] = []
    for (const scenario of SCENARIOS) {
      const { what, resync, goal } = scenario
      const samples = await takeSamples(bench, scenario, { place, server, folder, resync, limitMs })
      medians.set(scenario, median(samples))
      const finding = {
        what: `time to lock on ${server.title}: ${what}`,
        result: describeSamples(samples, limitMs),
        ...(goal && { goal: judge(samples, Number(medians.get(goal.baseline)), goal.extraSeconds) }),
      }
      say(`${finding.what}: ${finding.result}`)
      findings.push(finding)
    }
    return findings
  }

  async function measureDistantServer(isFull: boolean): Promise<Line> {
    const server = await SERVERS.mariadb()
    bench.atEnd(server.stop)
    return measureLockout(bench, { place, server, folder, limitMs }, isFull)
  }

  bench.doing('revoking')
  // The scenarios mostly wait, so the two servers hardly affect each other.
  const locks = await whenBoth(measureServer(SERVERS.postgresql), measureServer(SERVERS.mariadb))
  const lockouts = await whenBoth(measureDistantServer(false), measureDistantServer(true))
  return [...locks.flat(), ...lockouts]
}

/** Stops at the first sample that exceeds the limit, because its revocation would still be pending in the next one. */
async function takeSamples(bench: Bench, scenario: Scenario, options: SiteOptions) {
  const phasesMs = bench.isQuick ? [0] : scenario.phasesMs
  await using site = await openSite(options)
  const accounts = await site.createSet('orders', phasesMs.length)
  const sample = await scenario.prepare(site)
  const samples: number[] = []
  for (const [index, account] of accounts.entries()) {
    samples.push(await sample(account, Number(phasesMs[index])))
    if (!samples.every(Number.isFinite)) break
  }
  return samples
}

const judge = (samples: readonly number[], baselineMs: number, extraSeconds: number) => ({
  limit: `${extraSeconds} s more than alone`,
  isMet: Math.max(...samples) - baselineMs <= 1000 * extraSeconds,
})

function describeSamples(samples: readonly number[], limitMs: number): string {
  const seconds = (ms: number) => `${(ms / 1000).toFixed(2)} s`
  if (!samples.every(Number.isFinite)) {
    const earlier = samples.slice(0, -1).map(seconds).join(', ')
    return `not locked within ${limitMs / 1000} s${earlier && ` (earlier samples: ${earlier})`}`
  }
  return `median ${seconds(median(samples))}, worst ${seconds(Math.max(...samples))} of ${samples.length}`
}
