/** Tracks the repairs for an AccountSet and detects when the same user needs repeated repairs. */
import { isDeepStrictEqual } from 'node:util'
import { withOthers } from '../../../src/core/lists.ts'
import { parseTimestamp, toTimestamp } from '../../../src/core/text.ts'
import type { AccountSet, RepairedUser } from '../../../src/k8s/crds/account-set.ts'
import type { Baseline, Repair } from '../../databases/database.ts'

/** Repairs of one user that are closer together than this belong to one series. */
const SERIES_MS = 30 * 60_000
/**
 * A series of this many repairs sets the condition RepeatedRepairs. A restore causes repairs of many users, but only
 * one each.
 */
const REPEATED = 3
const MAX_LISTED = 20

/** What a process remembers about the repairs of one AccountSet. */
export interface RepairLog {
  readonly uid: string
  readonly server: AccountSet['spec']['server']
  /** False after `spec.server` has changed, because the status may then describe another server. */
  readonly trustsStatus: boolean
  /** By username: the desired state that a sweep last saw on the server. A write that restores it is a repair. */
  readonly baselines: Map<string, Baseline>
  /** The latest repair of each recently repaired user, by username. The status has room for only `MAX_LISTED` of them. */
  readonly recent: Map<string, RepairedUser>
  /** The number of repairs that this process has made, for the metric. */
  total: number
}

/**
 * Returns the existing log, or an empty one for a new AccountSet. A change of `spec.server` discards the baselines,
 * because the new server may never have had the users.
 */
export function openRepairLog(before: RepairLog | undefined, { metadata, spec }: AccountSet): RepairLog {
  const { uid } = metadata
  const { server } = spec
  if (before?.uid !== uid)
    return { uid, server, trustsStatus: true, baselines: new Map(), recent: new Map(), total: 0 }
  if (before.server === server || isDeepStrictEqual(before.server, server)) return before
  return { ...before, server, trustsStatus: false, baselines: new Map() }
}

/**
 * Adds the repairs of one reconciliation to the log. Each user's series grows by one, however many repairs the user
 * needed.
 */
export function recordRepairs(
  set: AccountSet,
  log: RepairLog,
  repairs: readonly Repair[],
  now: number,
): void {
  log.total += repairs.length
  for (const [username, [first]] of Map.groupBy(repairs, (repair) => repair.username))
    if (first) log.recent.set(username, continueSeries(set, log, first, now))
}

const isRecent = ({ repairedAt }: RepairedUser, now: number): boolean =>
  now - (parseTimestamp(repairedAt) ?? 0) < SERIES_MS

/**
 * Returns the user's row with its count incremented. The count in the status is considered too, because it includes the
 * repairs of an earlier process or of another operator replica.
 */
function continueSeries(
  { status }: AccountSet,
  log: RepairLog,
  { username, change }: Repair,
  now: number,
): RepairedUser {
  const earlier = [log.recent.get(username), status?.repairs?.find((each) => each.username === username)]
  const counts = earlier.map((each) => (each && isRecent(each, now) ? each.count : 0))
  return { username, change, count: Math.max(...counts) + 1, repairedAt: toTimestamp(now) }
}

/**
 * Returns the rows of `status.repairs`: at most `MAX_LISTED`, the highest counts first. Drops old repairs from the log. Old
 * rows stay in the status until a new row is listed, so that an idle operator writes nothing.
 */
export function listRepairs({ status }: AccountSet, log: RepairLog, now: number): readonly RepairedUser[] {
  for (const [username, each] of log.recent) if (!isRecent(each, now)) log.recent.delete(username)
  if (log.recent.size === 0) return status?.repairs ?? []

  const all = [...log.recent.values(), ...(status?.repairs ?? [])].filter((each) => isRecent(each, now))
  const sorted = all.toSorted(
    (a, b) =>
      b.count - a.count || b.repairedAt.localeCompare(a.repairedAt) || a.username.localeCompare(b.username),
  )
  const rows = [...Map.groupBy(sorted, ({ username }) => username).values()].flatMap((each) =>
    each.slice(0, 1),
  )
  const hasNews = rows
    .slice(0, MAX_LISTED)
    .some((row) => !status?.repairs?.some((old) => isDeepStrictEqual(old, row)))
  return hasNews ? rows.slice(0, MAX_LISTED) : (status?.repairs ?? [])
}

/** Returns the message of the condition RepeatedRepairs, or undefined if the condition does not hold. */
export function describeRepeatedRepairs(repairs: readonly RepairedUser[], now: number): string | undefined {
  const [first, ...others] = repairs.filter((each) => each.count >= REPEATED && isRecent(each, now))
  if (first === undefined) return undefined
  const user = withOthers(JSON.stringify(first.username), others.length, 'status.repairs')
  const problem = `The operator keeps repairing the user ${user}, so a revoked password may work between repairs.`
  const cause = "The likely cause is a second writer, such as a chart's init job."
  return `${problem} ${cause} Find and stop it. See docs/reference/database-users.md#repairs.`
}
