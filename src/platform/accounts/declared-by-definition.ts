/** The accounts in a HelmRelease, as declared by `spec.credentials` of an ApplicationDefinition. */

import { textAt } from '../../core/json.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import type { Account } from '../../credentials/account.ts'
import { type CredentialName, toCredentialName, toSecretName } from '../../credentials/naming.ts'
import { type Application, isSuspended, KIND_LABEL } from '../../credentials/secret/application.ts'
import { resolveDeclared } from '../../definitions/resolve.ts'
import type { HelmRelease, StoredSecret } from '../../k8s/objects.ts'
import { findChartNameProblems } from './chart-names.ts'
import type { ReleaseWithRules, SecretReader } from './legacy.ts'
import { regardingApplication, regardingRelease } from './regarding.ts'
import {
  administratorCause,
  findAccount,
  isPlatformAccount,
  namesAdministrator,
  ownUsername,
} from './release-accounts.ts'
import { describeCause } from './release-problems.ts'
import { changedSecret, classifySecret, newSecret } from './release-secret.ts'
import { checkAccountUse } from './unused-accounts.ts'

/** A Credential's name, and the application that it points to. */
export interface CredentialInRelease extends ReleaseWithRules {
  readonly name: CredentialName
  readonly application: Application
}

/**
 * Returns the account that a Credential's name refers to in its release. Minting requires a declared account. Revoking
 * requires only an account Secret of this release.
 */
export async function declaredByDefinition(
  kube: SecretReader,
  served: CredentialInRelease,
  secret: StoredSecret | undefined,
  isRevoke: boolean,
): Promise<Result<Account>> {
  const { name, application, release, rules } = served
  const declared = await resolveDeclared(rules, release)
  const found = findAccount(declared, name)
  if (found.ok) {
    const { username } = found.value
    const account = buildAccount(served, username, secret)
    if (!isRevoke && namesAdministrator(declared, username) && !isEstablished(account)) {
      const causes = [administratorCause(username)]
      return fail({ reason: 'account_invalid', name: toCredentialName(name), causes })
    }
    const named = { username, name, secretName: toSecretName(name) }
    const checkUse = (signal: AbortSignal) => checkAccountUse(kube, served, named, { isRevoke, signal })
    return ifDeliverable(served, { ...account, checkUse }, isRevoke)
  }
  if (!isRevoke || isPlatformAccount(declared, name)) return found
  // A Secret made for another kind needs that kind's format.
  if (textAt(secret, 'metadata', 'labels', KIND_LABEL) !== application.kind) return found
  const username = secret && ownUsername(secret, name, release)
  return username === undefined ? found : ok(buildAccount(served, username, secret, true))
}

/**
 * Whether the account has been seeded, converted or minted. A Secret alone does not prove that, because a revocation
 * creates a missing one.
 */
function isEstablished({ existing }: Account): boolean {
  if (existing.is !== 'ours') return false
  const { origin, history } = existing.record
  return origin !== 'Revoked' || history.some(({ operation }) => operation !== 'Revoke')
}

/**
 * Returns the account, with a warning for each problem of `findChartNameProblems`, or fails if a problem rules out the
 * request. A stored password can always be revoked. It can be replaced unless the new one certainly would not work.
 */
function ifDeliverable(
  { name, release, rules }: CredentialInRelease,
  account: Account,
  isRevoke: boolean,
): Result<Account> {
  const problems = findChartNameProblems(rules, release, [account])
  if (problems.length === 0) return ok(account)
  const causes = problems.map(({ cause }) => cause)
  const mayWrite = isRevoke
    ? account.existing.is !== 'absent'
    : account.existing.is === 'ours' && problems.every(({ dependsOnChart }) => dependsOnChart)
  if (!mayWrite) return fail({ reason: 'account_invalid', name: toCredentialName(name), causes })
  const result = isRevoke ? 'the old password is rejected' : 'the new password works'
  const warnings = causes.map((cause) => `check that ${result}: ${describeCause(cause)}`)
  return ok({ ...account, warnings: [...account.warnings, ...warnings] })
}

export function buildAccount(
  { name, application, release, rules }: CredentialInRelease,
  username: string,
  secret: StoredSecret | undefined,
  isUndeclared?: true,
): Account {
  const { format, valuesPath, secretLabels, declaredBy } = rules
  const { namespace = '', uid } = release.metadata
  const of = {
    name: toSecretName(name),
    namespace,
    username,
    application,
    release,
    secretLabels,
    declaredBy,
    isUndeclared,
  }
  const existing = classifySecret(secret, username, uid)
  const undeclared = `user ${JSON.stringify(username)} has no valid declaration, so the engine may no longer read its Secret: check that the old password is rejected`
  return {
    username,
    format,
    valuesPath,
    application,
    declaration: regardingRelease(release),
    regarding: regardingApplication(application, release),
    existing,
    key: 'password',
    secretWith: (stored, record) =>
      existing.is === 'ours'
        ? changedSecret(of, existing.secret, stored, record)
        : newSecret(of, stored, record),
    warnings: [...(isUndeclared ? [undeclared] : []), ...suspensionWarnings(release)],
  }
}

export const suspensionWarnings = (release: HelmRelease): readonly string[] =>
  isSuspended(release)
    ? [
        `HelmRelease ${release.metadata.name} is suspended: an engine that is wired through Helm values applies the new password when it is resumed`,
      ]
    : []
