/** `mintonce ui`: connects the web UI to a cluster, to the mint service at `--server`, or to both. */

import { type Credential, createClient } from '../../src/client/client.ts'
import { toFetch } from '../../src/client/exchange.ts'
import type { Fetch } from '../../src/core/deps.ts'
import { visible } from '../../src/core/text.ts'
import { KUBE_ORIGIN } from '../../src/k8s/send.ts'
import type { UiCommand } from '../flags/local.ts'
import { openKubectlOrDirect } from '../kubectl/open.ts'
import { isServerFailure } from '../kubectl/server/error.ts'
import { findNamedCluster } from '../kubectl/server/named-cluster.ts'
import { AGGREGATED_GROUP } from '../kubectl/server/options.ts'
import { serveUi } from '../local-server/ui.ts'
import { type ClusterOptions, openCluster, toKubectlFlags } from '../shared/cluster/connect.ts'
import { openServer, printKnativeAdvice, readServer } from './mint-service.ts'
import { exitOnSignal, print, printError, UsageError } from './process.ts'

/** Starts the web UI. Resolves when its server listens. */
export async function runUi(command: UiCommand): Promise<void> {
  const choice = readServer(command.server, { isRequired: true })
  exitOnSignal()
  const common = { ...command, print, printError }
  if (!choice) {
    const { context, fetch } = await openCluster(command.cluster)
    const group = command.group ?? AGGREGATED_GROUP
    await serveUi({
      ...common,
      group,
      caller: { from: 'kubeconfig', context },
      mintService: fetch,
      cluster: fetch,
    })
    await printKnativeAdvice(fetch, group)
    return
  }

  const cluster = await openOptionalCluster(command.cluster)
  const server = await openServer(choice, command.cluster)
  const group = command.group ?? choice.group
  const mintService = toFetch(server.exchange)
  try {
    const credentials = await requireWorkingServer(
      mintService,
      group,
      command.namespace ?? cluster?.namespace,
    )
    if (!server.isTunneled) await checkNamedCluster(command, choice.url, credentials)
    const caller = { from: 'server', url: choice.url, context: cluster?.context } as const
    await serveUi({ ...common, group, caller, mintService, cluster: cluster?.fetch })
  } catch (error) {
    server.close()
    throw error
  }
}

/**
 * Reports a wrong address or token in the terminal, where it was given. A missing permission is left to the web UI.
 * Returns the first Credentials of the namespace.
 */
async function requireWorkingServer(fetch: Fetch, group: string, namespace = 'default') {
  const listed = await createClient({ baseUrl: KUBE_ORIGIN, fetch, group }).list(namespace, { limit: 5 })
  if (!listed.ok && isServerFailure(listed.failure)) throw new Error(visible(listed.failure.message))
  return listed.ok ? listed.value.items : []
}

/** Stops if a flag names another cluster than that of the server, to which the web UI sends every revocation. */
async function checkNamedCluster(command: UiCommand, url: string, credentials: readonly Credential[]) {
  const flags = toKubectlFlags(command.cluster)
  const open = () => openKubectlOrDirect(flags)
  const named = findNamedCluster({ url, given: command.server, env: process.env, flags, open })
  const warning = await named?.check(async () => credentials).catch(rethrowAsUsageError)
  if (warning) printError(visible(warning))
}

function rethrowAsUsageError({ message }: Error): never {
  const lines = message.replace(/^error: /, '').split('\n')
  throw new UsageError(lines.map(visible).join('\n'))
}

/**
 * Opens the cluster, or warns and returns undefined if that fails, because the accounts need only the server. A failure
 * is fatal if the user has named the cluster.
 */
function openOptionalCluster(options: ClusterOptions) {
  return openCluster(options).catch((error: Error) => {
    if (options.path ?? options.context) throw error
    printError(`Logins and AccountSets are not shown, because ${error.message}`)
    return undefined
  })
}
