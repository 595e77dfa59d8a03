/** The resource AccountSet, as `deploy/operator/crd.yaml` defines it. */
import type { AccountSetSpec, AccountSetStatus, AccountSpec, RepairedUser } from './generated/account-set.ts'
import type { CustomResource } from './resource.ts'

export type * from './generated/account-set.ts'

const GROUP = 'delivery.credentials.cozystack.io'
export const ACCOUNT_SETS = { group: GROUP, version: 'v1alpha1', plural: 'accountsets' } as const
export const ACCOUNT_SET_API_VERSION = `${GROUP}/${ACCOUNT_SETS.version}` as const

/**
 * The annotation on an account Secret that shares its user with another one. It outlasts the account's entry in the
 * list.
 */
export const DUAL_PASSWORD = `${GROUP}/dual-password`

/** The annotation with which an AccountSet takes its users over from another cluster. */
export const TAKE_OVER = 'credentials.cozystack.io/take-over'

/** The most rows that `status.teams[].unapplied` has. The failures come first. */
export const MAX_UNAPPLIED = 20

export type AccountSet = CustomResource<AccountSetSpec, AccountSetStatus>

/** Whether the status reports an account or a team as applied. */
export const hasAppliedRow = (status: AccountSetStatus | undefined): boolean =>
  [...(status?.users ?? []), ...(status?.teams ?? [])].some(({ state }) => state === 'Applied')

/** What an account may do in the application's database. Each access level includes the one before. */
export const ACCESS_LEVELS = ['read', 'write', 'owner'] as const
export type Access = (typeof ACCESS_LEVELS)[number]

/** The fields that define a user's privileges. */
export type PrivilegeSpec = Pick<AccountSpec, 'access' | 'role' | 'memberOf' | 'privileges'>

/** The privileges as people read them, such as `read` or `role app, SELECT`. Account Secrets store this text. */
export function describeAccess({
  access,
  role,
  memberOf = [],
  privileges = [],
}: PrivilegeSpec): string | undefined {
  const roles = [...(role ? [role] : []), ...memberOf].map((name) => `role ${name}`)
  return [...(access ? [access] : []), ...roles, ...privileges].join(', ') || undefined
}

/** What something other than the operator has done to a user. */
export type Drift = RepairedUser['change']

interface Naming extends Pick<AccountSpec, 'name'> {
  readonly username?: string | undefined
  readonly users?: number | undefined
  readonly deliverTo?: string | undefined
  readonly dualPassword?: boolean | undefined
}

/** Whether the entry makes the users NAME-a and NAME-b. */
export const hasTwoUsers = ({ users, deliverTo, dualPassword }: Naming): boolean =>
  !dualPassword && (users ?? (deliverTo ? 2 : 1)) === 2

/** The Credentials of one entry in `spec.accounts`, each with its user. */
export function listCredentials(
  set: string,
  account: Naming,
): readonly { readonly credential: string; readonly username: string }[] {
  const { name, username, dualPassword } = account
  const suffixes = dualPassword || hasTwoUsers(account) ? ['-a', '-b'] : ['']
  return suffixes.map((suffix) => ({
    credential: `${set}.${name}${suffix}`,
    username: `${username || name}${dualPassword ? '' : suffix}`,
  }))
}

/** The remedy for a username that cannot be used. The CRD rejects a change of it, even if the entry has no user yet. */
export const CHANGE_USERNAME = 'replace the entry with one that has another name and another username'
