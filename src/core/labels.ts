/** The labels that the operator sets and the mint service reads. */

/** On an account Secret that the operator has created. It names the AccountSet. */
export const ACCOUNT_SET_LABEL = 'delivery.credentials.cozystack.io/account-set'
/** On a team's Secret, and on those of its members. It holds the name of the team in `spec.teams`. */
export const TEAM_LABEL = 'credentials.cozystack.io/team'
