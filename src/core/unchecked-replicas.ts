/** Describes unchecked replicas. The operator, the mint service and the commands share this wording. */
export const describeUnchecked = (replicas: readonly string[]): string =>
  `A revoked password and its sessions may still work on the replica ${replicas.join(' and ')}. The operator terminates the user's sessions there once the replica is reachable and has caught up.`
