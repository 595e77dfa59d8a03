/** `mintonce operator`: connects the AccountSet operator to a cluster, to the database drivers and to this process. */

import { openDatabase } from '../../controllers/operator/connections/open-database.ts'
import { createCluster } from '../../controllers/operator/kubernetes/cluster.ts'
import { createMetricsApp } from '../../controllers/operator/metrics.ts'
import { startOperator } from '../../controllers/operator/operator.ts'
import { IDLE_CONNECTION_MS } from '../../controllers/runtime/watch.ts'
import { createLog } from '../../core/log.ts'
import { findUsernameProblem } from '../../databases/index.ts'
import { withUserAgent } from '../../k8s/client/client.ts'
import type { OperatorCommand } from '../flags/controllers.ts'
import { openCluster } from '../shared/cluster/connect.ts'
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
