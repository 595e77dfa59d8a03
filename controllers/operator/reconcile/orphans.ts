/**
 * Decides when the password of an *orphan* ends: an account whose entry and Login are both gone. The operator waits until
 * the Login has been missing and the user idle for `GRACE_MS`, so that a wrong prune can be reverted without an outage.
 */
import {
  byCredential,
  findOverlapping,
  isInUse,
  type Served,
  type StatusByCredential,
} from './desired-state.ts'
import { findLogin, hasLoginNote, type LoginWork } from './login-notes.ts'
import type { Item } from './match.ts'
import type { OperatorServices } from './services.ts'

const GRACE_MS = 10 * 60_000

interface Orphan {
  /** Since when every read has found neither the Login nor a session. Undefined if the last one may have missed one. */
  readonly idleSince: number | undefined
  /** The last read came `GRACE_MS` after `idleSince`. */
  readonly isDue: boolean
}

/** The accounts whose Login was missing at the last read, by `keyOf`. Losing this starts their time again. */
export type Orphans = ReadonlyMap<string, Orphan>

const keyOf = ({ secret }: Pick<Served, 'secret'>): string => `${secret.uid}/${secret.version}`

/** Sets `orphan` on each removed account that is in use, and whose Login is known to have been in this cluster. */
export function markOrphans(
  items: readonly Item[],
  clusterId: string | undefined,
  lastStatus: StatusByCredential,
  orphans: Orphans | undefined,
): readonly Item[] {
  return items.map((item) => {
    if (item.is !== 'removed' || !hasLoginNote(item.secret, clusterId) || !isInUse(item.secret, lastStatus))
      return item
    return { ...item, orphan: orphans?.get(keyOf(item))?.isDue ? 'due' : 'watched' }
  })
}

/** Reads the Logins of the marked accounts, and combines the answers with the sessions that the sweep has counted. */
export async function followOrphans(
  services: OperatorServices,
  { served, statuses, mustHurry }: LoginWork,
  before: Orphans | undefined,
): Promise<Orphans> {
  const orphans = new Map<string, Orphan>()
  for (const item of served) {
    if (item.is !== 'removed' || !item.orphan) continue
    const last = before?.get(keyOf(item))
    const skipsRead = mustHurry()
    const isGone = skipsRead ? last !== undefined : (await findLogin(services, item.secret)) === 'gone'
    if (!isGone) continue
    // There is no count while the primary or a replica cannot be queried.
    const isIdle = statuses.get(item.credential)?.sessions?.count === 0
    const now = services.now()
    const idleSince = isIdle ? (last?.idleSince ?? now) : undefined
    const hasWaited = idleSince !== undefined && now - idleSince >= GRACE_MS
    orphans.set(keyOf(item), { idleSince, isDue: hasWaited && (!skipsRead || last?.isDue === true) })
  }
  return orphans
}

/** Drops the sessions that only `followOrphans` needs. Their time would change the status in every reconciliation. */
export function withoutUnawaitedSessions(
  served: readonly Served[],
  statuses: StatusByCredential,
  lastStatus: StatusByCredential,
): StatusByCredential {
  const unawaited = new Set(served.flatMap((item) => ('orphan' in item ? item.username : [])))
  for (const { username } of findOverlapping(served, lastStatus)) unawaited.delete(username)
  const rows = [...statuses.values()].map((row) => {
    const { sessions: _sessions, ...rest } = row
    return unawaited.has(row.username) ? rest : row
  })
  return byCredential(rows)
}

export const isOrphan = (item: Served, orphans: Orphans | undefined): boolean =>
  orphans?.has(keyOf(item)) === true

/** Whether an orphan has just become due. The revocation must follow at once, while the reads are still true. */
export const hasNewlyDue = (served: readonly Served[], orphans: Orphans | undefined): boolean =>
  served.some((item) => item.is === 'removed' && item.orphan !== 'due' && orphans?.get(keyOf(item))?.isDue)
