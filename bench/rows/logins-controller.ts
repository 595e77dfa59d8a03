/** The bundled Login controller or operator as a process, with the command and the memory limit of its manifest. Needs Linux. */
import { existsSync } from 'node:fs'
import { mkdir, readFile, rmdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseAllDocuments } from 'yaml'
import { startProgram } from '../../test/support/processes/program.ts'
import { ROOT } from '../../test/support/root.ts'
import type { Figure } from '../figures.ts'
import { imageFlags } from '../image-flags.ts'
import type { Bench } from '../measure.ts'
import { workFolder } from '../servers.ts'

/** Makes a cgroup below this process's. Undefined if the machine does not allow that. */
async function createCgroup(bench: Bench, mebibytes: number): Promise<string | undefined> {
  const own = await readFile('/proc/self/cgroup', 'utf8')
  const [v1, v2] = [/^\d+:memory:(.*)/m.exec(own)?.[1], /^0::(.*)/m.exec(own)?.[1] ?? '']
  const parent = v1 === undefined ? join('/sys/fs/cgroup', v2) : join('/sys/fs/cgroup/memory', v1)
  const folder = join(parent, `mintonce-bench-${process.pid}`)
  try {
    await mkdir(folder)
    bench.atEnd(() => rmdir(folder))
    const file = v1 === undefined ? 'memory.max' : 'memory.limit_in_bytes'
    await writeFile(join(folder, file), `${mebibytes}M`, { flag: 'r+' })
    return folder
  } catch {
    return undefined
  }
}

export async function startLimitedController(
  bench: Bench,
  kubeconfig: string,
  component: 'logins' | 'operator' = 'logins',
) {
  const program = component === 'logins' ? 'the Login controller' : 'the operator'
  const [manifest] = parseAllDocuments(
    await readFile(join(ROOT, `deploy/${component}/deployment.yaml`), 'utf8'),
  )
  const [{ command, env = [], resources }] = manifest?.toJS().spec.template.spec.containers ?? []
  const limit = Number.parseInt(resources.limits.memory, 10)
  const cgroup = await createCgroup(bench, limit)
  const node: readonly [string, ...string[]] = cgroup
    ? ['/bin/sh', '-c', 'echo $$ > "$0/cgroup.procs" && exec "$@"', cgroup, process.execPath]
    : [process.execPath]
  // The manifest's command replaces the image's entry point, so only the image's variables count.
  const [imageOptions = ''] = await imageFlags()
  // A resync would open the Login controller's watches at a random point of the row.
  const flags = component === 'logins' ? ['--resync=1h'] : []
  const controller = await startProgram(
    [...node, ...command.slice(1), `--kubeconfig=${kubeconfig}`, '--port=0', ...flags],
    {
      cwd: await workFolder(bench),
      env: {
        MINTONCE_LISTEN_ADDRESS: '127.0.0.1',
        MALLOC_MMAP_THRESHOLD_: '131072',
        // Without a cgroup, Node would size its heap for the whole machine.
        NODE_OPTIONS: cgroup ? imageOptions : `${imageOptions} --max-old-space-size=${limit}`,
        ...Object.fromEntries(env.map(({ name, value }: Record<string, string>) => [name, value])),
      },
      ready: /"started"/,
    },
  )
  bench.atEnd(controller.stop)
  const status = `/proc/${controller.pid}/status`

  async function awaitDeath(): Promise<never> {
    while (existsSync(status)) await sleep(500)
    throw new Error(`${program} has ended, perhaps out of memory:\n${controller.output().slice(-2000)}`)
  }

  /** Throws above the limit. Resident memory also counts the shared pages of Node's binary, so it is the stricter test. */
  async function measureMemory(): Promise<Figure> {
    const peak = Number(/VmHWM:\s+(\d+)/.exec(await readFile(status, 'utf8'))?.[1]) / 1024
    if (peak > limit) throw new Error(`${program} needed ${peak.toFixed(0)} MiB, and its limit is ${limit}`)
    const against = cgroup ? 'its limit, in a cgroup' : 'its limit, not enforced'
    return {
      what: `${program}'s peak memory in this row`,
      against,
      unit: 'MiB',
      ours: [peak],
      baseline: [limit],
    }
  }

  return { death: awaitDeath(), measureMemory, output: controller.output }
}
