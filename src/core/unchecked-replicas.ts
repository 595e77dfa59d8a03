/** Describes unchecked replicas. The operator, the mint service and the commands share this wording. */
export const describeUnchecked = (replicas: readonly string[]): string =>
  `A revoked password and its sessions may still work on the replica ${replicas.join(' and ')}. The operator terminates the user's sessions there once the replica is reachable and has caught up.`

/** The caveat of a revocation that is applied on every server that its AccountSet lists. */
export const UNLISTED_REPLICAS =
  'Sessions may survive on a replica that the AccountSet does not list. Add it to spec.server.replicas, or set that field to [] if no replica serves clients'
