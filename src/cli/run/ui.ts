/** `mintonce ui`: connects the web UI to a cluster, to the mint service at `--server`, or to both. */

import { AGGREGATED_GROUP } from '../../kubectl/server/options.ts'
import type { UiCommand } from '../flags/local.ts'
import { serveUi } from '../local-server/ui.ts'
import { type ClusterOptions, openCluster } from '../shared/cluster/connect.ts'
import { openServer, printKnativeAdvice, readServer } from './mint-service.ts'
import { complain, exitOnSignal, print } from './process.ts'

/** Resolves when the server listens. */
export async function runUi(command: UiCommand): Promise<void> {
  const choice = readServer(command.server, { isRequired: true })
  exitOnSignal()
  const common = { ...command, print, complain }
  if (!choice) {
    const { context, fetch, namespace } = await openCluster(command.cluster)
    const group = command.group ?? AGGREGATED_GROUP
    await serveUi({
      ...common,
      group,
      caller: { from: 'kubeconfig', context },
      mintService: fetch,
      cluster: fetch,
    })
    return printKnativeAdvice(fetch, group, command.namespace ?? namespace)
  }

  const cluster = await openOptionalCluster(command.cluster)
  const server = await openServer(choice, command.cluster)
  await serveUi({
    ...common,
    group: command.group ?? choice.group,
    caller: { from: 'server', url: choice.url, context: cluster?.context },
    mintService: (request) => server.fetch(request),
    cluster: cluster?.fetch,
  }).catch((error: unknown) => {
    server.close()
    throw error
  })
}

/** The accounts need only the server. A cluster that the user has named must work. */
function openOptionalCluster(options: ClusterOptions) {
  return openCluster(options).catch((error: Error) => {
    if (options.path ?? options.context) throw error
    complain(`Logins and AccountSets are not shown, because ${error.message}`)
    return undefined
  })
}
