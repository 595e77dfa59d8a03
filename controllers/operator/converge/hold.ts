/**
 * Keeps a sweep from writing if another cluster holds the users (see `databases/holder.ts`), and records this cluster in
 * their markers. The markers that the sweep reads anyway usually settle the question, so it needs no query of its own.
 */

import type { ClusterStatus } from '../../../src/k8s/crds/account-set.ts'
import type { Connection } from '../../databases/connection.ts'
import type { Claim } from '../../databases/database.ts'
import { OtherCluster, rejectionOf } from '../../databases/errors.ts'
import {
  compareHolders,
  type Holders,
  judgeClaim,
  toServerAddress,
  toTakeOver,
  type Verdict,
} from '../../databases/holder.ts'
import { listOpenUsers, listOwnMarkers, type OwnershipMarker } from '../../databases/ownership-marker.ts'
import { adviseOnOtherCluster } from '../../k8s/take-over.ts'
import type { Sweep, SweepInput } from './context.ts'
import { withMutex } from './mutex.ts'
import { endOverduePasswords } from './overdue.ts'

export interface Hold {
  /** The connection for the sweep. It checks each marker that it reads, and adds the holders to each that it writes. */
  readonly primary: Connection
  /**
   * Throws `OtherCluster` if the sweep must not write, after ending the expired passwords (see `overdue.ts`). Call it after
   * the first read of the users.
   */
  readonly decide: () => Promise<void>
  /**
   * Adds the holders to the markers that lack them, and returns the next `status.cluster`. While `isRevoking`, only a
   * take-over does that work. Undefined if the status is to stay as it is.
   */
  readonly record: (sweep: Sweep, isRevoking: boolean) => Promise<ClusterStatus | undefined>
}

export function beginHold(input: SweepInput): Hold {
  const { primary, claim } = input
  if (claim === undefined) return { primary, decide: async () => {}, record: async () => undefined }
  const evidence = createEvidence(claim, input)
  return {
    primary: watchMarkers(evidence, input),
    decide: () => decide(evidence, input),
    async record(sweep, isRevoking) {
      if (isRecordingDue(evidence, input, isRevoking)) await recordEverywhere(evidence, input, sweep)
      input.holdMemory.witness = evidence.findWitness()
      return toClusterStatus(evidence, input)
    },
  }
}

type Evidence = ReturnType<typeof createEvidence>

/** Collects the markers that one sweep reads or writes, and keeps the verdict that follows from them. */
function createEvidence(claim: Claim, input: SweepInput) {
  const { primary, owner, endpoint, holdMemory } = input
  const { id } = claim
  const evidence = {
    claim,
    /** The AccountSet's markers, by username. */
    seen: new Map<string, OwnershipMarker>(),
    /** Undefined until `judge` has been called. */
    verdict: undefined as Verdict | undefined,
    hasReadUsers: false,
    /** Set once all markers have been read. */
    allMarkers: undefined as { readonly areClosed: boolean } | undefined,

    /** The list for this cluster's markers. Undefined if it must leave the lists as they are. */
    ownHolders(): Holders | undefined {
      const { is, holders = [] } = evidence.verdict ?? {}
      if (id === undefined || is !== 'holds') return undefined
      return holders[0] === id ? holders : [id, ...holders]
    },
    lacksHolders: (marker: OwnershipMarker): boolean =>
      marker.owner === owner && compareHolders(evidence.ownHolders(), marker.clusters) < 0,
    /** Returns a user whose marker names this cluster as the holder. */
    findWitness: (): string | undefined =>
      [...evidence.seen].find(([, { clusters }]) => id !== undefined && clusters?.[0] === id)?.[0],

    judge(): void {
      evidence.verdict = judgeClaim(claim, endpoint, [...evidence.seen.values()])
      evidence.requireNotStopped()
    },
    requireNotStopped(): void {
      if (evidence.verdict?.is === 'stops') throw toOtherCluster(claim, input, evidence.verdict)
    },
    /** Each write follows a read of its user, so a take-over also stops a sweep that is under way. */
    see(markers: ReadonlyMap<string, OwnershipMarker>): void {
      evidence.requireNotStopped()
      for (const [username, marker] of markers) evidence.seen.set(username, marker)
      const own = evidence.ownHolders()
      if (!own || [...markers.values()].every(({ clusters }) => compareHolders(own, clusters) <= 0)) return
      holdMemory.isRecorded = false
      evidence.judge()
    },
    async readAll(): Promise<void> {
      if (evidence.allMarkers) return
      const rows = await primary.findOpenMarkers(owner, 'closedToo')
      evidence.allMarkers = { areClosed: listOpenUsers(owner, rows).length === 0 }
      evidence.see(listOwnMarkers(owner, rows))
    },
  }
  return evidence
}

