/** `mintonce dev` and `mintonce ui`: connect `src/cli/local-server` to a cluster or to the sandbox. */

import type { Config } from '../../config/config.ts'
import type { Send } from '../../k8s/send.ts'
import type { App } from '../../node/server.ts'
import type { DevCommand, UiCommand } from '../flags/local.ts'
import { invitationOf, listen, sandboxGroupOf, warnUnlessReady } from '../local-server/dev.ts'
import { openCluster } from '../shared/cluster/connect.ts'
import { complain, exitOnSignal, print, readSettings } from './process.ts'

/** What `dev` serves: a cluster, the sandbox, or the sandbox with a database. */
interface Backend {
  readonly send: Send
  readonly addWebUi?: (app: App) => App
  readonly invite?: typeof invitationOf
  readonly close?: () => Promise<void>
}

/** Resolves when the server listens. */
export async function runDev({ cluster: options, database }: DevCommand, rolesFolder: URL): Promise<void> {
  const config = await readSettings()
  const cluster = options && { ...(await openCluster(options)), path: options.path }
  exitOnSignal()
  const backend: Backend = cluster
    ? { send: cluster.send }
    : await (database ? openSandboxWithDatabase : openSandbox)(config, rolesFolder)
  const { send, addWebUi, invite = invitationOf, close } = backend
  if (config.frontProxy || config.admission || config.metricsPort !== undefined) {
    complain('dev ignores MINTONCE_FRONT_PROXY, MINTONCE_ADMISSION_PORT and MINTONCE_METRICS_PORT')
  }
  const group = cluster ? config.group : sandboxGroupOf(config)
  const { origin } = await listen(config, send, { addWebUi, extraGroup: group }).catch(async (error) => {
    await close?.()
    throw error
  })
  print(invite({ origin, group, audiences: config.audiences, cluster }))
  await warnUnlessReady(origin, complain)
}

async function openSandbox(config: Config, rolesFolder: URL) {
  const { openShowcase } = await import('../local-server/showcase.ts')
  return openShowcase(config, rolesFolder)
}

async function openSandboxWithDatabase(config: Config, rolesFolder: URL) {
  const { openWithDatabase } = await import('../local-server/database/dev.ts')
  return openWithDatabase(config, rolesFolder)
}

/** Resolves when the server listens. */
export async function runUi(command: UiCommand): Promise<void> {
  const { serveUi } = await import('../local-server/ui.ts')
  exitOnSignal()
  const { context, fetch } = await openCluster(command.cluster)
  await serveUi({ ...command, context, fetch, print, complain })
}
