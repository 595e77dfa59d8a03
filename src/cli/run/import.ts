/** Connects `mintonce import` to the cluster of a kubeconfig, and to the plugin's tunnel. */

import { createClient } from '../../client/client.ts'
import { sleep } from '../../core/time-limit.ts'
import { KUBE_ORIGIN } from '../../k8s/send.ts'
import { AGGREGATED_GROUP } from '../../kubectl/flags.ts'
import type { ImportCommand } from '../flags/import.ts'
import { runImportCommand } from '../import/commands.ts'
import { serversThrough } from '../import/open-server.ts'
import type { ImportServices } from '../import/services.ts'
import { openCluster } from '../shared/cluster/connect.ts'
import { complain, print } from './process.ts'
import { startProgress } from './progress.ts'
import { tunnelsThrough } from './tunnel.ts'

/** Returns the exit code. */
export async function runImport(command: ImportCommand): Promise<number> {
  const access = await openCluster(command.cluster)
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
    withServer: serversThrough(tunnelsThrough(command.cluster)),
  }
  return runImportCommand(command, services).finally(progress.stop)
}
