/** Finds a Login that can overwrite the only copy of an admin password, and explains how to detach it. */

import { unlabelCommand } from '../../controllers/logins/admin-secret.ts'
import { shellWord } from '../../src/core/text.ts'
import { SECRET_SUFFIX } from '../../src/credentials/naming.ts'
import type { AccountSet } from '../../src/k8s/crds/account-set.ts'
import type { Input } from '../check/input.ts'
import { quote } from '../shared/manifests/sentences.ts'
import { type CheckResult, warning } from './finding.ts'

export function checkAdminLogin(
  { metadata: { namespace }, spec }: AccountSet,
  input: Input,
): readonly CheckResult[] {
  const { adminSecret } = spec.server
  const [login] = input.loginsBySecret(adminSecret, namespace, 1)
  // The remedy deletes the account Secrets, so it needs evidence that the server reads the delivered Secret instead.
  if (!login || input.workloads(adminSecret, namespace, 1).length === 0) return []
  const { name, accounts, accountNamespace = namespace } = login
  if (accounts.some((account) => isApplied(account, accountNamespace, input))) return []
  const accountSecrets = accounts.map((account) => account + SECRET_SUFFIX)
  // With -n, nothing is known about the accounts in another namespace.
  const isUnread = (secret: string) => input.secrets(secret, accountNamespace, 1).length === 0
  if (accountNamespace !== namespace && accountSecrets.some(isUnread)) return []

  const commands = [
    unlabelCommand(namespace, adminSecret),
    `kubectl -n ${namespace} delete login ${shellWord(name)}`,
    `kubectl -n ${accountNamespace} delete secret --ignore-not-found ${accountSecrets.map(shellWord).join(' ')}`,
  ]
  return [
    warning(
      'RotatedAdminSecret',
      `login/${name} in ${namespace}`,
      `it overwrites the admin Secret ${quote(adminSecret)} if it rotates or its account Secret is recreated, which locks the operator out unless the server applies each new password. See "Detaching a Login from an admin Secret" in docs/operations/backup-and-restore.md`,
      `${commands.join(' && ')} # and remove the deleted objects from your manifests; not if the server applies each new password`,
    ),
  ]
}

/** Whether a server, its operator or an AccountSet reads the account Secret. */
const isApplied = (account: string, namespace: string, input: Input): boolean =>
  input.references(account + SECRET_SUFFIX, namespace, 1).length > 0 ||
  input.declaredUsers(account, namespace, 1).length > 0
