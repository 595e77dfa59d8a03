/** The privileges that a user should have, and the steps that apply them. */

import { andMore } from '../../../src/core/lists.ts'
import type { Change } from '../../databases/change.ts'
import type { DesiredUser, LevelPrivileges } from '../../databases/desired-user.ts'
import type { Endpoint } from '../../databases/endpoint.ts'
import type { FoundUser } from '../../databases/found-user.ts'
import { expandPrivilege, findPrivilegeProblem, findUsernameProblem, SERVERS } from '../../databases/index.ts'
import type { OwnershipMarker } from '../../databases/ownership-marker.ts'
import type { Privilege } from '../../databases/privilege.ts'

/** The settings of the server and its database that planning and warnings need. */
export type Target = Pick<Endpoint, 'engine' | 'database' | 'createDatabase' | 'owners' | 'warning'>
type Spec = LevelPrivileges & Pick<DesiredUser, 'adopt' | 'missingDatabases' | 'partner'>

export const rolesOf = ({ role, memberOf = [] }: Spec): readonly string[] => [
  ...new Set(role === undefined ? memberOf : [role, ...memberOf]),
]

/** Why this server cannot grant the privileges in the spec. */
export function findPrivilegeSpecProblem({ engine, database }: Target, spec: Spec): string | undefined {
  const { roleFields, builtInRoles } = SERVERS[engine]
  if (spec.role !== undefined && !roleFields.includes('role'))
    return `${engine} does not support role. Use privileges.`
  if (spec.memberOf?.length && !roleFields.includes('memberOf'))
    return `${engine} does not support memberOf. Use privileges.`
  for (const role of rolesOf(spec)) {
    const problem = builtInRoles?.test(role) ? undefined : findUsernameProblem(engine, role)
    if (problem !== undefined) return `The role ${JSON.stringify(role)} ${problem}. Correct the account.`
  }
  for (const privilege of spec.privileges ?? []) {
    const problem = findPrivilegeProblem(engine, privilege)
    if (problem !== undefined) return `The privilege ${JSON.stringify(privilege)} ${problem}.`
  }
  if (spec.privileges?.length && !database) return 'Privileges need a database. Set server.database.'
  return undefined
}

export function desiredPrivileges({ engine, database = '' }: Target, spec: Spec): readonly Privilege[] {
  const privileges = (spec.privileges ?? []).flatMap((word) =>
    expandPrivilege(SERVERS[engine].privileges, word),
  )
  const onDatabase = (database: string) =>
    [...new Set(privileges)].map((privilege) => ({ privilege, database }))
  return [
    ...rolesOf(spec).map((memberOf) => ({ memberOf })),
    ...[database, ...(spec.additionalDatabases ?? [])].flatMap(onDatabase),
  ]
}

const databasesIn = (privileges: readonly Privilege[]): ReadonlySet<string> =>
  new Set(privileges.flatMap((grant) => ('database' in grant ? grant.database : [])))

/**
 * The databases on which the user would gain privileges, if it would also lose another database. Otherwise empty. The
 * marker's `rights` are the privileges that the operator has granted so far. The caller checks that these databases
 * exist, so that a typo does not remove working privileges.
 */
export function findReplacementDatabases(
  server: Target,
  spec: Spec,
  { rights = [] }: OwnershipMarker,
): readonly string[] {
  if (!spec.privileges?.length) return []
  const current = databasesIn(rights)
  const desired = databasesIn(desiredPrivileges(server, spec))
  const losesOne = [...current].some((name) => !desired.has(name))
  return losesOne ? [...desired].filter((name) => !current.has(name)) : []
}

/**
 * The privileges that a user should have while its new databases are `missing`. It keeps those on its previous databases
 * and gains none there, but still loses the privileges that its entry has dropped.
 */
function keepDatabases(
  desired: readonly Privilege[],
  recorded: readonly Privilege[],
  missing: readonly string[],
): readonly Privilege[] {
  const listed = new Set(desired.flatMap((grant) => ('privilege' in grant ? grant.privilege : [])))
  return [
    ...desired.filter((grant) => 'memberOf' in grant || !missing.includes(grant.database)),
    ...without(recorded, desired).filter((grant) => 'privilege' in grant && listed.has(grant.privilege)),
  ]
}

const warnOfKeptDatabases = (missing: string): string =>
  `The user keeps its privileges on its previous databases, because the database ${JSON.stringify(missing)} does not exist or the admin user has no privileges on it. If the name is a mistake, correct it. The privileges move as soon as the operator finds that database.`

export const describePrivilege = (grant: Privilege): string =>
  'memberOf' in grant
    ? `the role ${JSON.stringify(grant.memberOf)}`
    : `${grant.privilege} on ${grant.database}`

/** A key for comparing privileges. The separator is a null character, which no name can contain. */
const keyOf = (grant: Privilege): string =>
  'memberOf' in grant ? grant.memberOf : `${grant.privilege}\0${grant.database}`

