import { type NamedAccount, type NameProblem, nameAccounts } from '../credentials/declared.ts'
import { takesUnreadValues } from '../credentials/release-state.ts'
import { said } from '../credentials/written.ts'
import { type Declarations, resolveDeclared } from '../definitions/resolve.ts'
import { usernameProblem } from '../definitions/rules.ts'
import { isDnsLabel } from '../k8s/names.ts'
import type { HelmRelease } from '../k8s/objects.ts'
import { type CauseName, type Skip, skip } from './causes.ts'
import type { ConvertedKind } from './definitions.ts'

interface AccountsOf {
  readonly accounts: readonly NamedAccount[]
  readonly skips: readonly Skip[]
}

const NO_LABEL = 'its name has a dot, or is longer than 63 bytes'

/**
 * Lists the tenant accounts that can be converted. If the account sources cannot be resolved, the whole
 * release is skipped, because an unseen account might belong to the platform. Accounts with bad names are
 * skipped one by one.
 */
export async function accountsOf(
  { rules, needsWebhook }: Pick<ConvertedKind, 'rules' | 'needsWebhook'>,
  release: HelmRelease,
): Promise<AccountsOf> {
  const { name } = release.metadata
  const about = `release ${JSON.stringify(name)}`
  // Credential names are split at the first dot, so a release name must not contain one.
  if (!isDnsLabel(name)) return { accounts: [], skips: [skip('NameInvalid', about, NO_LABEL)] }
  if (needsWebhook) return { accounts: [], skips: [skip('WebhookNeeded', about)] }
  const declared = await resolveDeclared(rules, release)
  if (declared.causes.length > 0) {
    const why = declared.causes.map(said).join('; ')
    return { accounts: [], skips: [skip('ValuesUnreadable', about, why)] }
  }
  const { accounts, problems } = nameAccounts(declared, name)
  const { reserved = [] } = declared
  return {
    accounts,
    skips: [
      ...(takesUnreadValues(release) ? [unread(about, declared)] : []),
      ...problems.map((problem) => skipOf(problem, declared)),
      ...reserved.map((username) => skip('NameReserved', `user ${JSON.stringify(username)}`)),
    ],
  }
}

/** `valuesFrom` may declare accounts that we cannot see. The visible ones are still converted. */
const unread = (about: string, { valuesFrom }: Declarations): Skip =>
  skip('ValuesUnreadable', about, `it takes values from ${valuesFrom.join(', ')}`)

function skipOf({ usernames, cause }: NameProblem, declared: Declarations): Skip {
  const name = causeOf(usernames, declared)
  return { cause: name, message: said(cause) }
}

function causeOf(usernames: readonly string[], { accounts }: Declarations): CauseName {
  const [username] = usernames
  if (username === undefined) return 'ValuesUnreadable'
  const isPlatform = (each: string) =>
    accounts.some((account) => account.username === each && account.owner === 'platform')
  if (usernames.some(isPlatform)) return 'NameReserved'
  if (usernames.length > 1) return 'NamesCollide'
  const isDeclared = accounts.some((account) => account.username === username)
  return isDeclared || usernameProblem(username) !== undefined ? 'NameInvalid' : 'ValuesUnreadable'
}
