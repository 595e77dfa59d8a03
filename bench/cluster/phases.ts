/** The phases of the `cluster` row, and the lines that each adds to the table. */
import { cells, type Finding, type Line } from '../figures.ts'
import { type Bench, say, whenBoth } from '../measure.ts'
import { workFolder } from '../servers.ts'
import { type Build, COMPONENTS, NAMES } from './components.ts'
import { compareIdling, type Idling, toMillicores, watchIdle } from './idle.ts'
import { compareLatency, LATENCIES } from './latencies.ts'
import { describeSize } from './layout.ts'
import { seed } from './seed.ts'
import { type Settling, settleLogins, settleOperator } from './settle.ts'
import { type Cluster, startCluster } from './setup.ts'

export interface ClusterPlan {
  /** The numbers of AccountSets. */
  readonly sets: { readonly large: number; readonly small: number }
  /** The limit for each controller. */
  readonly settleMs: number
  readonly idleMs: number
}

export async function measureCluster(bench: Bench, plan: ClusterPlan): Promise<readonly Line[]> {
  const lines: Line[] = []
  function report(...added: readonly Line[]): void {
    for (const line of added) say(`result: ${cells(line).filter(Boolean).join(' | ')}`)
    lines.push(...added)
  }
  const ours = { folder: await workFolder(bench) }

  bench.doing('seeding and settling')
  const [large, small] = await whenBoth(
    prepare(bench, plan, plan.sets.large, ours),
    prepare(bench, plan, plan.sets.small, ours),
  )
  report({ what: 'the size', result: describeSize(plan.sets.large) }, ...compareSettling(large, small))

  for (const latency of Object.values(LATENCIES)) report(await compareLatency(bench, latency, large, small))

  bench.doing('idling')
  const [idle, smallIdle] = await Promise.all([watchIdle(large, plan.idleMs), watchIdle(small, plan.idleMs)])
  const tallies = await Promise.all([large.readTally(), small.readTally()])
  const exhausted = [large, small].flatMap((each) => [...each.firstStart.exhausted, ...listExhausted(each)])
  report(
    expectNone(`full lists of account Secrets in ${plan.idleMs / 1000} idle seconds`, idle.fullLists),
    expectNone('responses with 429 to the components', tallies[0].rejections + tallies[1].rejections),
    expectNone('components that ran out of memory', exhausted.length, exhausted),
    ...compareIdling(idle, smallIdle),
    compareOperators(idle, smallIdle),
    ...compareMemory(large, small),
  )
  return lines
}

type Prepared = Awaited<ReturnType<typeof prepare>>

async function prepare(bench: Bench, { settleMs }: ClusterPlan, sets: number, from: Build) {
  const started = await startCluster(bench, `${sets} AccountSets`, sets)
  say(`${started.label}: the servers have started`)
  await seed(started, from)
  const readTally = await started.startTally()
  const operator = await settleOperator(started, from, settleMs)
  const firstStart = { peakMiB: peakOf(started, 'operator'), exhausted: listExhausted(started) }
  // On two cores, the Logins would otherwise not settle before their first resync.
  await started.stop(['operator'])
  const logins = await settleLogins(started, from, settleMs)
  await settleOperator(started, from, settleMs)
  return { ...started, readTally, firstStart, settling: { operator, logins } }
}

const expectNone = (what: string, count: number, details: readonly string[] = []): Finding => ({
  what,
  result: [count, ...details].join('; '),
  goal: { limit: 0, isMet: count === 0 },
})

const describeSettling = ({ ms, problem }: Settling): string =>
  `${problem ? `${problem} after` : 'settled in'} ${(ms / 1000).toFixed(0)} s`

const compareSettling = (large: Prepared, small: Prepared): readonly Line[] =>
  (['operator', 'logins'] as const).map((name) => {
    const what = `from the start until ${COMPONENTS[name].title} has settled`
    const [ours, baseline] = [large.settling[name], small.settling[name]]
    if (ours.problem || baseline.problem)
      return { what, result: `${describeSettling(ours)} (${small.label}: ${describeSettling(baseline)})` }
    return { what, against: small.label, unit: 's', ours: [ours.ms / 1000], baseline: [baseline.ms / 1000] }
  })

const listExhausted = ({ label, components }: Cluster): readonly string[] =>
  [...components].flatMap(([name, component]) => {
    const { deaths, unreclaimableMiB, limitMiB } = component.usage()
    if (deaths === 0 && unreclaimableMiB <= limitMiB) return []
    return `${COMPONENTS[name].title} with ${label}: ${unreclaimableMiB.toFixed(0)} of ${limitMiB} MiB, ${deaths} restarts`
  })

const peakOf = ({ components }: Cluster, name: (typeof NAMES)[number]): number =>
  Number(components.get(name)?.usage().peakMiB)

function compareMemory(large: Prepared, small: Prepared): readonly Line[] {
  const peakIn = (cluster: Prepared, name: (typeof NAMES)[number]) =>
    Math.max(peakOf(cluster, name), name === 'operator' ? cluster.firstStart.peakMiB : 0)
  return NAMES.map((name) => ({
    what: `peak memory of ${COMPONENTS[name].title}`,
    against: small.label,
    unit: 'MiB',
    ours: [peakIn(large, name)],
    baseline: [peakIn(small, name)],
  }))
}

function compareOperators(large: Idling, small: Idling): Line {
  const byMinute = ({ slices }: Idling) => slices.map((slice) => toMillicores([slice], 'operator'))
  return {
    what: 'idle CPU use of the operator, minute by minute',
    against: small.label,
    unit: 'millicores',
    goal: 10,
    ours: byMinute(large),
    baseline: byMinute(small),
  }
}
