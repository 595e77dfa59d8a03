/**
 * Warns about an admin user that is a managed role of CloudNativePG. In PostgreSQL 16 and later, the admin user must be
 * a member of a role to alter it. CloudNativePG removes the memberships that a managed role does not list.
 */
import { type Finding, finding, type Maybe } from '../../src/core/finding.ts'
import { SECRET_SUFFIX } from '../../src/credentials/naming.ts'
import { cloudNativePg } from '../../src/engines/cloudnative-pg.ts'
import { indexRoles, type Placed } from '../../src/engines/cloudnative-pg-roles.ts'
import { quote } from '../shared/manifests/sentences.ts'
import type { AccountSetManifest } from './account-set-manifest.ts'
import { FEW, type Input } from './input.ts'

export function warnOfManagedAdminUser(set: AccountSetManifest, input: Input): Maybe<Finding> {
  for (const { role, clusterName } of findPasswordSources(set, input)) {
    // A superuser needs no membership.
    if (!role || role.superuser) continue
    const losesUser = set.users.some(({ username }) => !role.inRoles.includes(username))
    if (!losesUser) continue
    return finding(
      'ManagedAdminUser',
      `its admin user ${quote(role.name)} is a managed role of Cluster ${quote(clusterName)}. On PostgreSQL 16 and newer, CloudNativePG removes its privilege to alter the users, and a revoked password keeps working`,
      'remove the role from managed.roles, or remove its DatabaseRole ("Using an AccountSet" in docs/databases/using-cloudnativepg.md)',
    )
  }
  return undefined
}

/** The fields of CloudNativePG that read the admin Secret, or an account that a Login delivers into it. */
function findPasswordSources({ spec, namespace }: AccountSetManifest, input: Input): readonly Placed[] {
  const { adminSecret } = spec.server
  const roles = indexRoles(input.list(cloudNativePg, 'Cluster'), input.list(cloudNativePg, 'DatabaseRole'))
  const ofLogins = input
    .loginsBySecret(adminSecret, namespace, 1)
    .flatMap(({ accounts, accountNamespace }) =>
      accounts.flatMap((account) => roles.findReaders(account + SECRET_SUFFIX, accountNamespace, FEW)),
    )
  return [...roles.findReaders(adminSecret, namespace, FEW), ...ofLogins]
}
