/**
 * Finds the objects of other operators that log in with a Login's password and a username from their own spec. The
 * Login controller does not read these kinds, so it cannot block the rotation that locks them out.
 */
import { adviseDualPassword, allowsDualPassword } from '../../controllers/logins/obstacles/fixed-username.ts'
import type { Obstacle } from '../../controllers/logins/obstacles/obstacle.ts'
import { findKeysWith } from '../../controllers/logins/obstacles/setup.ts'
import type { DeclaredAccount } from './find-accounts.ts'
import type { Input } from './input.ts'
import type { LoginManifest } from './login-manifest.ts'

export function findFixedClients(
  { secretName, namespace, spec, data }: LoginManifest,
  accounts: readonly DeclaredAccount[],
  input: Input,
): readonly Obstacle[] {
  const changesUsername = new Set(accounts.map(({ username }) => username)).size > 1
  if (!changesUsername || spec.rotation.skipChecks) return []
  const passwordKeys = findKeysWith('password', { spec: { secret: { data } }, accounts })
  const remedy = allowsDualPassword(accounts)
    ? adviseDualPassword()
    : 'give it a Login of its own with one account (users: 1 in an AccountSet), whose username does not change'
  return input
    .references(secretName, namespace)
    .filter(({ hasFixedUsername, key = '' }) => hasFixedUsername && passwordKeys.has(key))
    .map(({ where }) => ({
      reason: 'FixedUsername',
      // Accounts that the input lacks may be the two passwords of one user.
      blocks: accounts.every(({ isUnknown }) => !isUnknown),
      message: `${where} takes the password from the Secret but not the username, so after a rotation it tries one account with the other's password`,
      remedy,
    }))
}
