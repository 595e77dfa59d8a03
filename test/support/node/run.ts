/**
 * `npm run node -- [COMMAND…]` starts a Kubernetes node, runs the command (or a shell) beside it, and removes the node.
 * The node has its own mount, network and process namespaces, so the kernel cleans up however the run ends.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { report } from '../tools/cache.ts'
import { createCgroup, removeCgroups } from './cgroups.ts'
import { CONTAINED } from './images.ts'
import { prepareNode } from './prepare.ts'

/**
 * The first process of a namespace has to collect orphans, which a shell does and Node does not. It ends the other
 * processes itself and collects them too, because only then does their CPU time count for the run.
 */
const INIT = [
  'bash',
  '-c',
  '"$@"; code=$?; while kill -KILL -1 2>/dev/null; do sleep 0.1; done; exit $code',
  'init',
]

const SHELL = ['env', 'PS1=(test node; exit removes it) \\W\\$ ', 'bash', '--norc']

const command = process.argv.length > 2 ? process.argv.slice(2) : SHELL

async function run([name = '', ...args]: readonly string[], signal: NodeJS.Signals): Promise<void> {
  const child = spawn(name, args, { stdio: 'inherit' })
  for (const each of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(each, () => child.kill(signal))
  const [code] = await once(child, 'exit')
  process.exitCode = code ?? 1
}

async function onOwnNode(): Promise<void> {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) {
    throw new Error('the test node needs root on Linux. For another cluster, set KUBECONFIG and TEST_IMAGE')
  }
  if (process.env.KUBECONFIG) report('KUBECONFIG is ignored without TEST_IMAGE: starting the test node')
  const archives = await prepareNode()
  const settings = JSON.stringify({ archives, cgroup: await createCgroup() })
  const inside = [process.execPath, join(import.meta.dirname, 'inside.ts'), settings, ...command]
  await run(['setpriv', ...CONTAINED, '--net', ...INIT, ...inside], 'SIGKILL').finally(removeCgroups)
  report('the node is removed')
}

try {
  if (command[0]?.startsWith('-')) throw new Error('usage: npm run node [-- COMMAND…]')
  if (!process.env.TEST_IMAGE) await onOwnNode()
  else if (process.env.KUBECONFIG) await run(command, 'SIGTERM')
  else throw new Error('TEST_IMAGE needs KUBECONFIG too: name a cluster that you can throw away')
} catch (error) {
  console.error(
    `test cluster: ${error instanceof Error ? error.message : error} (see docs/contributing/testing.md)`,
  )
  process.exitCode = 1
}
