/** The operator and the mint service describe a stale password with the same words. */
export const STALE_PASSWORD =
  'This password was not applied, because the account has been revoked since it was minted. Its Secret was probably restored from a backup. Mint a new password or revoke this one. A Login does that automatically.'
