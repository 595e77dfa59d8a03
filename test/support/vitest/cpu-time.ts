/** Measures the CPU time of each test file, with the programs that it starts. `tally.ts` records it. Linux only. */
import { readdirSync, readFileSync } from 'node:fs'
import { afterAll } from 'vitest'

declare module 'vitest' {
  interface TaskMeta {
    cpuSeconds?: number
  }
}

const TICKS_PER_SECOND = 100

interface Process {
  readonly pid: number
  readonly parent: number
  /** Its own time, and that of its children that have ended. */
  readonly ticks: number
}

/** See proc_pid_stat(5). Returns nothing if the process has ended meanwhile. */
function readProcess(pid: string): readonly Process[] {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
    const afterName = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
    const times = afterName.slice(11, 15).map(Number)
    return [{ pid: Number(pid), parent: Number(afterName[1]), ticks: sum(times) }]
  } catch {
    return []
  }
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, each) => total + each, 0)

function secondsSoFar(): number {
  const processes = readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .flatMap(readProcess)
  const withDescendants = ({ pid, ticks }: Process): number =>
    ticks + sum(processes.filter(({ parent }) => parent === pid).map(withDescendants))

  // The test node has its own process namespace, and runs one file at a time. There, all processes work for that file.
  const root = process.env.ON_TEST_NODE ? 1 : process.pid
  return sum(processes.filter(({ pid }) => pid === root).map(withDescendants)) / TICKS_PER_SECOND
}

const before = secondsSoFar()

// This hook is the first of its file, so it runs last, when the file's servers have ended.
// biome-ignore lint/correctness/noEmptyPattern: vitest reads a hook's fixtures from this pattern
afterAll(({}, file) => {
  file.meta.cpuSeconds = secondsSoFar() - before
})
