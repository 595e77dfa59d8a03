/** `mintonce operator`: connects the AccountSet operator to a cluster, to the database drivers and to this process. */

import { openCluster } from '../../cluster/connect.ts'
import { withUserAgent } from '../../controller/client.ts'
import { IDLE_CONNECTION_MS } from '../../controller/watch.ts'
import { createLog } from '../../core/log.ts'
import { openDatabase } from '../../operator/connections/open-database.ts'
import { createCluster } from '../../operator/kubernetes/cluster.ts'
import { createMetricsApp } from '../../operator/metrics.ts'
import { startOperator } from '../../operator/operator.ts'
import { findUsernameProblem } from '../../operator/servers/index.ts'
import type { OperatorCommand } from '../flags/controllers.ts'
import { nameInstance, serveUntilStopped } from './controller-process.ts'
import { listenForStop, readSettings } from './process.ts'

/** Returns the exit code. */
export async function runOperator({ cluster, namespaces, resyncMs, port }: OperatorCommand): Promise<number> {
  const { logLevel, listenAddress } = await readSettings()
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