function toOtherCluster({ id, last }: Claim, { owner, endpoint }: SweepInput, { holders }: Verdict) {
  // Once this address is forgotten, a list that later loses this cluster does not look like a restore.
  const heldAt = last?.heldAt === toServerAddress(endpoint) ? undefined : last?.heldAt
  const status =
    id === undefined ? undefined : { id, takeOver: toTakeOver(holders), ...(heldAt && { heldAt }) }
  const [namespace = '', name = ''] = owner.split('/').slice(-2)
  const problem = 'Another cluster holds the users, so this one applies no password or revocation.'
  return new OtherCluster(`${problem} ${adviseOnOtherCluster({ namespace, name }, status?.takeOver)}`, status)
}

function watchMarkers(evidence: Evidence, { primary, owner }: SweepInput): Connection {
  return {
    ...primary,
    async findUsers(usernames) {
      evidence.hasReadUsers = true
      const users = await primary.findUsers(usernames)
      const own = [...users].flatMap(([name, { marker }]) =>
        marker?.owner === owner ? [[name, marker] as const] : [],
      )
      evidence.see(new Map(own))
      return users
    },
    async findOpenMarkers(...search) {
      // An AccountSet without users has had to read all markers, which replaces its search for open ones.
      if (evidence.allMarkers?.areClosed && !evidence.hasReadUsers) return []
      const rows = await primary.findOpenMarkers(...search)
      const unseen = rows.filter(({ username }) => !evidence.seen.has(username))
      evidence.see(listOwnMarkers(owner, unseen))
      return rows
    },
    async change(username, change) {
      // The read of another user may have shown the take-over.
      evidence.requireNotStopped()
      const clusters = evidence.ownHolders()
      if (!clusters || !('marker' in change)) return primary.change(username, change)
      const marker = { ...change.marker, clusters }
      await primary.change(username, { ...change, marker })
      evidence.seen.set(username, marker)
    },
  }
}

async function decide(evidence: Evidence, input: SweepInput): Promise<void> {
  const { primary, owner, endpoint, holdMemory } = input
  const { claim, seen } = evidence
  // A new team member has no marker yet, and must not wait for those of a thousand others.
  if (evidence.hasReadUsers && seen.size === 0 && holdMemory.witness !== undefined)
    evidence.see(listOwnMarkers(owner, await primary.findAccounts([holdMemory.witness])))
  // Some of the markers are enough to go on as before. Any change of the holder needs all of them.
  const { is, holders } = judgeClaim(claim, endpoint, [...seen.values()])
  const isAsBefore =
    claim.id === undefined
      ? claim.hasServed
      : is === 'shares' || (holders[0] === claim.id && !claim.wasStopped)
  if (!isAsBefore) await evidence.readAll()
  if (judgeClaim(claim, endpoint, [...seen.values()]).is === 'stops') await endOverduePasswords(input, seen)
  evidence.judge()
}

function isRecordingDue(evidence: Evidence, { holdMemory }: SweepInput, isRevoking: boolean): boolean {
  const { claim, seen, verdict } = evidence
  if (!evidence.ownHolders()) return false
  if ([...seen.values()].some(evidence.lacksHolders)) holdMemory.isRecorded = false
  const isTakeOver = claim.wasStopped || (verdict?.holders[0] ?? claim.id) !== claim.id
  return !holdMemory.isRecorded && (isTakeOver || !isRevoking)
}

/** Writes the holders to one marker after the other, until another reconciliation is waiting. */
async function recordEverywhere(evidence: Evidence, { holdMemory, outdated }: SweepInput, sweep: Sweep) {
  const { primary } = sweep
  await evidence.readAll()
  for (const [username] of [...evidence.seen].filter(([, marker]) => evidence.lacksHolders(marker))) {
    const write = withMutex(sweep, username, async ({ found }) => {
      const marker = (await found)?.marker
      if (marker && evidence.lacksHolders(marker))
        await primary.change(username, { do: 'writeMarker', marker })
    })
    // The longest list prevails, so a marker that cannot be written does no harm.
    await rejectionOf(write)
    if (outdated?.aborted) return
  }
  holdMemory.isRecorded = true
}

function toClusterStatus(evidence: Evidence, { endpoint }: SweepInput): ClusterStatus | undefined {
  const { claim, seen, verdict } = evidence
  const { id, last } = claim
  if (id === undefined) return undefined
  if (verdict?.is === 'shares') return { id, takeOver: toTakeOver(verdict.holders), isShared: true }
  if (evidence.findWitness() !== undefined) return { id, heldAt: toServerAddress(endpoint) }
  // The markers have yet to name this cluster, which keeps its right to go on if another one claims them first.
  if (claim.mayShare && seen.size > 0) return undefined
  // Without a marker, nothing is held yet, and another cluster's first marker must not look like a restore.
  return { id, ...(last?.heldAt && { heldAt: last.heldAt }) }
}
