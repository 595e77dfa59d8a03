/**
 * Recognizes a Login whose Secret is the admin Secret of an AccountSet. A delivery replaces the password that the operator
 * connects with, and that Secret may hold the only copy. The planner, `mintonce rotate` and `mintonce doctor` use this.
 */
import type { Fetch } from '../../src/core/deps.ts'
import { textAt } from '../../src/core/json.ts'
import { shellWord } from '../../src/core/text.ts'
import type { Name } from '../../src/k8s/crds/login.ts'
import { unless } from '../k8s/call-error.ts'
import { collectList } from '../k8s/lists.ts'
import { accountSetsPath } from '../k8s/paths.ts'
import type { LoginAccount } from './accounts.ts'
import { kubectlIn } from './consumers/remedies.ts'
import { LOGIN_LABEL } from './secret/secret.ts'

/** An AccountSet that connects with the credentials in a Secret. */
export interface AdminSecretUse {
  readonly accountSet: string
  /** The keys that its `adminSecretKeys` names. */
  readonly usernameKey?: string | undefined
  readonly passwordKey?: string | undefined
}

/** Finds the AccountSets that have this Secret as their `adminSecret`. Throws a `CallError`. */
export async function findAdminSecretUses(
  fetch: Fetch,
  { namespace, name }: Name,
): Promise<readonly AdminSecretUse[]> {
  const list = { what: `the AccountSets in ${namespace}`, path: accountSetsPath(namespace) }
  const uses = collectList(fetch, list, (set): AdminSecretUse | undefined => {
    const ofServer = (...path: readonly string[]) => textAt(set, 'spec', 'server', ...path)
    if (ofServer('adminSecret') !== name) return undefined
    return {
      accountSet: textAt(set, 'metadata', 'name') ?? '',
      usernameKey: ofServer('adminSecretKeys', 'username'),
      passwordKey: ofServer('adminSecretKeys', 'password'),
    }
  })
  // A 404 means that the AccountSet CRD is not installed.
  return (await uses.catch(unless(404))) ?? []
}

/** Whether an engine reports on the account, which shows that it applies each new password. */
export const hasReportingEngine = ({ applied }: Pick<LoginAccount, 'applied'>): boolean =>
  applied.status !== 'Unknown'

/** Whether something is known to apply the passwords of these accounts when they are delivered to the admin Secret. */
export function appliesAdminPassword(
  accounts: readonly LoginAccount[],
  secret: Name,
  accountSets: readonly string[],
): boolean {
  // An AccountSet cannot apply a new password for its own admin user once its Secret has that password.
  const isCircular = ({ namespace, accountSet = '' }: LoginAccount) =>
    namespace === secret.namespace && accountSets.includes(accountSet)
  return accounts.some(hasReportingEngine) && !accounts.some(isCircular)
}

/** The command after which no Login can write the Secret, even if a GitOps tool recreates that Login. */
export const unlabelCommand = (namespace: string | undefined, secretName: string): string =>
  `${kubectlIn(namespace)} label secret ${shellWord(secretName)} ${LOGIN_LABEL}-`
