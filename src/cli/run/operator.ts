/** `mintonce operator`: connects the operator of `src/operator` to a cluster, to the database drivers and to this process. */

import { type ClusterOptions, openCluster } from '../../cluster/connect.ts'
import type { Config } from '../../config/config.ts'
import { withUserAgent } from '../../controller/client.ts'
import { listenForStop, nameInstance, serveUntilStopped } from '../../controller/process.ts'
import { IDLE_CONNECTION_MS } from '../../controller/watch.ts'
import { createLog } from '../../core/log.ts'
import { openDatabase } from '../../operator/connections/open-database.ts'
import { createCluster } from '../../operator/kubernetes/cluster.ts'
import { createMetricsApp } from '../../operator/metrics.ts'
import { startOperator } from '../../operator/operator.ts'
import { findUsernameProblem } from '../../operator/servers/index.ts'

export interface OperatorCommand {
  readonly cluster: ClusterOptions
  /** Empty means all. */
  readonly namespaces: readonly string[]
  readonly resyncMs: number
  readonly port: number | undefined
}

/** Returns the exit code. */
export async function runOperator(
  { logLevel, listenAddress }: Config,
  { cluster, namespaces, resyncMs, port }: OperatorCommand,
): Promise<number> {
  const now = () => Date.now()
  const log = createLog(logLevel, now, (line) => process.stdout.write(`${line}\n`))
  const signal = listenForStop()
  const access = await openCluster({ ...cluster, idleMs: IDLE_CONNECTION_MS })
  const fetch = withUserAgent((request) => access.fetch(request), 'mintonce-operator')
  const operator = startOperator({
    now,
    log,
    fetch,
    cluster: createCluster(fetch),
    openDatabase,
    findUsernameProblem,
    instance: nameInstance(),
    namespaces,
    resyncMs,
    signal,
  })
  const probes =
    port === undefined ? undefined : { app: createMetricsApp(operator), port, address: listenAddress }
  await serveUntilStopped({ log, signal, namespaces, probes, finish: operator.finish })
  return 0
}
