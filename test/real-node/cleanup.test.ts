import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { removeCgroups } from '../support/node/cgroups.ts'
import { IMAGES } from '../support/node/images.ts'
import { succeed } from '../support/processes/command.ts'
import { startProgram } from '../support/processes/program.ts'

const machine = () => ({
  mounts: readFileSync('/proc/self/mounts', 'utf8'),
  devices: readdirSync('/sys/class/net'),
  settings: ['vm/overcommit_memory', 'kernel/panic', 'net/ipv4/ip_forward'].map((name) =>
    readFileSync(`/proc/sys/${name}`, 'utf8'),
  ),
})

const processesIn = (namespace: string | undefined) =>
  readdirSync('/proc').filter((pid) => {
    try {
      return readlinkSync(`/proc/${pid}/ns/net`) === namespace
    } catch {
      return false
    }
  })

test('a node that is killed while a pod runs leaves no process, mount or network device', async () => {
  const before = machine()
  const script = `kubectl run it --image=${IMAGES.smallest} && kubectl wait --for=condition=Ready --timeout=3m pod/it &&
    readlink /proc/self/ns/net && sleep 600`
  const { pid, found } = await startProgram(
    [process.execPath, join(import.meta.dirname, '../support/node/run.ts'), 'sh', '-c', script],
    {
      env: { ...(process.env as Record<string, string>), TEST_IMAGE: '', TEST_NODE_IMAGES: IMAGES.smallest },
      ready: /net:\[\d+\]/,
    },
  )
  const cgroups = () => succeed('find', ['/sys/fs/cgroup', '-maxdepth', '2', '-name', `mintonce-node.${pid}`])
  expect(processesIn(found[0])).not.toEqual([])
  expect(await cgroups()).not.toBe('')

  process.kill(pid, 'SIGKILL')
  await expect.poll(() => processesIn(found[0]), { timeout: 60_000 }).toEqual([])
  expect(machine()).toEqual(before)
  // The next start does this. Only empty cgroups can be removed, so the pod's processes are gone too.
  await expect.poll(() => removeCgroups().then(cgroups), { timeout: 60_000 }).toBe('')
})
