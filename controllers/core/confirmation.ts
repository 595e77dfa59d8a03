/** The confirmation that the admission policy in deploy/operator/risky-edits.yaml requires for a risky edit of an AccountSet. */

/** An edit that changes the value of this annotation is confirmed. */
export const CONFIRM_ANNOTATION = 'credentials.cozystack.io/confirm'

/** The sentence that follows advice to make such an edit. It has no final period. */
export const CONFIRM_ADVICE = `If a Login is affected, give the AccountSet's annotation ${CONFIRM_ANNOTATION} a new value in the same edit`
