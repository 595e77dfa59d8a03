/** Connects `mintonce import` to the cluster of a kubeconfig, and to the plugin's tunnel. */

import { createClient } from '../../src/client/client.ts'
import { sleep } from '../../src/core/time-limit.ts'
import { KUBE_ORIGIN } from '../../src/k8s/send.ts'
import type { ImportCommand } from '../flags/import.ts'
import { runImportCommand } from '../import/commands.ts'
import { serversThrough } from '../import/open-server.ts'
import type { ImportServices } from '../import/services.ts'
import { openCluster } from '../shared/cluster/connect.ts'
import { openMintService, readServer } from './mint-service.ts'
import { print, printError } from './process.ts'
import { startProgress } from './progress.ts'
import { tunnelsThrough } from './tunnel.ts'

/** Runs `import` or one of its subcommands, and returns the exit code. */
export async function runImport(command: ImportCommand): Promise<number> {
  const server = command.mintService && readServer(command.mintService, { isRequired: true })
  const access = await openCluster(command.cluster)
  const fetch = (request: Request) => access.fetch(request)
  const mintService = await openMintService(server, { ...command.cluster, fetch })
  const progress = startProgress()
  const services: ImportServices = {
    print,
    printError,
    fetch,
    sleep,
    now: Date.now,
    progress: progress.report,
    mintonce: createClient({ baseUrl: KUBE_ORIGIN, fetch: mintService.fetch, group: mintService.group }),
    serverCheck: mintService.serverCheck,
    namespace: access.namespace,
    cluster: command.cluster,
    withServer: serversThrough(tunnelsThrough(command.cluster)),
  }
  const code = await runImportCommand(command, services).finally(progress.stop).finally(mintService.close)
  if (code !== 0) await mintService.advise()
  return code
}
