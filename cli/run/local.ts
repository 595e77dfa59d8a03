/** `mintonce dev`: connects `cli/local-server` to a cluster or to the sandbox. */

import type { Config } from '../../src/config/config.ts'
import { type Send, sendOver } from '../../src/k8s/send.ts'
import type { App } from '../../src/node/server.ts'
import type { DevCommand } from '../flags/local.ts'
import { clusterBanner, type Endpoint, sandboxBanner } from '../local-server/banner.ts'
import { extraGroupOf, listen, warnUnlessReady } from '../local-server/dev.ts'
import { type ClusterOptions, openCluster } from '../shared/cluster/connect.ts'
import { exitOnSignal, print, printError, readSettings } from './process.ts'

/** What `dev` serves: a cluster, the sandbox, or the sandbox with a database. */
interface Backend {
  readonly send: Send
  readonly addWebUi?: (app: App) => App
  readonly banner: (endpoint: Endpoint) => string
  readonly close?: () => Promise<void>
}

/** Starts the local mint service. Resolves once it listens and its readiness has been checked. */
export async function runDev(command: DevCommand, rolesFolder: URL): Promise<void> {
  const { cluster } = command
  const config = await readSettings()
  exitOnSignal()
  const { send, addWebUi, banner, close } = await (cluster
    ? openRealCluster(cluster)
    : openSandbox(command, config, rolesFolder))
  if (config.frontProxy || config.admission || config.metricsPort !== undefined) {
    printError('dev ignores MINTONCE_FRONT_PROXY, MINTONCE_ADMISSION_PORT and MINTONCE_METRICS_PORT')
  }
  const { group, audiences } = config
  const extraGroup = cluster ? group : extraGroupOf(config)
  const { origin } = await listen(config, send, { addWebUi, extraGroup }).catch(async (error) => {
    await close?.()
    throw error
  })
  print(banner({ origin, group, audiences, hasWebUi: addWebUi !== undefined }))
  await warnUnlessReady(origin, printError)
}

async function openRealCluster(options: ClusterOptions): Promise<Backend> {
  const cluster = { ...(await openCluster(options)), path: options.path }
  return { send: cluster.send, banner: (endpoint) => clusterBanner(endpoint, cluster) }
}

async function openSandbox(
  { paths, database }: DevCommand,
  config: Config,
  rolesFolder: URL,
): Promise<Backend> {
  const { readManifests } = await import('../local-server/manifests/read.ts')
  const manifests = await readManifests(paths, { webhooks: { hosts: config.webhookHosts }, printError })
  const options = { config, rolesFolder, manifests, printError }
  if (database) {
    const { openWithDatabase } = await import('../local-server/database/dev.ts')
    return openWithDatabase(options)
  }
  const { openShowcase } = await import('../local-server/showcase.ts')
  const { kube, addWebUi, accounts } = await openShowcase(options)
  return { send: sendOver(kube), addWebUi, banner: (endpoint) => sandboxBanner(endpoint, accounts) }
}
