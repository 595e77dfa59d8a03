/** CPU time and requests while nothing changes. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Figure, Finding, Line } from '../figures.ts'
import { say } from '../measure.ts'
import { describeRequests } from './audit.ts'
import { COMPONENTS, NAMES } from './components.ts'
import { LOGINS_PER_SET } from './layout.ts'
import { type Cluster, type CpuTimes, describeCpu, subtract } from './setup.ts'

/**
 * The default resync interval of the Login controller. Any window of this length contains one resync, and with it a
 * sixth of the hourly full reads.
 */
export const LOGIN_RESYNC_MS = 10 * 60_000
/** Each slice of the window has two resyncs of the operator. */
const SLICE_MS = 60_000

interface Slice {
  readonly ms: number
  readonly cpuMs: CpuTimes
}

export type Idling = Awaited<ReturnType<typeof watchIdle>>

export async function watchIdle(cluster: Cluster, windowMs: number) {
  const readTally = await cluster.startTally()
  const count = Math.ceil(windowMs / SLICE_MS)
  const slices: Slice[] = []
  const connections: number[] = []
  let last = { at: performance.now(), cpuMs: cluster.readCpuMs() }
  while (slices.length < count) {
    await sleep(windowMs / count)
    const next = { at: performance.now(), cpuMs: cluster.readCpuMs() }
    const slice = { ms: next.at - last.at, cpuMs: subtract(next.cpuMs, last.cpuMs) }
    slices.push(slice)
    connections.push(await cluster.countConnections())
    last = next
    say(`${cluster.label}: idle, part ${slices.length} of ${count}; ${describeCpu(slice.cpuMs)}`)
  }
  const tally = await readTally()
  say(`${cluster.label}: requests while idle: ${describeRequests(tally)}`)
  const driftIntervalMs = (windowMs * cluster.sets.length) / tally.driftChecks
  const logins = { reconciled: tally.logins.secrets.size, all: cluster.sets.length * LOGINS_PER_SET }
  return { label: cluster.label, slices, connections, fullLists: tally.fullLists, driftIntervalMs, logins }
}

/** The average CPU use of these processes together. */
export function toMillicores(slices: readonly Slice[], ...names: readonly (keyof CpuTimes)[]): number {
  const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0)
  const cpuMs = sum(slices.flatMap((slice) => names.map((name) => slice.cpuMs[name])))
  return (1000 * cpuMs) / sum(slices.map(({ ms }) => ms))
}

/** The total, its parts, and the counts that show whether both sides have done their work. */
export function compareIdling(
  ours: Idling,
  baseline: Idling,
  total: Pick<Figure, 'goal'> = {},
): readonly Line[] {
  const cpu = (what: string, ...names: readonly (keyof CpuTimes)[]): Figure => ({
    what,
    against: baseline.label,
    unit: 'millicores',
    ours: [toMillicores(ours.slices, ...names)],
    baseline: [toMillicores(baseline.slices, ...names)],
  })
  const count = (what: string, describe: (idling: Idling) => string): Finding => ({
    what,
    result: `${describe(ours)} (${baseline.label}: ${describe(baseline)})`,
  })
  return [
    { ...cpu('idle CPU use of the three components and PostgreSQL', ...NAMES, 'PostgreSQL'), ...total },
    ...NAMES.map((name) => cpu(`part: ${COMPONENTS[name].title}`, name)),
    cpu('part: PostgreSQL', 'PostgreSQL'),
    cpu('idle CPU use of kube-apiserver', 'kube-apiserver'),
    cpu('idle CPU use of etcd', 'etcd'),
    count(
      'database connections of the operator, sampled each minute',
      ({ connections }) => `${Math.min(...connections)} to ${Math.max(...connections)}`,
    ),
    count('Logins that were read in full', ({ logins }) => `${logins.reconciled} of ${logins.all}`),
    // An operator that falls behind would otherwise look cheap.
    count('time between two drift checks of an AccountSet', ({ driftIntervalMs }) =>
      Number.isFinite(driftIntervalMs) ? `${(driftIntervalMs / 1000).toFixed(0)} s` : 'no checks',
    ),
  ]
}
