/** The rights that a user should have, and the steps that lead there. */
import type { Endpoint, LevelRights, WantedUser } from '../database.ts'
import type { Change, FoundUser, Note, Right } from '../servers/connection.ts'
import { expandPrivilege, findPrivilegeProblem, findUsernameProblem, SERVERS } from '../servers/index.ts'

export type Target = Pick<Endpoint, 'engine' | 'database' | 'createDatabase' | 'owners' | 'warning'>
type Spec = LevelRights & Pick<WantedUser, 'adopt'>

export const rolesOf = ({ role, memberOf = [] }: Spec): readonly string[] => [
  ...new Set(role === undefined ? memberOf : [role, ...memberOf]),
]

/** Why this server cannot give the rights of the spec. */
export function findRightsProblem({ engine, database }: Target, spec: Spec): string | undefined {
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

function wantedRights({ engine, database = '' }: Target, spec: Spec): readonly Right[] {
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

const describe = (right: Right): string =>
  'memberOf' in right
    ? `the role ${JSON.stringify(right.memberOf)}`
    : `${right.privilege} on ${right.database}`

function without(rights: readonly Right[], others: readonly Right[]): readonly Right[] {
  const known = new Set(others.map(describe))
  return rights.filter((right) => !known.has(describe(right)))
}

interface RightsPlan {
  readonly steps: readonly Change[]
  readonly warnings: readonly string[]
}

const NAMED_RIGHTS = 3

export function planRights(server: Target, spec: Spec, found: FoundUser, note: Note): RightsPlan {
  const withheld = findWithheldRoles(spec, found)
  const memberOf = (spec.memberOf ?? []).filter((role) => !withheld.includes(role))
  const { steps, warnings } = planGrants(server, { ...spec, memberOf }, found, note)
  return { steps, warnings: [...withheld.map(warnOfWithheldRole), ...warnings] }
}

/** The operator does not complete an unsafe combination of roles, but it leaves one that exists. */
function findWithheldRoles(
  { withheldRoles = [], settingsOf: levelRole }: Spec,
  found: FoundUser,
): readonly string[] {
  const isMemberOf = (role: string | undefined) =>
    found.rights.some((right) => 'memberOf' in right && right.memberOf === role)
  return withheldRoles.filter((role) => !(isMemberOf(role) && isMemberOf(levelRole)))
}

const warnOfWithheldRole = (role: string): string =>
  `The operator withholds the role ${JSON.stringify(role)} from this user. It grants a role together with access: write only after checking that the user could not both create objects and modify an admin's tables. See docs/security.md#database-accounts.`

/** The note lists a right before it is granted, and until the server no longer shows it. So the operator never loses track of one. */
function planGrants(server: Target, spec: Spec, found: FoundUser, note: Note): RightsPlan {
  const wanted = wantedRights(server, spec)
  const noted = note.rights ?? []
  const unwanted = without(found.rights, wanted)
  const foreign = without(unwanted, noted)
  const obsolete = without(unwanted, foreign)
  const active = without(found.rights, found.inactiveRights ?? [])
  const missing = without(wanted, active)
  const rights = [...wanted, ...obsolete]
  const notesSameRights = without(rights, noted).length === 0 && without(noted, rights).length === 0
  const isNoted = notesSameRights && note.role === spec.role

  const steps: Change[] = []
  if (spec.role === undefined && note.role !== undefined && found.actsAs.length > 0) {
    steps.push(actAs(undefined, found))
  }
  if (obsolete.length > 0) steps.push({ do: 'takeAway', rights: obsolete })
  if (!isNoted) steps.push({ do: 'note', note: { ...note, role: spec.role, rights } })
  if (missing.length > 0) steps.push({ do: 'grant', rights: missing })
  if (spec.role !== undefined && !actsOnlyAs(spec.role, found)) steps.push(actAs(spec.role, found))

  // Such an entry only lets somebody revoke the user. Its rights may be those that the application's new users act with.
  const isOnlyAdopted = spec.adopt === true && wanted.length === 0
  if (isOnlyAdopted) return { steps, warnings: [] }
  const ofWildcards = found.wildcardWarning === undefined ? [] : [found.wildcardWarning]
  if (foreign.length === 0) return { steps, warnings: ofWildcards }
  const more = foreign.length > NAMED_RIGHTS ? ` and ${foreign.length - NAMED_RIGHTS} more rights` : ''
  const list = foreign.slice(0, NAMED_RIGHTS).map(describe).join(', ') + more
  const warning = `The user also has ${list}, which its entry does not list. List that there, or revoke it by hand if no application needs it.`
  return { steps, warnings: [warning, ...ofWildcards] }
}

const actsOnlyAs = (role: string, { actsAs }: FoundUser): boolean =>
  actsAs.length === 1 && actsAs.every((each) => each.role === role && each.database === undefined)

const actAs = (role: string | undefined, { actsAs }: FoundUser): Change => ({
  do: 'actAs',
  role,
  databases: actsAs.flatMap(({ database }) => database ?? []),
})
