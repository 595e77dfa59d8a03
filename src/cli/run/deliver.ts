/** `mintonce deliver`: connects the Login controller to a cluster, to the mint service and to this process. */

import { createClient } from '../../client/client.ts'
import {
  isLoginReady,
  type LoginControllerOptions,
  runOnce,
  startLoginController,
} from '../../controllers/logins/controller.ts'
import { createLoginMetrics } from '../../controllers/logins/metrics.ts'
import { IDLE_CONNECTION_MS } from '../../controllers/runtime/watch.ts'
import { formatColumns } from '../../core/columns.ts'
import type { Fetch } from '../../core/deps.ts'
import { codeOf } from '../../core/error-code.ts'
import { createLog } from '../../core/log.ts'
import { timeLimit } from '../../core/time-limit.ts'
import { withUserAgent } from '../../k8s/client/client.ts'
import { readText } from '../../k8s/node-files.ts'
import { createHttpsClient } from '../../k8s/node-https.ts'
import { parseTokenFile } from '../../k8s/node-in-cluster.ts'
import { KUBE_ORIGIN } from '../../k8s/send.ts'
import type { DeliverCommand } from '../flags/controllers.ts'
import { openCluster } from '../shared/cluster/connect.ts'
import { nameInstance, serveUntilStopped } from './controller-process.ts'
import { listenForStop, print, readSettings } from './process.ts'

/** Returns the exit code. */
export async function runDeliver(command: DeliverCommand): Promise<number> {
  const { logLevel, listenAddress } = await readSettings()
  const { namespaces, server, group, consent, timeoutMs, resyncMs, port } = command
  const now = () => Date.now()
  // With --once, standard output is for the result.
  const output = timeoutMs === undefined ? process.stdout : process.stderr
  const log = createLog(logLevel, now, (line) => output.write(`${line}\n`))
  const signal = listenForStop()

  const access = await openCluster({ ...command.cluster, idleMs: IDLE_CONNECTION_MS })
  const fetch: Fetch = (request) => access.fetch(request)
  const metrics = createLoginMetrics(now)
  const options: LoginControllerOptions = {
    now,
    log,
    fetch: withUserAgent(fetch, 'mintonce-logins'),
    mintonce: createClient({
      group,
      ...(server ? await reachServer(server) : { baseUrl: KUBE_ORIGIN, fetch }),
    }),
    consent,
    controllerId: nameInstance(),
    onDelivery: metrics.onDelivery,
    namespaces,
    watchedGroup: server ? undefined : group,
    resyncMs,
    signal,
  }
  if (timeoutMs !== undefined) return deliverOnce(options, timeoutMs)

  const controller = startLoginController(options)
  const probes =
    port === undefined ? undefined : { app: metrics.createApp(controller), port, address: listenAddress }
  await serveUntilStopped({ log, signal, namespaces, probes, finish: controller.finishRunning })
  return 0
}

async function deliverOnce(options: LoginControllerOptions, timeoutMs: number) {
  const { signal, release } = timeLimit(timeoutMs, options.signal)
  const states = [...(await runOnce({ ...options, signal }).finally(release))]
  const rows = states.map(([login, state]) => [login, state?.reason ?? 'NotStarted', state?.message ?? ''])
  print(rows.length > 0 ? formatColumns([['LOGIN', 'REASON', 'MESSAGE'], ...rows]) : 'no Logins found')
  // A mistyped namespace must not leave a pipeline green.
  return states.length > 0 && states.every(([, state]) => isLoginReady(state)) ? 0 : 1
}

/** The token is read for each call, because the kubelet renews it. */
async function reachServer({ url, tokenFile, caFile }: NonNullable<DeliverCommand['server']>) {
  const readFile = (flag: string, path: string) =>
    readText(path).catch((error) => {
      throw new Error(`--${flag} ${path}: cannot be read (${codeOf(error)})`)
    })
  const token = async () => parseTokenFile(await readFile('token-file', tokenFile))
  await token()
  const tls = caFile === undefined ? {} : { ca: await readFile('ca-file', caFile) }
  const client = createHttpsClient(undefined, tls, IDLE_CONNECTION_MS)
  return { baseUrl: url, token, fetch: (request: Request) => client.fetch(request) }
}
