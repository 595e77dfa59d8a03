/**
 * Determines whether a replica has caught up, even if it filters out the markers or the users. SHOW REPLICA STATUS is not
 * used, because it would need another privilege.
 */
import { hasMarkers } from './marker-table.ts'
import { isReadOnly, type Server } from './server.ts'

/** Returns the position of the server's last write, as GTIDs. Undefined if the server does not use GTIDs. */
export async function readPosition({ query, dialect }: Server): Promise<string | undefined> {
  const [row] = await query<{ position: string | null }>(dialect.replication.position)
  return row?.position?.replaceAll('\n', '') || undefined
}

const THREADS = "SELECT STATE AS state FROM information_schema.PROCESSLIST WHERE USER = 'system user'"

const RECEIVER_IS_IDLE = /^Waiting for (master|source) to send event/i
const APPLIER_IS_IDLE = /has read all relay log/i
const WORKER_IS_IDLE = /^Waiting for (an event from Coordinator|work from SQL thread)/i

/**
 * Implements `Connection.mayBeBehind`. The operator asks only if the replica's marker lacks the revocation's checkpoint,
 * which means that the replica either lags or filters out the markers.
 */
export async function mayBeBehind(server: Server, position: string | undefined): Promise<boolean> {
  const { query, dialect, isAurora, isGalera } = server
  // Galera does not filter, so a node that lacks the checkpoint is behind.
  if (isGalera) return true

  const states = (await query<{ state: string | null }>(THREADS)).map(({ state }) => state ?? '')
  const isReplica = states.length > 0 || (await query(dialect.replication.hasSource)).length > 0
  // A reader of Aurora has no replication threads. If it has any marker, its cluster will get the checkpoint too.
  if (!isReplica) return isAurora && (await isReadOnly(server)) && hasMarkers(server)
  if (position !== undefined) return (await query(dialect.replication.hasApplied, [position])).length === 0

  // Without GTIDs, idle replication threads are the only sign of having caught up, but they also look idle while the network
  // drops packets. A replica that has any marker will get the checkpoint too, so it counts as behind until then.
  return !areIdle(states) || (await hasMarkers(server))
}

function areIdle(states: readonly string[]): boolean {
  const required = [RECEIVER_IS_IDLE, APPLIER_IS_IDLE]
  const areRunning = required.every((idle) => states.some((state) => idle.test(state)))
  return areRunning && states.every((state) => [...required, WORKER_IS_IDLE].some((idle) => idle.test(state)))
}
