/** `mintonce deliver`: connects the Login controller to a cluster, to the mint service and to this process. */

import { withUserAgent } from '../../controllers/k8s/client.ts'
import {
  isLoginReady,
  type LoginControllerOptions,
  runOnce,
  startLoginController,
} from '../../controllers/logins/controller.ts'
import { createLoginMetrics } from '../../controllers/logins/metrics.ts'
import { IDLE_CONNECTION_MS } from '../../controllers/runtime/watch.ts'
import { createClient } from '../../src/client/client.ts'
import { timeLimit } from '../../src/core/time-limit.ts'
import { createHttpsClient } from '../../src/k8s/node-https.ts'
import { KUBE_ORIGIN } from '../../src/k8s/send.ts'
import type { DeliverCommand } from '../flags/controllers.ts'
import { openTokenFile, readCaFile } from '../kubectl/server/files.ts'
import type { ServerWithTokenFile } from '../kubectl/server/options.ts'
import { formatColumns } from '../shared/columns.ts'
import { nameInstance, openControllerProcess } from './controller-process.ts'
import { print } from './process.ts'

/** Runs the Login controller until it is stopped, or until `--once` is done. Returns the exit code. */
export async function runDeliver(command: DeliverCommand): Promise<number> {
  const { server, group, consent, skipsIdleLogins, timeoutMs } = command
  // With --once, standard output is for the result.
  const output = timeoutMs === undefined ? process.stdout : process.stderr
  const { fetch, common, serveUntilStopped } = await openControllerProcess(command, output)
  const metrics = createLoginMetrics(common.now)
  const options: LoginControllerOptions = {
    ...common,
    fetch: withUserAgent(fetch, 'mintonce-logins'),
    mintonce: createClient({
      group,
      ...(server ? await reachServer(server) : { baseUrl: KUBE_ORIGIN, fetch }),
    }),
    consent,
    controllerId: nameInstance(),
    onDelivery: metrics.onDelivery,
    watchedGroup: server ? undefined : group,
    skipsIdleLogins,
  }
  if (timeoutMs !== undefined) return deliverOnce(options, timeoutMs)

  const controller = startLoginController(options)
  await serveUntilStopped(() => metrics.createApp(controller), controller.finishRunning)
  return 0
}

async function deliverOnce(options: LoginControllerOptions, timeoutMs: number) {
  const { signal, abort } = timeLimit(timeoutMs, options.signal)
  const states = [...(await runOnce({ ...options, signal }).finally(abort))]
  const rows = states.map(([login, state]) => [login, state?.reason ?? 'NotStarted', state?.message ?? ''])
  print(rows.length > 0 ? formatColumns([['LOGIN', 'REASON', 'MESSAGE'], ...rows]) : 'no Logins found')
  // A mistyped namespace must not leave a pipeline green.
  return states.length > 0 && states.every(([, state]) => isLoginReady(state)) ? 0 : 1
}

/**
 * Returns the client options for the mint service at `--server`. The controller runs where an administrator has put it,
 * so it calls any URL directly.
 */
async function reachServer({ url, tokenFile, caFile }: ServerWithTokenFile) {
  const token = await openTokenFile(tokenFile)
  const tls = caFile === undefined ? {} : { ca: await readCaFile(caFile) }
  const client = createHttpsClient(undefined, tls, IDLE_CONNECTION_MS)
  return { baseUrl: url, token, fetch: (request: Request) => client.fetch(request) }
}
