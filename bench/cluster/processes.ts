/** CPU time and memory from /proc. */
import { readdirSync, readFileSync } from 'node:fs'

/** USER_HZ is 100 on Linux. */
const TICK_MS = 10

/** Empty if the process has ended. */
function read(pid: number | string, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8')
  } catch {
    return ''
  }
}

/** See proc_pid_stat(5). The CPU time includes threads and children that have ended. */
function readStat(pid: number | string) {
  const fields = read(pid, 'stat')
    .replace(/^.*\) /s, '')
    .split(' ')
    .map(Number)
  const ticks = fields.slice(11, 15).reduce((sum, each) => sum + each, 0)
  return { parent: fields[1], cpuMs: ticks * TICK_MS }
}

/** Undefined if the process has ended. */
export function readProcess(pid: number) {
  const { cpuMs } = readStat(pid)
  const status = read(pid, 'status')
  const mibOf = (field: string) => Number(new RegExp(`${field}:\\s+(\\d+)`).exec(status)?.[1]) / 1024
  if (Number.isNaN(mibOf('VmHWM'))) return undefined
  // At a memory limit, the kernel drops the pages of files, such as Node's executable, before it kills the process.
  return { cpuMs, peakMiB: mibOf('VmHWM'), unreclaimableMiB: mibOf('VmHWM') - mibOf('RssFile') }
}

export const parentOf = (pid: number): number => Number(readStat(pid).parent)

const childrenOf = (pid: number): readonly string[] =>
  readdirSync('/proc').filter((name) => /^\d+$/.test(name) && readStat(name).parent === pid)

/** The child of this process whose command line contains the text. */
export const findChild = (text: string): number =>
  Number(childrenOf(process.pid).find((pid) => read(pid, 'cmdline').includes(text)))

/** The CPU time of a process and its children, including those that have exited. */
export function readFamilyCpuMs(pid: number): number {
  const family = [pid, ...childrenOf(pid)].map(readStat)
  // The time of a child that exits during the reads moves to the parent, which has already been read.
  if (family.slice(1).some(({ parent }) => parent !== pid)) return readFamilyCpuMs(pid)
  return family.reduce((sum, { cpuMs }) => sum + cpuMs, 0)
}
