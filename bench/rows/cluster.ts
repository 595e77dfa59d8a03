/** All three components in a large cluster, against a tenth of it. Needs Linux. */
import { LOGIN_RESYNC_MS } from '../cluster/idle.ts'
import { type ClusterPlan, measureCluster } from '../cluster/phases.ts'
import type { Row } from '../measure.ts'

const MINUTE_MS = 60_000

const FULL: ClusterPlan = {
  sets: { large: 500, small: 50 },
  settleMs: 8 * MINUTE_MS,
  idleMs: LOGIN_RESYNC_MS,
}
const QUICK: ClusterPlan = {
  sets: { large: 2, small: 1 },
  settleMs: MINUTE_MS,
  idleMs: 2000,
}

export const cluster: Row = (bench) => measureCluster(bench, bench.isQuick ? QUICK : FULL)
cluster.limitMinutes = 90
