/** The labels that several components share. */

/** Marks an account Secret, with the value "true". */
export const ACCOUNT_LABEL = 'credentials.cozystack.io/account'
/** Holds the expiry time in seconds since the epoch, which a label selector can compare. */
export const EXPIRES_LABEL = 'credentials.cozystack.io/expires'
/** Names the AccountSet of an account Secret that the operator has created, or that belongs to a team member. */
export const ACCOUNT_SET_LABEL = 'delivery.credentials.cozystack.io/account-set'
/** Holds the name of a team in `spec.teams`. The team's Secret and those of its members have it. */
export const TEAM_LABEL = 'credentials.cozystack.io/team'
/** Marks the Secret of a slot. It holds a digest of the team and the person, which selects all of their slots. */
export const SLOT_HOLDER_LABEL = 'credentials.cozystack.io/slot-holder'
/** Marks the ConfigMap of a block, with the value "true", so that blocks can be listed. */
export const BLOCK_LABEL = 'credentials.cozystack.io/block'
