import { existsSync } from 'node:fs'
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { command } from '../processes/command.ts'
import { isRunning } from '../tools/cache.ts'

const PREFIX = 'mintonce-node.'

/**
 * Four times the default, for cgroups v1 and v2. With the default, all pods together count as one of the machine's busy
 * processes. A pod without a CPU request, such as a database, then gets almost nothing while the mint service is busy.
 */
const CPU_WEIGHT = { 'cpu.shares': 4096, 'cpu.weight': 400 }

/** One for each controller with cgroups v1, a single one with v2. */
const hierarchies = async (): Promise<readonly string[]> =>
  (await readFile('/proc/mounts', 'utf8')).match(/\S+(?= cgroup2? rw)/g) ?? []

const UNIFIED_ROOT = '/sys/fs/cgroup'

/** With cgroups v2, a kubelet does not start unless its cgroup has these. systemd does not enable `hugetlb`. */
const KUBELET_CONTROLLERS = ['cpu', 'cpuset', 'hugetlb', 'memory', 'pids']

async function enableControllers(): Promise<void> {
  const list = join(UNIFIED_ROOT, 'cgroup.controllers')
  if (!existsSync(list)) return
  const available = (await readFile(list, 'utf8')).split(/\s+/)
  for (const name of KUBELET_CONTROLLERS.filter((each) => available.includes(each)))
    await writeFile(join(UNIFIED_ROOT, 'cgroup.subtree_control'), `+${name}`)
}

/** A kubelet kills the pods that it does not know under its cgroup, so each node gets a separate one. */
export async function createCgroup(): Promise<string> {
  await removeCgroups()
  await enableControllers()
  const name = `/${PREFIX}${process.pid}`
  for (const root of await hierarchies()) {
    await mkdir(join(root, name), { recursive: true })
    for (const file of ['cpuset.cpus', 'cpuset.mems'].filter((each) => existsSync(join(root, each)))) {
      await writeFile(join(root, name, file), await readFile(join(root, file)))
    }
    for (const [file, weight] of Object.entries(CPU_WEIGHT)) {
      const path = join(root, name, file)
      if (existsSync(path)) await writeFile(path, String(weight))
    }
  }
  return name
}

/** Removes the cgroups of this run, and those that a killed run left. */
export async function removeCgroups(): Promise<void> {
  for (const root of await hierarchies()) {
    for (const name of (await readdir(root)).filter((each) => each.startsWith(PREFIX))) {
      const pid = Number(name.slice(PREFIX.length))
      if (pid === process.pid || !isRunning(pid)) await remove(join(root, name))
    }
  }
}

/** A cgroup is busy until the kernel has ended its last process. */
async function remove(path: string): Promise<void> {
  for (let tries = 0; tries < 100 && existsSync(path); tries += 1) {
    const { code } = await command('find', [path, '-type', 'd', '-delete'])
    if (code !== 0) await sleep(100)
  }
}
