/** CPU time and requests while nothing changes. */
import { setTimeout as sleep } from 'node:timers/promises'
import { say } from '../measure.ts'
import { describeRequests } from './audit.ts'
import { type Cluster, type CpuTimes, describeCpu, subtract } from './setup.ts'

/** Each slice of the window has two resyncs of the operator. */
const SLICE_MS = 60_000

export interface Slice {
  readonly ms: number
  readonly cpuMs: CpuTimes
}

export type Idling = Awaited<ReturnType<typeof watchIdle>>

export async function watchIdle(cluster: Cluster, windowMs: number) {
  const readTally = await cluster.startTally()
  const count = Math.ceil(windowMs / SLICE_MS)
  const slices: Slice[] = []
  let last = { at: performance.now(), cpuMs: cluster.readCpuMs() }
  while (slices.length < count) {
    await sleep(windowMs / count)
    const next = { at: performance.now(), cpuMs: cluster.readCpuMs() }
    const slice = { ms: next.at - last.at, cpuMs: subtract(next.cpuMs, last.cpuMs) }
    slices.push(slice)
    last = next
    say(`${cluster.label}: idle, part ${slices.length} of ${count}; ${describeCpu(slice.cpuMs)}`)
  }
  const tally = await readTally()
  say(`${cluster.label}: requests while idle: ${describeRequests(tally)}`)
  const driftIntervalMs = (windowMs * cluster.sets.length) / tally.driftChecks
  return { slices, fullLists: tally.fullLists, driftIntervalMs, resyncedLogins: tally.logins.secrets.size }
}

/** The last slices that together last about this long, or all. */
export const lastSlices = (slices: readonly Slice[], ms: number): readonly Slice[] =>
  slices.slice(-Math.round(ms / SLICE_MS))

/** The average CPU use of these processes together. */
export function toMillicores(slices: readonly Slice[], ...names: readonly (keyof CpuTimes)[]): number {
  const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0)
  const cpuMs = sum(slices.flatMap((slice) => names.map((name) => slice.cpuMs[name])))
  return (1000 * cpuMs) / sum(slices.map(({ ms }) => ms))
}