export function without(
  privileges: readonly Privilege[],
  others: readonly Privilege[],
): readonly Privilege[] {
  if (privileges.length === 0 || others.length === 0) return privileges
  const known = new Set(others.map(keyOf))
  return privileges.filter((grant) => !known.has(keyOf(grant)))
}

interface PrivilegesPlan {
  readonly steps: readonly Change[]
  readonly warnings: readonly string[]
}

const NAMED_PRIVILEGES = 3

export function planPrivileges(
  server: Target,
  spec: Spec,
  found: FoundUser,
  marker: OwnershipMarker,
): PrivilegesPlan {
  const withheld = findWithheldRoles(spec, found)
  const memberOf = (spec.memberOf ?? []).filter((role) => !withheld.includes(role))
  const { steps, warnings } = planGrants(server, { ...spec, memberOf }, found, marker)
  const ofDatabases = (spec.missingDatabases ?? []).map(warnOfKeptDatabases)
  return { steps, warnings: [...withheld.map(warnOfWithheldRole), ...ofDatabases, ...warnings] }
}

/**
 * The roles that this user must not get. `withheldRoles` are unsafe together with the level role (see `./access.ts`). The
 * operator does not complete such a combination, but it leaves one that already exists.
 */
function findWithheldRoles(
  { withheldRoles = [], settingsOf: levelRole }: Spec,
  found: FoundUser,
): readonly string[] {
  const isMemberOf = (role: string | undefined) =>
    found.privileges.some((grant) => 'memberOf' in grant && grant.memberOf === role)
  return withheldRoles.filter((role) => !(isMemberOf(role) && isMemberOf(levelRole)))
}

const warnOfWithheldRole = (role: string): string =>
  `The operator withholds the role ${JSON.stringify(role)} from this user. It grants a role together with access: write only after checking that the user could not both create objects and modify an admin's tables. See docs/databases/access-levels.md#threat-model.`

/**
 * Returns the steps that grant and revoke privileges, and warns of those that the operator has not granted. The marker
 * lists a privilege from before it is granted until the server stops showing it, so that the operator never loses track of
 * one.
 */
function planGrants(server: Target, spec: Spec, found: FoundUser, marker: OwnershipMarker): PrivilegesPlan {
  const listed = desiredPrivileges(server, spec)
  const recorded = marker.rights ?? []
  const desired = spec.missingDatabases ? keepDatabases(listed, recorded, spec.missingDatabases) : listed
  const unwanted = without(found.privileges, desired)
  // The operator revokes only what it has granted (`obsolete`). Other privileges (`foreign`) cause a warning.
  const foreign = without(unwanted, recorded)
  const obsolete = without(unwanted, foreign)
  // A privilege that the user has but a new session does not get counts as missing, and is granted again.
  const active = without(found.privileges, found.inactivePrivileges ?? [])
  const missing = without(desired, active)
  const privileges = [...desired, ...obsolete]
  const recordsSamePrivileges =
    without(privileges, recorded).length === 0 && without(recorded, privileges).length === 0
  const isRecorded = recordsSamePrivileges && marker.role === spec.role

  const steps: Change[] = []
  if (spec.role === undefined && marker.role !== undefined && found.actsAs.length > 0) {
    steps.push(actAs(undefined, found))
  }
  if (obsolete.length > 0) steps.push({ do: 'revokePrivileges', privileges: obsolete, partner: spec.partner })
  if (!isRecorded)
    steps.push({ do: 'writeMarker', marker: { ...marker, role: spec.role, rights: privileges } })
  if (missing.length > 0) steps.push({ do: 'grant', privileges: missing })
  if (spec.role !== undefined && !actsOnlyAs(spec.role, found)) steps.push(actAs(spec.role, found))

  // An entry with `adopt` and no privileges exists only so that the user can be revoked. Its privileges cause no warning,
  // because the application's new users may act as that user and need them.
  const isOnlyAdopted = spec.adopt === true && desired.length === 0
  if (isOnlyAdopted) return { steps, warnings: [] }
  const ofWildcards = found.wildcardWarning === undefined ? [] : [found.wildcardWarning.message]
  if (foreign.length === 0) return { steps, warnings: ofWildcards }
  const more =
    foreign.length > NAMED_PRIVILEGES ? ` ${andMore(foreign.length - NAMED_PRIVILEGES)} privileges` : ''
  const list = foreign.slice(0, NAMED_PRIVILEGES).map(describePrivilege).join(', ') + more
  const warning = `The user also has ${list}, which its entry does not list. Add that to the entry, or revoke it manually if no application needs it.`
  return { steps, warnings: [warning, ...ofWildcards] }
}

/** Whether the user's sessions start as this role in every database, without an override for any of them. */
const actsOnlyAs = (role: string, { actsAs }: FoundUser): boolean =>
  actsAs.length === 1 && actsAs.every((each) => each.role === role && each.database === undefined)

const actAs = (role: string | undefined, { actsAs }: FoundUser): Change => ({
  do: 'actAs',
  role,
  databases: actsAs.flatMap(({ database }) => database ?? []),
})
