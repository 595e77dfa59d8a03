/**
 * Maps the usernames that a HelmRelease declares to the names of Credentials and account Secrets, and back. Different
 * usernames can map to the same account name, which is a collision. Only tenant accounts get a name: a platform account
 * (`owner: platform`) just reserves its username.
 */
import type { Cause } from '../../core/failure.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import {
  type CredentialName,
  toAccountName,
  toCredentialName,
  toSecretName,
} from '../../credentials/naming.ts'
import { readUsername } from '../../credentials/secret/account-secret.ts'
import type { Declarations } from '../../definitions/resolve.ts'
import type { Declared } from '../../definitions/rules.ts'
import { isDnsSubdomain } from '../../k8s/names.ts'
import type { HelmRelease, StoredSecret } from '../../k8s/objects.ts'
import { classifySecret } from './release-secret.ts'

/** A tenant account with a valid, unique name. It should have an account Secret. */
export interface NamedAccount {
  readonly username: string
  readonly name: CredentialName
  readonly secretName: string
}

export interface NamedAccounts {
  readonly accounts: readonly NamedAccount[]
  /** The usernames that get no account Secret, and why. */
  readonly problems: readonly NameProblem[]
}

export interface NameProblem {
  /** The affected usernames, sorted. */
  readonly usernames: readonly string[]
  readonly cause: Cause
  /**
   * Whether some charts tolerate the problem. If so, it is only a warning once the account Secret exists and may be in
   * use.
   */
  readonly dependsOnChart?: boolean
}

/**
 * Names the tenant accounts of a release. Malformed entries and invalid or colliding names are reported as
 * problems, and do not affect the other accounts.
 */
export function nameAccounts(declared: Declarations, release: string): NamedAccounts {
  const malformed = new Set(declared.malformed.flatMap(({ username }) => username ?? []))
  const usernames = [...new Set([...declared.accounts.map(({ username }) => username), ...malformed])]
  const platform = new Set(
    declared.accounts.filter(({ owner }) => owner === 'platform').map(({ username }) => username),
  )
  const accounts: NamedAccount[] = []
  const problems: NameProblem[] = declared.malformed.map(({ username, cause }) => ({
    usernames: username === undefined ? [] : [username],
    cause,
  }))
  const isPlatform = (username: string) => platform.has(username)
  for (const [account, namesakes] of Map.groupBy(usernames, toAccountName)) {
    if (namesakes.every(isPlatform)) continue
    const name = { release, account }
    const [username = ''] = namesakes
    const isUnique = namesakes.length === 1
    if (isUnique && malformed.has(username)) continue
    const secretName = toSecretName(name)
    if (isUnique && isDnsSubdomain(secretName)) {
      accounts.push({ username, name, secretName })
      continue
    }
    const sorted = namesakes.toSorted()
    const message = problemOf(name, sorted, namesakes.some(isPlatform))
    problems.push({
      usernames: sorted,
      cause: { reason: 'FieldValueInvalid', field: 'spec.values', message },
    })
  }
  return { accounts, problems }
}

/** Describes a collision or an invalid name. */
function problemOf(name: CredentialName, usernames: readonly string[], hasPlatform: boolean): string {
  const named = usernames.map((username) => JSON.stringify(username)).join(' and ')
  if (usernames.length > 1) {
    return hasPlatform
      ? `the usernames ${named} map to one account name, ${JSON.stringify(name.account)}, which is an account of the platform: rename your user`
      : `the usernames ${named} map to one account name, ${JSON.stringify(name.account)}: rename one of them`
  }
  return `the username ${named} does not map to a valid name: ${JSON.stringify(toSecretName(name))} must be at most 253 characters, each part beginning and ending with a letter or digit`
}

/**
 * Returns a problem for each username in the values that is reserved for a platform account or the engine's
 * administrator. This is separate from `nameAccounts`, because a sync has nothing to report about a release that
 * already has such a user.
 */
export const reservedNames = ({
  reserved = [],
  administrators = [],
}: Declarations): readonly NameProblem[] => [
  ...reserved.map(
    (username): NameProblem => ({
      usernames: [username],
      cause: {
        reason: 'FieldValueInvalid',
        field: 'spec.values',
        message: `the username ${JSON.stringify(username)} is reserved for a platform account: remove the key from the values, and give a separate user another name`,
      },
    }),
  ),
  ...administrators.map((username) => ({
    usernames: [username],
    cause: administratorCause(username),
    dependsOnChart: true,
  })),
]

/**
 * Whether a tenant has given a user the name of the engine's administrator. Such an account keeps working if it has a
 * Secret, but gets no first password.
 */
export const namesAdministrator = ({ administrators = [] }: Declarations, username: string): boolean =>
  administrators.includes(username)

export const administratorCause = (username: string): Cause => ({
  reason: 'FieldValueInvalid',
  field: 'spec.values',
  message: `the username ${JSON.stringify(username)} is reserved for the engine's built-in administrator: choose another name, or ask the platform's administrator to declare it in the definition with a Static source`,
})

/**
 * Finds the tenant account behind a Credential's name. Platform accounts are reported as not found. If any
 * source fails, no account is served, because that source might have reserved the name.
 */
export function findAccount(declared: Declarations, name: CredentialName): Result<Declared> {
  const credential = toCredentialName(name)
  const here = declared.accounts.filter(({ username }) => toAccountName(username) === name.account)
  if (isPlatformAccount(declared, name)) {
    return fail({ reason: 'credential_not_found', name: credential })
  }

  const malformed = declared.malformed.flatMap(({ username, cause }) =>
    username !== undefined && toAccountName(username) === name.account ? [{ username, cause }] : [],
  )
  const usernames = [...new Set([...here, ...malformed].map(({ username }) => username))].sort()
  if (usernames.length > 1) return fail({ reason: 'accounts_collide', name: credential, usernames })

  const causes = [...malformed.map(({ cause }) => cause), ...declared.causes]
  if (declared.failure !== undefined) return fail(declared.failure)
  if (causes.length > 0) return fail({ reason: 'account_invalid', name: credential, causes })

  const account = here[0]
  if (account !== undefined) return ok(account)
  return fail({ reason: 'credential_not_found', name: credential, why: whyUndeclared(declared, name) })
}

export const isPlatformAccount = ({ accounts }: Declarations, { account }: CredentialName): boolean =>
  accounts.some(({ username, owner }) => owner === 'platform' && toAccountName(username) === account)

function whyUndeclared({ valuesFrom }: Declarations, { release, account }: CredentialName): string {
  const undeclared = `HelmRelease ${JSON.stringify(release)} declares no account ${JSON.stringify(account)}`
  if (valuesFrom.length === 0) return undeclared
  return `${undeclared} in its spec.values; values that it takes from references (${valuesFrom.join(', ')}) are not read`
}

/** The username in a Secret, if the Secret belongs to this release and the username maps to its name. */
export function ownUsername(
  secret: StoredSecret,
  name: CredentialName,
  { metadata }: HelmRelease,
): string | undefined {
  const username = readUsername(secret)
  if (name.release !== metadata.name || username === undefined) return undefined
  const isOwn =
    toAccountName(username) === name.account && classifySecret(secret, username, metadata.uid).is === 'ours'
  return isOwn ? username : undefined
}
