/**
 * Decides whether this cluster may manage the users of an AccountSet. One cluster, the *holder*, manages all of them. Their
 * ownership markers list the clusters that have held them, so that a copy of the AccountSet in another one applies nothing.
 */
import { type AccountSet, hasAppliedRow, TAKE_OVER } from '../../src/k8s/crds/account-set.ts'
import type { Claim } from './database.ts'
import type { HostAndPort } from './endpoint.ts'
import { type OwnershipMarker, passwordIdsOf } from './ownership-marker.ts'

export function toClaim(
  { metadata, status }: AccountSet,
  id: string | undefined,
  knowsPassword: Claim['knowsPassword'],
): Claim {
  const last = id === undefined || status?.cluster?.id === id ? status?.cluster : undefined
  const wasStopped = last?.takeOver !== undefined && !last.isShared
  // A former holder keeps its applied rows, as during an outage.
  const hasServed = !wasStopped && hasAppliedRow(status)
  const mayShare = status?.cluster ? last?.isShared === true : hasServed
  const takeOver = metadata.annotations?.[TAKE_OVER]
  return { id, takeOver, last, wasStopped, hasServed, mayShare, knowsPassword }
}

/** The clusters that have held the users, the present holder first. */
export type Holders = readonly string[]

/**
 * Sorts the prevailing list first. The longest prevails, so that an interrupted take-over continues. The ids break a tie,
 * so that two clusters that start together agree.
 */
export const compareHolders = (a: Holders = [], b: Holders = []): number =>
  b.length - a.length || Number(a.join() > b.join()) - Number(a.join() < b.join())

/** The value that takes the users over. It counts the take-overs, so that one left in Git cannot take them back. */
export const toTakeOver = (holders: Holders): string => `${holders[0] ?? 'unknown'}.${holders.length}`

export const toServerAddress = ({ host, port }: HostAndPort): string => `${host}:${port}`

export interface Verdict {
  /** With `shares`, this cluster goes on beside another holder. With `stops`, it may only end expired passwords. */
  readonly is: 'holds' | 'shares' | 'stops'
  /** The prevailing list among the markers. Empty if none names a cluster. */
  readonly holders: Holders
}

/** Decides from the AccountSet's `markers` on `server`. */
export function judgeClaim(claim: Claim, server: HostAndPort, markers: readonly OwnershipMarker[]): Verdict {
  const [holders = []] = markers.map(({ clusters = [] }) => clusters).sort(compareHolders)
  const { id, last } = claim
  const isOwn = holders.length > 0 ? holders[0] === id : hasEvidence(claim, markers)
  if (claim.isDeleted) return { is: isOwn && !claim.wasStopped ? 'holds' : 'stops', holders }
  if (id === undefined) return { is: mayGoOnWithoutId(claim, markers, holders) ? 'holds' : 'stops', holders }

  const hasHeld = holders.includes(id)
  // A take-over would have kept this cluster in the list, so these markers come from a backup or from another server.
  const isRestored = !hasHeld && last?.heldAt === toServerAddress(server)
  if (isOwn || isRestored || claim.takeOver === toTakeOver(holders)) return { is: 'holds', holders }
  return { is: claim.mayShare && !hasHeld ? 'shares' : 'stops', holders }
}

/** Whether markers that name no cluster can be taken for this one's. Otherwise an idle copy would claim them. */
function hasEvidence({ hasServed, knowsPassword }: Claim, markers: readonly OwnershipMarker[]): boolean {
  const recorded = markers.flatMap(passwordIdsOf)
  return hasServed || recorded.length === 0 || recorded.some(knowsPassword)
}

/** A cluster that cannot read its id must keep revoking, but never at the expense of a known holder. */
function mayGoOnWithoutId(claim: Claim, markers: readonly OwnershipMarker[], holders: Holders): boolean {
  if (holders.length === 0) return hasEvidence(claim, markers)
  return claim.hasServed || (!claim.wasStopped && markers.flatMap(passwordIdsOf).some(claim.knowsPassword))
}
