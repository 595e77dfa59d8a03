/**
 * Decides when a reconciliation may be *partial*: it sweeps only the accounts that have changed, and the others keep their
 * rows in the status. A new password or a revocation then takes the same database work in an AccountSet of any size. A
 * *full* reconciliation sweeps every account, and follows at the latest one resync interval after the previous one.
 */
import { isDeepStrictEqual } from 'node:util'
import { isFresh } from '../../../src/core/time-limit.ts'
import type { AccountSet } from '../../../src/k8s/crds/account-set.ts'
import type { Database } from '../../databases/database.ts'
import { requestOf } from '../kubernetes/causes.ts'
import { byCredential, findOverlapping, type Served } from './desired-state.ts'
import { awaitsExpiry } from './end-dates.ts'
import type { Listed } from './match.ts'
import type { Observed } from './observe.ts'
import { clusterNow, type OperatorServices } from './services.ts'

/** The last full reconciliation. It is forgotten as soon as anything casts doubt on the rows that it has left. */
export interface LastFull {
  readonly at: number
  /** The `requestOf` the AccountSet. */
  readonly request: string
  readonly database: Database
  /** Its `serverId` and `repairs` are compared with those after a partial reconciliation. */
  readonly seen: Seen
}

/** What shows a restart, a failover or a restore of the server, which may have affected any user. */
interface Seen {
  readonly serverId: string | undefined
  /** How many repairs this process has made. */
  readonly repairs: number
}

export type ListedAccount = Served & Listed

/**
 * Returns the accounts that a partial reconciliation must sweep, or undefined if a full one is needed. Both accounts of an
 * entry are swept together. The first entry is always included, because it shows the warnings about the whole AccountSet.
 */
export function selectAccounts(
  services: OperatorServices,
  observed: Observed,
  served: readonly Served[],
  lastFull: LastFull | undefined,
): readonly ListedAccount[] | undefined {
  if (!lastFull || !isFresh(lastFull.at, services.resyncMs, services.now())) return undefined
  if (!isUnchangedSince(lastFull, observed)) return undefined

  const { set } = observed
  const lastStatus = byCredential(set.status?.users)
  const overlapping = new Set(findOverlapping(served, lastStatus))
  const now = clusterNow(services)
  function isDue(item: ListedAccount): boolean {
    const row = lastStatus.get(item.credential)
    const isApplied = row?.state === 'Applied' && row.secretVersion === item.secret.version
    const hasSessionCount = overlapping.has(item) || row?.sessions !== undefined
    const hasEnded = item.account.notAfter !== undefined && awaitsExpiry(set, item.secret, now)
    return !isApplied || hasSessionCount || hasEnded
  }
  const listed = served.filter((item) => item.is === 'listed')
  const entries = new Set(
    listed.filter((item, index) => index === 0 || isDue(item)).map(({ account }) => account),
  )
  return listed.filter(({ account }) => entries.has(account))
}

/** Whether only passwords have changed: the spec and the server are the same, and nothing is being removed or locked. */
function isUnchangedSince({ request, database }: LastFull, { set, server, isSettled }: Observed): boolean {
  return (
    isSettled &&
    requestOf(set) === request &&
    set.status?.observedGeneration === set.metadata.generation &&
    !set.status.strayUsers?.some(({ state }) => state !== undefined) &&
    'database' in server &&
    server.database === database
  )
}

/** How a reconciliation has ended, if it has left nothing to retry. */
interface Finished {
  readonly isPartial: boolean
  /** The AccountSet with the new status. */
  readonly written: AccountSet
  readonly seen: Seen
  readonly now: number
}

/**
 * Returns the `LastFull` for the next reconciliation. Undefined if a partial one has found a change that may also concern the
 * accounts that it has skipped.
 */
export function nextLastFull(
  lastFull: LastFull | undefined,
  { set, server }: Observed,
  { isPartial, written, seen, now }: Finished,
): LastFull | undefined {
  if (!('database' in server)) return undefined
  if (!isPartial) return { at: now, request: requestOf(set), database: server.database, seen }
  const isAsBefore =
    isDeepStrictEqual(seen, lastFull?.seen) && isDeepStrictEqual(listShared(set), listShared(written))
  return isAsBefore ? lastFull : undefined
}

/** The findings in the status that the server can cause for all accounts at once. */
const listShared = ({ status }: AccountSet) =>
  (status?.users ?? []).flatMap(({ credential, warnings, missingRights, bypasses, keepsSessions }) =>
    warnings || missingRights || bypasses || keepsSessions
      ? { credential, warnings, missingRights, bypasses, keepsSessions }
      : [],
  )
