/** What a row is, and how it takes its samples. */
import { readdir, readFile } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Line, Pairs } from './figures.ts'

export interface Row {
  (bench: Bench): Promise<readonly Line[]>
  /** For a row that needs longer than `ROW_LIMIT_MINUTES`. */
  limitMinutes?: number
}

export interface Bench {
  readonly isQuick: boolean
  /** Names the current step in the progress lines. */
  readonly doing: (step: string) => void
  /** Registers a clean-up for the end of this row. */
  readonly atEnd: (work: () => unknown) => void
}

/** What running a row reports: any number of steps, then its figures or an error. */
export type Report = { readonly row: string } & (
  | { readonly step: string }
  | { readonly figures: readonly Line[] }
  | { readonly error: string }
)

/** Far longer than most rows take on a busy machine. */
const ROW_LIMIT_MINUTES = 20

/** Runs the rows in turn. A row that throws or hangs does not stop the others. */
export async function runRows(
  rows: readonly (readonly [name: string, run: Row])[],
  isQuick: boolean,
  report: (report: Report) => void,
): Promise<void> {
  for (const [row, run] of rows) {
    const fail = (error: unknown) => report({ row, error: (error as Error).stack ?? String(error) })
    const cleanUps: (() => unknown)[] = []
    const doing = (step: string) => report({ row, step })
    let abort = (_error: Error) => {}
    const aborted = new Promise<never>((_, reject) => {
      abort = reject
    })
    const minutes = run.limitMinutes ?? ROW_LIMIT_MINUTES
    const limit = setTimeout(
      abort,
      minutes * 60_000,
      new Error(`the row did not end within ${minutes} minutes`),
    )
    process.on('uncaughtException', abort)
    doing('preparing')
    await Promise.race([run({ isQuick, doing, atEnd: (work) => cleanUps.unshift(work) }), aborted]).then(
      (figures) => report({ row, figures }),
      fail,
    )
    for (const cleanUp of cleanUps) await Promise.resolve().then(cleanUp).catch(fail)
    process.off('uncaughtException', abort)
    clearTimeout(limit)
  }
}

interface Plan {
  /** `--quick` runs one round. */
  readonly rounds: number
  /** Extra rounds to discard. `--quick` runs one at most. */
  readonly warmUp?: number
  /** A pause after each sample, so that background work such as an Event can finish. */
  readonly pauseMs?: number
  readonly beforeRound?: () => Promise<unknown>
}

/** Samples every side in each round. They take turns to go first, because each affects the timing of the next. */
export async function inRounds<Side extends string, Sample>(
  { isQuick, doing }: Bench,
  { rounds, warmUp = 1, pauseMs = 0, beforeRound }: Plan,
  sides: Readonly<Record<Side, () => Promise<Sample>>>,
): Promise<Record<Side, Sample[]>> {
  const [skipped, count] = isQuick ? [Math.min(1, warmUp), 1] : [warmUp, rounds]
  const names = Object.keys(sides) as Side[]
  const samples = Object.fromEntries(names.map((side) => [side, [] as Sample[]])) as Record<Side, Sample[]>
  for (let round = 1 - skipped; round <= count; round += 1) {
    doing(round < 1 ? 'warming up' : `round ${round} of ${count}`)
    await beforeRound?.()
    const first = (round - 1) % names.length
    for (const side of [...names.slice(first), ...names.slice(0, first)]) {
      const sample = await sides[side]()
      if (round >= 1) samples[side].push(sample)
      await sleep(pauseMs)
    }
  }
  return samples
}

export const inPairs = <Sample>(
  bench: Bench,
  plan: Plan,
  { ours, baseline }: Readonly<Record<keyof Pairs, () => Promise<Sample>>>,
): Promise<Pairs<Sample>> => inRounds(bench, plan, { ours, baseline })

/** One field of every sample. */
export const field = <Key extends string>(
  { ours, baseline }: Pairs<Record<Key, number>>,
  key: Key,
): Pairs => ({
  ours: ours.map((sample) => sample[key]),
  baseline: baseline.map((sample) => sample[key]),
})

/** Prints a progress line. */
export const say = (text: string): void => console.error(`bench: ${process.uptime().toFixed(0)} s: ${text}`)

/** Milliseconds that `work` takes. */
export async function timed(work: () => Promise<unknown>): Promise<number> {
  const start = performance.now()
  await work()
  return performance.now() - start
}

/** Resident memory. Needs Linux. */
export async function mebibytes(pid: number): Promise<number> {
  return Number(/VmRSS:\s+(\d+)/.exec(await readFile(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024
}

/** The first number in a thread's `schedstat` is its time on a CPU, in nanoseconds. */
export async function readCpuMs(pids: readonly number[]): Promise<number> {
  let nanoseconds = 0
  for (const pid of pids)
    for (const thread of await readdir(`/proc/${pid}/task`))
      nanoseconds += Number.parseInt(await readFile(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10)
  return nanoseconds / 1e6
}

export async function until(what: string, isSo: () => unknown): Promise<void> {
  for (const end = performance.now() + 120_000; !(await isSo()); await sleep(20))
    if (performance.now() > end) throw new Error(`not within two minutes: ${what}`)
}

/** Waits for both even if one fails, so that the other cannot start servers after the cleanup. */
export async function whenBoth<T>(first: Promise<T>, second: Promise<T>): Promise<readonly [T, T]> {
  await Promise.allSettled([first, second])
  return Promise.all([first, second])
}

/** Starts something that rows share when the first one needs it. It ends with the process. */
export function shared<T>(start: (bench: Bench) => Promise<T>): (bench: Bench) => Promise<T> {
  let started: Promise<T> | undefined
  return (bench) => {
    started ??= start(bench)
    return started
  }
}

export const numbered = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, index) => `${prefix}${index}`)

export const AT_ONCE = 8

/** Works on `AT_ONCE` items at a time. */
export async function forEach<T>(items: readonly T[], work: (item: T) => Promise<unknown>): Promise<void> {
  const left = items.values()
  const worker = async () => {
    for (const item of left) await work(item)
  }
  await Promise.all(Array.from({ length: AT_ONCE }, worker))
}
