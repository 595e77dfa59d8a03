/** Process setup shared by `deliver` and `operator`: the probe port and graceful shutdown. */
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { hostname } from 'node:os'
import { serve } from '@hono/node-server'
import type { Hono } from 'hono'
import { IDLE_CONNECTION_MS } from '../../controllers/runtime/watch.ts'
import type { Fetch } from '../../src/core/deps.ts'
import { codeOf } from '../../src/core/error-code.ts'
import { createLog } from '../../src/core/log.ts'
import { sleep } from '../../src/core/time-limit.ts'
import { VERSION } from '../../src/version.ts'
import type { ControllerOptions } from '../flags/controllers.ts'
import { openCluster } from '../shared/cluster/connect.ts'
import { listenForStop, readSettings } from './process.ts'

/** How long a shutdown waits for running reconciliations. It is less than a pod's default grace period. */
const STOP_MS = 20_000

/** Returns a name for this instance: the hostname with a random suffix, so that it differs in each process. */
export const nameInstance = (): string => `${hostname()}-${randomUUID().slice(0, 8)}`

/** Reads the settings, listens for signals and opens the cluster. The log goes to `output`. */
export async function openControllerProcess(command: ControllerOptions, output: NodeJS.WritableStream) {
  const { cluster, namespaces, resyncMs } = command
  const { logLevel, listenAddress } = await readSettings()
  const now = () => Date.now()
  const log = createLog(logLevel, now, (line) => output.write(`${line}\n`))
  const signal = listenForStop()
  const access = await openCluster({ ...cluster, idleMs: IDLE_CONNECTION_MS })
  const fetch: Fetch = (request) => access.fetch(request)

  async function serveUntilStopped(
    createProbes: () => Hono,
    /** Resolves when the running reconciliations have finished. */
    finish: () => Promise<unknown>,
  ): Promise<void> {
    const port =
      command.port === undefined ? undefined : await listen(createProbes(), command.port, listenAddress)
    log('info', 'started', { version: VERSION, namespaces, port })
    if (!signal.aborted) await once(signal, 'abort')
    await Promise.race([finish(), sleep(STOP_MS)])
    log('info', 'stopped', {})
  }

  return { fetch, common: { now, log, signal, namespaces, resyncMs }, serveUntilStopped }
}

async function listen({ fetch }: Hono, port: number, address: string | undefined): Promise<number> {
  const server = serve({ fetch, port, overrideGlobalObjects: false, ...(address && { hostname: address }) })
  await once(server, 'listening').catch((error) => {
    throw new Error(`cannot listen on --port ${port} (${codeOf(error)})`)
  })
  return (server.address() as AddressInfo).port
}
