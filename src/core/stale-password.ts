/** The messages about a stale password, which the operator and the mint service share. */
export const STALE_PASSWORD =
  'This password was not applied, because the account has been revoked since it was minted. Its Secret was probably restored from a backup. Mint a new password or revoke this one. A Login does that automatically.'

export const ENDED_BY_DELETION =
  'This password ended when the AccountSet was deleted, and the user is locked. Mint a new password.'
