import { type Failed, ok, type Result } from '../core/result.ts'
import type { NamedAccount } from '../credentials/declared.ts'
import type { CallOptions } from '../k8s/kube.ts'
import { accountsOf } from './accounts-of.ts'
import { encodedIn, readBefore } from './before.ts'
import { chartVersionOf } from './chart-version.ts'
import type { Convertible, ConvertServices } from './convertible.ts'
import { writtenIn } from './leftovers.ts'
import { findFree } from './migrated-secret.ts'
import { readableBy } from './tenant-readable.ts'

/** The hook checks only the label, not definitions or Roles. */
const NO_ROUTES = { definitions: [], roles: [] }

/**
 * Whether a release already uses the new chart: every tenant account has an account Secret and no plaintext
 * password. The job would wait in vain for such a release to switch. Returns false when in doubt: the release
 * has no tenant accounts, has no chart version yet, or cannot be read. Fails only if our credentials are
 * refused.
 */
export async function isOfSwitchedChart(
  services: ConvertServices,
  of: Convertible,
  call: CallOptions,
): Promise<Result<boolean>> {
  const { release, rules } = of
  if (chartVersionOf(release) === '' || writtenIn(rules, release).length > 0) return ok(false)
  const { accounts, skips } = await accountsOf(of, release)
  if (accounts.length === 0 || skips.length > 0) return ok(false)
  const before = await readBefore(services, of, call)
  if (!before.ok) return inDoubt(before)
  const secret = before.value
  if (accounts.some(({ username }) => encodedIn(of, secret, username) !== '')) return ok(false)
  if (secret !== undefined && readableBy(secret, release, NO_ROUTES) !== undefined) return ok(false)
  return haveSecrets(services, of, accounts, call)
}

/** Seeds count, because an application created with the new chart starts with them. */
async function haveSecrets(
  services: ConvertServices,
  of: Convertible,
  accounts: readonly NamedAccount[],
  call: CallOptions,
): Promise<Result<boolean>> {
  for (const account of accounts) {
    const free = await findFree(services, of, account, call)
    if (!free.ok) return inDoubt(free)
    if (free.value.is !== 'settled' && free.value.is !== 'unissued') return ok(false)
  }
  return ok(true)
}

const inDoubt = (failed: Failed): Result<boolean> =>
  failed.failure.reason === 'kube_unauthenticated' ? failed : ok(false)
