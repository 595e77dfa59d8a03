/** Decides whether another AccountSet manages the same server. Hostnames cannot show that, so it compares server ids. */
import type { AccountSet } from '../../../src/k8s/crds/account-set.ts'

/** The server that an AccountSet last connected to. */
export interface LastServer {
  /** Undefined if the operator has never reached a server for this AccountSet. */
  readonly serverId: string | undefined
  readonly seenAt: number
  /** When the id changed, as PostgreSQL's does at each restart. */
  readonly changedAt?: number | undefined
}

/**
 * Returns the last server of the AccountSet that an ownership marker names. The result is `missing` if that AccountSet
 * does not exist, `unserved` if the operator does not watch its namespace, and `unknown` until the operator has reconciled
 * it, or if it is absent while its watch does not work.
 */
export type FindNeighbor = (owner: string) => LastServer | 'missing' | 'unserved' | 'unknown'

export function nextLastServer(before: LastServer | undefined, serverId: string, now: number): LastServer {
  const hasChanged = before !== undefined && before.serverId !== serverId
  return { serverId, seenAt: now, changedAt: hasChanged ? now : before?.changedAt }
}

/**
 * Whether the AccountSet `owner` manages the same server as this one. While the ids are unknown or may be outdated, the
 * answer comes from the last status, so that a restart of the operator or the server changes nothing.
 */
export function managesSameServer(
  { status }: AccountSet,
  own: LastServer | undefined,
  owner: string,
  neighbor: ReturnType<FindNeighbor>,
): boolean {
  if (neighbor === 'missing' || neighbor === 'unserved') return false
  if (neighbor !== 'unknown') {
    if (neighbor.serverId === own?.serverId) return true
    // The ids differ. That proves another server, unless the neighbor last connected before this AccountSet's id changed.
    if (own?.changedAt === undefined || neighbor.seenAt > own.changedAt) return false
  }
  // `orphaned` has the users whose AccountSet was found to be missing or to manage another server.
  return !status?.otherUsers?.orphaned?.some(({ accountSet }) => accountSet === owner)
}

/**
 * Whether this operator would serve the AccountSet of an ownership marker, but it is gone. The users of another cluster, or of
 * an operator for other namespaces, may well be in use. While that is unknown, the answer comes from the last status.
 */
export function isAbandoned(
  { spec, status }: AccountSet,
  clusterId: string | undefined,
  { owner, holder }: { readonly owner: string; readonly holder: string | undefined },
  neighbor: ReturnType<FindNeighbor>,
): boolean {
  // An owner is [CLUSTER/]NAMESPACE/NAME.
  const hasSameClusterName = owner.split('/').at(-3) === spec.server.clusterName
  if (clusterId === undefined || holder !== clusterId || !hasSameClusterName) return false
  if (neighbor !== 'unknown') return neighbor === 'missing'
  return status?.strayUsers?.some(({ accountSet }) => accountSet === owner) === true
}
