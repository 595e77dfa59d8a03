/** Connects `mintonce import` to the cluster of a kubeconfig, and to the plugin's tunnel. */

import { createClient } from '../../client/client.ts'
import { openCluster } from '../../cluster/connect.ts'
import { sleep } from '../../core/time-limit.ts'
import { runImportCommand } from '../../import/commands.ts'
import type { Route } from '../../import/connect.ts'
import { ImportError } from '../../import/findings.ts'
import { serversThrough } from '../../import/open-server.ts'
import type { ImportServices } from '../../import/services.ts'
import { KUBE_ORIGIN } from '../../k8s/send.ts'
import { KubectlError } from '../../kubectl/exit-codes.ts'
import { AGGREGATED_GROUP } from '../../kubectl/flags.ts'
import { openKubectl } from '../../kubectl/kubectl.ts'
import { TunnelError } from '../../kubectl/tunnel/port-forward.ts'
import { openTunnel } from '../../kubectl/tunnel/tunnel.ts'
import type { ImportCommand } from '../flags/import.ts'
import { complain, print } from './process.ts'
import { startProgress } from './progress.ts'

/** Returns the exit code. */
export async function runImport(command: ImportCommand): Promise<number> {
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
  const progress = startProgress()
  const services: ImportServices = {
    print,
    complain,
    fetch,
    sleep,
    now: Date.now,
    progress: progress.report,
    mintonce: createClient({ baseUrl: KUBE_ORIGIN, fetch, group: AGGREGATED_GROUP }),
    namespace: access.namespace,
    cluster: command.cluster,
    withServer: serversThrough(reachService),
  }
  return runImportCommand(command, services).finally(progress.stop)
}
