/** Connects `mintonce import` to the cluster of a kubeconfig, and to the plugin's tunnel. */

import { openCluster } from '../../cluster/connect.ts'
import type { Route } from '../../import/connect.ts'
import { ImportError } from '../../import/findings.ts'
import { runImport } from '../../import/import.ts'
import { inspectServer } from '../../import/inspect.ts'
import { KubectlError } from '../../kubectl/exit-codes.ts'
import { openKubectl } from '../../kubectl/kubectl.ts'
import { TunnelError } from '../../kubectl/tunnel/port-forward.ts'
import { openTunnel } from '../../kubectl/tunnel/tunnel.ts'
import type { ImportCommand } from '../flags/import.ts'
import { complain, print } from './process.ts'

/** Returns the exit code. */
export async function runImportCommand(command: ImportCommand): Promise<number> {
  const { path, context } = command.cluster
  const flags = [...(path ? [`--kubeconfig=${path}`] : []), ...(context ? [`--context=${context}`] : [])]
  const access = await openCluster(command.cluster)

  async function reachService({ forward, namespace }: Route) {
    const kubectl = await openKubectl(flags)
    const failure = `the Service ${namespace}/${forward.resource.replace('svc/', '')} cannot be reached through a tunnel`
    if (!kubectl)
      throw new ImportError(`${failure}: install kubectl, or give a --host that this machine can reach`)
    const describe = (error: KubectlError) =>
      `${failure}: ${error instanceof TunnelError ? error.reason : error.message}`
    const report = (error: KubectlError) => complain(describe(error))
    return openTunnel(forward, { kubectl, namespace, flags }, report).catch((error: unknown) => {
      if (!(error instanceof KubectlError)) throw error
      const advice =
        "Check --host and --port, that the server's pod runs, and that you may create pods/portforward"
      throw new ImportError(`${describe(error)}. ${advice}`)
    })
  }
  const fetch = (request: Request) => access.fetch(request)
  return runImport(command, {
    print,
    complain,
    fetch,
    namespace: access.namespace,
    kubectlFlags: flags,
    inspect: (target) => inspectServer(target, reachService),
  })
}
