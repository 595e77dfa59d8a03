/**
 * Pairs up the two users of an entry, between which a Login alternates, and prepares their comparison. The idle user is
 * revoked and gets changed privileges only with its next password, so the two are compared as they will be by then.
 */
import type { Comparison } from '../../databases/comparison.ts'
import type { DesiredUser } from '../../databases/desired-user.ts'
import type { FoundUser } from '../../databases/found-user.ts'
import type { Privilege } from '../../databases/privilege.ts'
import { desiredPrivileges, findPrivilegeSpecProblem, type Target, without } from './privileges.ts'
import { isCustom, listSourceSettings } from './settings.ts'
import type { SweptUser } from './user.ts'

export interface PairedUser {
  readonly desired: DesiredUser
  readonly found: FoundUser
}

/** One user, and the other user of its entry. */
export type Pair = readonly [PairedUser, PairedUser]

/**
 * Maps the name of each user to its pair. A pair is omitted if either user is missing, ineligible or not owned by this
 * AccountSet, because that is reported separately.
 */
export function findPairs(owner: string, users: readonly SweptUser[]): ReadonlyMap<string, Pair> {
  const own = new Map<string, PairedUser>()
  for (const { desired, found } of users)
    if (desired.partner !== undefined && found?.marker?.owner === owner && !found.ineligibility)
      own.set(desired.username, { desired, found })

  const pairs = new Map<string, Pair>()
  for (const [username, user] of own) {
    const partner = own.get(user.desired.partner ?? '')
    if (partner) pairs.set(username, [user, partner])
  }
  return pairs
}

/**
 * The privileges that the user's entry lists. While those are invalid or `access` is not resolved yet, it returns the ones
 * that the operator has granted (`marker.rights`), which the user keeps.
 */
function listedPrivileges(server: Target, { desired, found }: PairedUser): readonly Privilege[] {
  const keepsPrivileges =
    desired.access !== undefined || findPrivilegeSpecProblem(server, desired) !== undefined
  return keepsPrivileges ? (found.marker?.rights ?? []) : desiredPrivileges(server, desired)
}

/** The privileges that a new session has, and that the operator neither grants nor revokes. */
function manualPrivileges(server: Target, user: PairedUser): readonly Privilege[] {
  const { privileges, inactivePrivileges = [], marker } = user.found
  const unrecorded = without(privileges, [...inactivePrivileges, ...(marker?.rights ?? [])])
  return unrecorded.length === 0 ? [] : without(unrecorded, listedPrivileges(server, user))
}

/**
 * The manually granted privileges that the first user has and the other lacks. The operator will revoke the `dropped` ones
 * from the other user, because its entry used to list them. A manual GRANT can fix only the `grantable` ones.
 */
export function findExtraPrivileges(server: Target, [holder, other]: Pair) {
  const lacking = without(manualPrivileges(server, holder), manualPrivileges(server, other))
  const grantable = without(lacking, other.found.marker?.rights ?? [])
  return { grantable, dropped: without(lacking, grantable) }
}

/** Builds the survey's request for what the first user has and the other lacks. */
export function toComparison(server: Target, pair: Pair): Comparison {
  const [holder, other] = pair
  return {
    holder: holder.desired.username,
    other: other.desired.username,
    otherPrivileges: [...listedPrivileges(server, other), ...manualPrivileges(server, other)],
    extraPrivileges: findExtraPrivileges(server, pair).grantable,
    actsAsRole: holder.desired.role !== undefined || pair.every(({ found }) => found.actsAs.length > 0),
    role: holder.desired.role,
    levelRole: holder.desired.settingsOf,
    levelSettings: listSourceSettings(holder.desired, holder.found).filter((setting) => !isCustom(setting)),
    passwordId: holder.found.marker?.passwordId,
    hasClientHost: holder.desired.hasClientHost,
  }
}

const WARNINGS_WITH_SQL = [
  'attributeWarning',
  'unusedAttributeWarning',
  'lifetimeWarning',
  'wildcardWarning',
] as const

/**
 * Adds the partner's SQL to one of the `WARNINGS_WITH_SQL` if both users have the problem, because fixing only one of them
 * would make them unequal. Both users get the same SQL.
 */
export function withPartnersSql(warning: string, [user, partner]: Pair): string {
  const kind = WARNINGS_WITH_SQL.find((each) => user.found[each]?.message === warning)
  const [own, other] = [user, partner].map(({ found }) => kind && found[kind]?.sql)
  return own && other ? `${warning.slice(0, -own.length)}${[own, other].sort().join(' ')}` : warning
}
