/** Milliseconds of CPU that this thread has used. Unlike a clock, it stands still while other programs run. */
export function cpuTime(): number {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1000
}
