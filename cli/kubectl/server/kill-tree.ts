/** Kills a shell together with the programs that it has started. */
import { spawnSync } from 'node:child_process'

/** Kills the process group of a detached process. One that shares our group and terminal is searched for descendants. */
export function killTree(pid: number, isDetached: boolean): void {
  for (const target of isDetached ? [-pid] : withDescendants(pid)) {
    try {
      process.kill(target, 'SIGKILL')
    } catch {
      // It has exited already.
    }
  }
}

/** Without `ps`, this finds only the process itself. */
function withDescendants(root: number): ReadonlySet<number> {
  const { stdout } = spawnSync('ps', ['-A', '-o', 'pid=', '-o', 'ppid='], { encoding: 'utf8' })
  const processes = [...(stdout ?? '').matchAll(/(\d+) +(\d+)/g)]
  const found = new Set([root])
  for (const parent of found)
    for (const [, pid, ppid] of processes) if (Number(ppid) === parent) found.add(Number(pid))
  return found
}
