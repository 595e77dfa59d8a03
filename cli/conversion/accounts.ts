/**
 * Determines which accounts of a HelmRelease a conversion (`hook.ts`, `job.ts`) can process, and which it must skip.
 */
import type { Application } from '../../src/credentials/secret/application.ts'
import { type Declarations, resolveDeclared } from '../../src/definitions/resolve.ts'
import { usernameProblem } from '../../src/definitions/rules.ts'
import { isDnsLabel } from '../../src/k8s/names.ts'
import type { HelmRelease } from '../../src/k8s/objects.ts'
import { findChartNameProblems } from '../../src/platform/accounts/chart-names.ts'
import { type NamedAccount, nameAccounts } from '../../src/platform/accounts/release-accounts.ts'
import { describeCause } from '../../src/platform/accounts/release-problems.ts'
import { takesUnreadValues } from '../../src/platform/sync/release-state.ts'
import type { ConvertedKind } from './definitions.ts'
import { type CauseName, type Skip, skipRelease, skipUser } from './skip-causes.ts'

/** A release of a kind that is being converted. */
export interface ReleaseToConvert extends ConvertedKind {
  readonly release: HelmRelease
  readonly application: Application
}

/**
 * Lists the tenant accounts that can be converted. If the account sources cannot be resolved, the whole
 * release is skipped, because an unseen account might belong to the platform. Accounts with bad names are
 * skipped one by one.
 */
export async function listConvertibleAccounts(target: ReleaseToConvert): Promise<{
  readonly accounts: readonly NamedAccount[]
  readonly skips: readonly Skip[]
  readonly notes?: readonly string[]
}> {
  const { release, rules, needsWebhook } = target
  const { name } = release.metadata
  const none = (cause: CauseName, why?: string) => ({ accounts: [], skips: [skipRelease(cause, name, why)] })
  // Credential names are split at the first dot, so a release name must not contain one.
  if (!isDnsLabel(name)) return none('NameInvalid', 'its name has a dot, or is longer than 63 bytes')
  if (needsWebhook) return none('WebhookNeeded')
  const declared = await resolveDeclared(rules, release)
  const { causes, valuesFrom, reserved = [] } = declared
  if (causes.length > 0) return none('ValuesUnreadable', causes.map(describeCause).join('; '))

  const { accounts, problems } = nameAccounts(declared, name)
  const { doubts = [], undelivered = [] } = Object.groupBy(
    findChartNameProblems(rules, release, accounts),
    ({ dependsOnChart }) => (dependsOnChart ? 'doubts' : 'undelivered'),
  )
  // `valuesFrom` may declare accounts that we cannot see. The visible ones are still converted.
  const unread = skipRelease('ValuesUnreadable', name, `it takes values from ${valuesFrom.join(', ')}`)
  const skips = [
    ...undelivered.map(({ cause }): Skip => ({ cause: 'NameInvalid', message: describeCause(cause) })),
    ...(takesUnreadValues(release) ? [unread] : []),
    ...problems.map(({ usernames, cause }) => ({
      cause: causeOf(usernames, declared),
      message: describeCause(cause),
    })),
    ...reserved.map((username) => skipUser('NameReserved', username)),
  ]
  return { accounts, skips, notes: doubts.map(({ cause }) => describeCause(cause)) }
}

function causeOf(usernames: readonly string[], { accounts }: Declarations): CauseName {
  const [username] = usernames
  if (username === undefined) return 'ValuesUnreadable'
  const declared = accounts.filter((account) => usernames.includes(account.username))
  if (declared.some(({ owner }) => owner === 'platform')) return 'NameReserved'
  if (usernames.length > 1) return 'NamesCollide'
  return declared.length > 0 || usernameProblem(username) !== undefined ? 'NameInvalid' : 'ValuesUnreadable'
}
