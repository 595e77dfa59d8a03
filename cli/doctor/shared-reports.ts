import type { AccountSet } from '../../src/k8s/crds/account-set.ts'
import { accountNames, type Login } from '../../src/k8s/crds/login.ts'

/**
 * Whether one of these AccountSets already reports the problem. `reason` is that of the Login's condition Rotatable.
 * With `-n`, `doctor` may see the Login without its AccountSet.
 */
export function isReportedByAccountSet(login: Login, sets: readonly AccountSet[], reason: string): boolean {
  const users = accountNames(login).flatMap(({ namespace, name }) =>
    sets
      .filter(({ metadata }) => metadata.namespace === namespace)
      .flatMap(({ status }) => status?.users?.filter(({ credential }) => credential === name) ?? []),
  )
  if (reason === 'BlockingCode') return users.some(({ blockingCode }) => blockingCode !== undefined)
  return reason === 'UnequalUsers' && users.some(({ unequalUsers }) => unequalUsers !== undefined)
}
