/** `mintonce operator`: connects the AccountSet operator to a cluster, to the database drivers and to this process. */

import { findUsernameProblem } from '../../controllers/databases/index.ts'
import { withUserAgent } from '../../controllers/k8s/client.ts'
import { openDatabase } from '../../controllers/operator/connections/open-database.ts'
import { createPool } from '../../controllers/operator/connections/pool.ts'
import { createCluster } from '../../controllers/operator/kubernetes/cluster.ts'
import { createMetricsApp } from '../../controllers/operator/metrics.ts'
import { startOperator } from '../../controllers/operator/operator.ts'
import { createServerClock } from '../../src/k8s/server-clock.ts'
import type { OperatorCommand } from '../flags/controllers.ts'
import { nameInstance, openControllerProcess } from './controller-process.ts'

/** Runs the operator until it is stopped, and returns the exit code. */
export async function runOperator(command: OperatorCommand): Promise<number> {
  const running = await openControllerProcess(command, process.stdout)
  const fetch = withUserAgent(running.fetch, 'mintonce-operator')
  const clock = createServerClock(running.common.now)
  const pool = createPool()
  const operator = startOperator({
    ...running.common,
    fetch,
    cluster: createCluster(clock.followingFetch(fetch)),
    clockOffsetMs: clock.offsetMs,
    openDatabase: (endpoint) => openDatabase(endpoint, { pool }),
    findUsernameProblem,
    instance: nameInstance(),
  })
  await running.serveUntilStopped(() => createMetricsApp(operator), operator.finish)
  return 0
}
