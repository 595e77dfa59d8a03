/** The phases of the `cluster` row, and the lines that each adds to the table. */
import { buildRelease } from '../../test/support/tools/releases.ts'
import { cells, type Finding, type Line } from '../figures.ts'
import { type Bench, say } from '../measure.ts'
import { workFolder } from '../servers.ts'
import { type Build, COMPONENTS, NAMES } from './components.ts'
import { type Idling, lastSlices, type Slice, toMillicores, watchIdle } from './idle.ts'
import { compareLatency, LATENCIES } from './latencies.ts'
import { describeSize, LOGINS_PER_SET } from './layout.ts'
import { seed } from './seed.ts'
import { type Settling, settleLogins, settleOperator } from './settle.ts'
import { type Cluster, startCluster } from './setup.ts'

/** The default of the Login controller's --resync. */
const RESYNC_MS = 10 * 60_000
/** Version 0.7.0. The goal is half of its idle CPU use, so this does not follow the last release. */
const BASELINE = '9a559da7'
const RELEASE = `release ${BASELINE}`

export interface ClusterPlan {
  /** The numbers of AccountSets. */
  readonly sets: { readonly large: number; readonly small: number }
  /** The limit for each controller. */
  readonly settleMs: number
  readonly idleMs: number
  readonly release: { readonly settleMs: number; readonly idleMs: number }
}

export async function measureCluster(bench: Bench, plan: ClusterPlan): Promise<readonly Line[]> {
  const lines: Line[] = []
  function report(...added: readonly Line[]): void {
    for (const line of added) say(`result: ${cells(line).filter(Boolean).join(' | ')}`)
    lines.push(...added)
  }
  const released = { folder: await buildRelease(BASELINE) }
  const ours = { folder: await workFolder(bench) }

  bench.doing('seeding and settling')
  const preparing = [
    prepare(bench, plan, plan.sets.large, ours),
    prepare(bench, plan, plan.sets.small, ours),
  ] as const
  // If one fails, the other must not start servers after the cleanup.
  await Promise.allSettled(preparing)
  const [large, small] = await Promise.all(preparing)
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
    ...compareIdle(idle.slices, smallIdle.slices, small.label),
    { what: 'Logins that were reconciled meanwhile', result: String(idle.resyncedLogins) },
    ...compareDriftChecks(idle, smallIdle, small.label),
    ...compareMemory(large, small),
  )

  bench.doing(`running ${RELEASE}`)
  await Promise.all([large.stop(), small.stop()])
  report(...(await compareRelease(large, released, plan, idle.slices)))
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

/** The averages cover one period of the Login controller, and so exactly one of its resyncs. */
function compareIdle(large: readonly Slice[], small: readonly Slice[], against: string): readonly Line[] {
  const common = { against, unit: 'millicores' } as const
  const ofOperator = (slices: readonly Slice[]) => slices.map((slice) => toMillicores([slice], 'operator'))
  const averages = (['mint', 'logins', 'kube-apiserver', 'etcd', 'PostgreSQL'] as const).map((name) => ({
    what: `idle CPU use of ${name === 'mint' || name === 'logins' ? COMPONENTS[name].title : name}`,
    ...common,
    ours: [toMillicores(lastSlices(large, RESYNC_MS), name)],
    baseline: [toMillicores(lastSlices(small, RESYNC_MS), name)],
  }))
  const what = 'idle CPU use of the operator'
  return [{ what, ...common, goal: 10, ours: ofOperator(large), baseline: ofOperator(small) }, ...averages]
}

/** An operator that falls behind would otherwise look cheap. A quick run is too short for a check. */
function compareDriftChecks(large: Idling, small: Idling, against: string): readonly Line[] {
  const [ours, baseline] = [large.driftIntervalMs / 1000, small.driftIntervalMs / 1000]
  if (!Number.isFinite(ours + baseline)) return []
  const what = 'time between two drift checks of an AccountSet'
  return [{ what, against, unit: 's', ours: [ours], baseline: [baseline] }]
}

const ofBoth = (slices: readonly Slice[]): number => toMillicores(slices, 'mint', 'logins')

/**
 * The release does not run for a whole period, so the cost of a resync is estimated from its start, in which it has
 * reconciled every Login `rounds` times. If it has not settled, its pace is extrapolated, up to being busy all the time.
 */
function estimatePeriod(settling: Settling, idle: readonly Slice[], rounds: number): number {
  const measured = [settling, ...idle]
  const share = measured.reduce((sum, { ms }) => sum + ms, 0) / RESYNC_MS
  const background = settling.problem ? 0 : ofBoth(idle)
  const resyncs = Math.max(rounds, settling.problem ? share : 1)
  return background + (Math.max(ofBoth(measured) - background, 0) * share) / resyncs
}

async function compareRelease(
  large: Cluster,
  released: Build,
  { release, idleMs }: ClusterPlan,
  ours: readonly Slice[],
): Promise<readonly Line[]> {
  const labeled = { ...large, label: RELEASE }
  const readTally = await large.startTally()
  const settling = await settleLogins(labeled, released, release.settleMs)
  const { slices, fullLists } = await watchIdle(labeled, release.idleMs)
  const { rejections, logins } = await readTally()
  const rounds = logins.reconciliations / (large.sets.length * LOGINS_PER_SET)
  const observations = [
    describeSettling(settling),
    `${fullLists} full lists in ${release.idleMs / 1000} idle seconds`,
    `${rejections} responses with 429`,
    `peaks of ${peakOf(large, 'mint').toFixed(0)} and ${peakOf(large, 'logins').toFixed(0)} MiB`,
    ...listExhausted(large),
  ]
  const least = (all: readonly Slice[]) => Math.min(...all.map((slice) => ofBoth([slice])))
  const common = {
    against: settling.problem ? `${RELEASE}, not settled` : RELEASE,
    unit: 'millicores',
  } as const
  const hasResync = idleMs >= RESYNC_MS
  return [
    { what: `the mint service and the Login controller of ${RELEASE}`, result: observations.join('; ') },
    {
      what: `idle CPU use of the mint service and the Login controller, ${hasResync ? 'with' : 'without'} resyncs`,
      ...common,
      goal: 0.5,
      ours: [ofBoth(lastSlices(ours, RESYNC_MS))],
      baseline: [hasResync ? estimatePeriod(settling, slices, rounds) : ofBoth(slices)],
    },
    { what: 'part: in the quietest minute', ...common, ours: [least(ours)], baseline: [least(slices)] },
  ]
}
