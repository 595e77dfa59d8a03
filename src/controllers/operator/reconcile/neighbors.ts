/** Decides whether another AccountSet manages the same server. Hostnames cannot show that, so it compares server ids. */
import type { AccountSet } from '../../../k8s/crds/account-set.ts'

/** The server that an AccountSet last connected to. */
export interface LastServer {
  /** Undefined if it has never reached one. */
  readonly serverId: string | undefined
  readonly seenAt: number
  /** When the id changed, as PostgreSQL's does at each restart. */
  readonly changedAt?: number | undefined
}

/** Looks up the AccountSet that an ownership marker names. It is `unknown` until the operator has reconciled it. */
export type FindNeighbor = (owner: string) => LastServer | 'missing' | 'unknown'

export function nextLastServer(before: LastServer | undefined, serverId: string, now: number): LastServer {
  const hasChanged = before !== undefined && before.serverId !== serverId
  return { serverId, seenAt: now, changedAt: hasChanged ? now : before?.changedAt }
}

/** While the answer is open, the status keeps its last one. A restart of the operator or the server then changes nothing. */
export function managesSameServer(
  { status }: AccountSet,
  own: LastServer | undefined,
  owner: string,
  neighbor: ReturnType<FindNeighbor>,
): boolean {
  if (neighbor === 'missing') return false
  if (neighbor !== 'unknown') {
    if (neighbor.serverId === own?.serverId) return true
    if (own?.changedAt === undefined || neighbor.seenAt > own.changedAt) return false
  }
  return !status?.otherUsers?.orphaned?.some(({ accountSet }) => accountSet === owner)
}
