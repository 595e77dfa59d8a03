/** Resolves `access` to roles or privileges before a sweep, and adds the state of the database to its results. */

import { ACCESS_LEVELS, type Access, type PrivilegeSpec } from '../../../src/k8s/crds/account-set.ts'
import {
  type DesiredAccess,
  type FoundAccess,
  type FoundLevel,
  isOwnDatabase,
} from '../../databases/access.ts'
import { type DesiredTeam, type DesiredUser, indexByUser, isRevoked } from '../../databases/desired-user.ts'
import type { Endpoint } from '../../databases/endpoint.ts'
import { Rejection } from '../../databases/errors.ts'
import { findUsernameProblem } from '../../databases/index.ts'
import type { TeamResult, UserResult } from '../../databases/results.ts'
import { listDatabases, once, type SweepInput } from './context.ts'
import type { Report, Task } from './preparation.ts'
import { rolesOf } from './privileges.ts'
import { type DesiredState, type Swept, sweepUsers } from './sweep.ts'

type Problem = NonNullable<Report['problem']>
/** A user or a team. */
type Entry = PrivilegeSpec & Pick<DesiredUser, 'rotates'>

/** The state of the database and its access levels when a sweep begins. */
interface AccessState {
  readonly desiredAccess: DesiredAccess
  /** What the server reports about the access levels. Absent if a name is invalid or the query failed: see `problem`. */
  readonly found?: FoundAccess
  readonly hasLevelRoles?: boolean
  readonly report?: Report | undefined
  readonly problem?: Problem | undefined
  /** After the sweep: the message about databases that `createDatabase` has seen, and that are gone. */
  readonly dropped?: string | undefined
}

export interface SweptWithAccess extends Swept {
  /** The input for the next preparation (see `preparation.ts`). */
  readonly task?: Task | undefined
}

/**
 * Wraps `sweepUsers` with support for `access` and `createDatabase`. `report` is the result of the last preparation (see
 * `preparation.ts`). If the AccountSet uses neither field, no additional query is sent.
 */
export async function sweepWithAccess(
  input: SweepInput,
  desired: DesiredState,
  report: Report | undefined,
): Promise<SweptWithAccess> {
  const desiredAccess = toDesiredAccess(input, desired)
  if (desiredAccess === undefined) return sweepUsers(input, desired)

  const readState = once(() => readAccessState(input, desiredAccess, report))
  const swept = await sweepUsers(input, desired, async () => {
    const accessState = await readState()
    return {
      users: desired.users.map((user) => resolveAccess(accessState, user)),
      teams: desired.teams.map((team) => resolveAccess(accessState, team)),
    }
  })
  const before = await readState()
  const accessState = { ...before, dropped: describeDropped(before, swept) }

  const users = withLatestPasswords(desired.users, swept)
  const findUser = indexByUser(users)
  return {
    ...swept,
    users,
    results: swept.results.map((result) => toUserResult(accessState, findUser(result), result)),
    teams: swept.teams && toTeamResults(accessState, desired.teams, swept.teams),
    task: accessState.found && { server: input.primary, desiredAccess, found: accessState.found },
    lacksDatabase: findDatabaseProblem(accessState)?.message ?? accessState.dropped,
    usersAwaitingDatabase: swept.databaseState && listApplied(swept),
  }
}

/** The users that are `Applied`, as are all their accounts, before a missing database changes their results. */
const listApplied = ({ results }: Swept): readonly string[] =>
  results
    .filter(
      ({ state, accounts = new Map() }) =>
        state === 'Applied' && ![...accounts.values()].some((each) => each.state),
    )
    .map(({ username }) => username)

/**
 * Copies the passwords that the sweep read last to the unresolved users. They keep their `access`, because it may resolve
 * to other privileges in the next sweep.
 */
function withLatestPasswords(users: readonly DesiredUser[], swept: Swept): readonly DesiredUser[] {
  const findLatest = indexByUser(swept.users)
  return users.map((user) => {
    const { password, secretVersion } = findLatest(user) ?? user
    return { ...user, password, secretVersion }
  })
}

/** Collects what the AccountSet needs in its databases. Undefined if it uses neither `access` nor `createDatabase`. */
function toDesiredAccess(input: SweepInput, { users, teams }: DesiredState): DesiredAccess | undefined {
  const { engine, owners = [], createDatabase = false } = input.endpoint
  // Team members have their team's privileges. The result must not depend on which users are in this sweep.
  const entries = input.entries ?? users.filter(({ identity }) => !identity)
  const privileges: readonly PrivilegeSpec[] = [...entries, ...teams]
  const levels = ACCESS_LEVELS.filter((level) => privileges.some(({ access }) => access === level))
  if (levels.length === 0 && !createDatabase) return undefined
  const roles = new Set(privileges.flatMap(({ role }) => role ?? []))
  const memberOf = (level: Access) => {
    const ofLevel = privileges
      .filter(({ access }) => access === level)
      .flatMap((entry) => entry.memberOf ?? [])
    return listValid(ofLevel)
  }
  const [database = '', ...additionalDatabases] = listDatabases(input)
  return {
    database,
    additionalDatabases,
    owners,
    createsDatabase: createDatabase,
    levels,
    roles: [...roles].filter((role) => findUsernameProblem(engine, role) === undefined),
    memberOf: { read: memberOf('read'), write: memberOf('write') },
    ofEntries: {
      hasRead: entries.some(({ access }) => access === 'read'),
      roles: listValid(entries.flatMap(rolesOf)),
    },
  }
}

/** The names that a query can take, each once. */
const listValid = (roles: readonly string[]): readonly string[] =>
  [...new Set(roles)].filter((role) => role.isWellFormed() && !/\p{Cc}/u.test(role))

function findNameProblem({
  engine,
  database,
  additionalDatabases = [],
  owners = [],
}: Endpoint): string | undefined {
  if (!database) return 'access and createDatabase need a database. Set server.database.'
  const problems = [
    findDatabaseNameProblem(database, 'server.database'),
    ...additionalDatabases.map((name) => findDatabaseNameProblem(name, 'server.additionalDatabases')),
    ...owners.map((role) => {
      const problem = findUsernameProblem(engine, role)
      return problem && `The role ${JSON.stringify(role)} ${problem}. Correct server.owners.`
    }),
  ]
  return problems.find((problem) => problem !== undefined)
}

function findDatabaseNameProblem(name: string, field: string): string | undefined {
  if (/\p{Cc}/u.test(name))
    return `The database's name contains a character that is not printable. Correct ${field}.`
  if (!isOwnDatabase(name)) return undefined
  return `access and createDatabase are not for ${JSON.stringify(name)}, which is one of the server's own databases. Set ${field} to the application's.`
}

async function readAccessState(
  { endpoint, primary }: SweepInput,
  desiredAccess: DesiredAccess,
  report: Report | undefined,
): Promise<AccessState> {
  const nameProblem = findNameProblem(endpoint)
  if (nameProblem !== undefined) return { desiredAccess, problem: { state: 'Failed', message: nameProblem } }
  try {
    return {
      desiredAccess,
      report,
      hasLevelRoles: primary.hasLevelRoles,
      found: await primary.findAccess(desiredAccess),
    }
  } catch (error) {
    // Revocations must proceed even if the database cannot be inspected.
    if (error instanceof Rejection) return { desiredAccess, problem: error }
    throw error
  }
}

/** The last report, unless its preparation did not include this access level. */
const reportOn = ({ report }: AccessState, level: Access): Report | undefined =>
  report?.desiredAccess.levels.includes(level) ? report : undefined

/**
 * Replaces `access` with the roles or privileges that it stands for. If that is not possible yet, the user is returned
 * unchanged. `plan` then leaves its current privileges as they are.
 */
function resolveAccess<T extends Entry>(accessState: AccessState, user: T): T | Omit<T, 'access'> {
  const { access, ...withoutAccess } = user
  if (!access) return user

  const level = accessState.found?.levels[access]
  if (!level) return user
  if (awaitsPreparation(accessState, access, level) || keepsLevelForLogin(accessState, user)) return user
  if (awaitsRoleCheck(accessState, user)) return user

  const memberOf = [...(level.privileges?.memberOf ?? []), ...(user.memberOf ?? [])]
  const resolved = { ...withoutAccess, ...level.privileges, memberOf }
  const withheldRoles = findWithheldRoles(accessState, user)
  return withheldRoles.length > 0 ? { ...resolved, withheldRoles } : resolved
}

/** Whether an account must keep its current privileges for now, because its new access level is not ready. */
function awaitsPreparation(accessState: AccessState, access: Access, level: FoundLevel): boolean {
  if (level.isReady) return false
  // No access level is higher than `owner`, so the account can safely keep its current one indefinitely.
  if (access === 'owner') return true
  // `server.database` names a missing database, perhaps by mistake, so the account's clients still use the previous one.
  if (level.lacksDatabase) return true
  // Stop waiting once a preparation has finished, even with a failure, so that the account does not keep a higher level.
  const hasFinished = level.rejection !== undefined || reportOn(accessState, access) !== undefined
  return !hasFinished
}

/**
 * Whether a Login's user keeps its privileges even after a failed preparation, because its application would otherwise have
 * none. That lasts only as long as the status reports the problem.
 */
function keepsLevelForLogin(accessState: AccessState, { access, rotates }: Entry): boolean {
  if (rotates === undefined || access === undefined || access === 'owner') return false
  const level = accessState.found?.levels[access]
  return level?.isReady === false && findLevelProblem(accessState, access) !== undefined
}

/** The roles in `memberOf` that may be combined with `write` only after a preparation has found that safe. */
function rolesToCheck(
  { desiredAccess, hasLevelRoles }: AccessState,
  { access, memberOf = [] }: PrivilegeSpec,
): readonly string[] {
  if (access !== 'write' || !hasLevelRoles) return []
  return memberOf.filter((role) => desiredAccess.memberOf.write.includes(role))
}

/** Whether the last preparation has yet to cover one of the `rolesToCheck`. */
function awaitsRoleCheck(accessState: AccessState, privileges: PrivilegeSpec): boolean {
  const checked = accessState.report?.desiredAccess.memberOf.write ?? []
  return rolesToCheck(accessState, privileges).some((role) => !checked.includes(role))
}

/**
 * The roles in `memberOf` that must not be granted together with `write`, because the user could then both create objects
 * and modify an administrator's tables. If the preparation failed, one of `server.owners` may be an administrator, and none
 * of the roles is known to be safe.
 */
function findWithheldRoles(accessState: AccessState, privileges: PrivilegeSpec): readonly string[] {
  const { levels, problem } = accessState.report ?? {}
  const isUnknown = problem !== undefined && accessState.desiredAccess.owners.length > 0
  return rolesToCheck(accessState, privileges).filter(
    (role) => isUnknown || levels?.write?.withheldRoles?.includes(role),
  )
}

const preparing = ({ database }: DesiredAccess): Problem => ({
  state: 'Pending',
  message: `The operator is preparing the database ${JSON.stringify(database)}.`,
})

/** Why the database that the operator should create is not there yet. */
function findDatabaseProblem({ desiredAccess, found, report, problem }: AccessState): Problem | undefined {
  if (!desiredAccess.createsDatabase || found?.hasSeenDatabase) return undefined
  return problem ?? report?.problem ?? preparing(desiredAccess)
}

/** A restored AccountSet looks like a new one, so only an administrator can tell whether an empty database is right. */
function describeDropped({ desiredAccess, found }: AccessState, swept: Swept): string | undefined {
  const names = [...new Set(found?.missingDatabases ?? swept.missingDatabases)]
  if (!desiredAccess.createsDatabase || !found?.hasSeenDatabase || names.length === 0) return undefined
  const what = `The server no longer has ${names.map((name) => JSON.stringify(name)).join(' and ')}.`
  const why =
    'The operator never creates a database twice, because applications would start without their data.'
  return `${what} ${why} Restore it, or correct spec.server. Only if you want a new, empty database, ${found.adviseCreation?.(names)}`
}

/** Why the accounts with this access level are `Pending` or `Failed`, or undefined if the level is usable. */
function findLevelProblem(accessState: AccessState, access: Access): Problem | undefined {
  const level = accessState.found?.levels[access]
  if (level === undefined) return accessState.problem
  const report = reportOn(accessState, access)
  const failure = level.rejection ?? report?.levels[access]?.failure
  if (failure !== undefined) return { state: 'Failed', message: failure }
  if (level.isReady)
    return hasGrownSince(accessState.report, accessState.desiredAccess)
      ? preparing(accessState.desiredAccess)
      : undefined
  // The database has no role yet whose tables could be granted to the access level.
  const hasNothingToGet = level.privileges !== undefined && report?.levels[access] !== undefined
  if (hasNothingToGet) return undefined
  if (accessState.dropped) return { state: 'Pending', message: accessState.dropped }
  return report?.problem ?? preparing(accessState.desiredAccess)
}

/** Whether the AccountSet has gained an owner or a database since the last preparation. */
function hasGrownSince(report: Report | undefined, { owners, additionalDatabases }: DesiredAccess): boolean {
  if (report === undefined) return false
  const hasNewOwner = owners.some((role) => !report.desiredAccess.owners.includes(role))
  return (
    hasNewOwner ||
    additionalDatabases.some((name) => !report.desiredAccess.additionalDatabases.includes(name))
  )
}

function findLevelWarnings(accessState: AccessState, access: Access, username = ''): readonly string[] {
  const report = reportOn(accessState, access)
  if (report?.problem) return [report.problem.message]
  const { warnings = [], warningsOfUsers } = report?.levels[access] ?? {}
  const ofUser = warningsOfUsers?.get(username)
  return ofUser === undefined ? warnings : [...warnings, ofUser]
}

function toUserResult(
  accessState: AccessState,
  user: DesiredUser | undefined,
  result: UserResult,
): UserResult {
  if (user === undefined || user.isRemoved) return result
  const problem = findProblem(accessState, user)
  // A revocation does not depend on any privileges, so a problem of the access level causes at most a warning.
  const completed =
    problem && isRevoked(user)
      ? withWarnings(result, problem.state === 'Failed' ? [problem.message] : [])
      : withLevel(accessState, user, result)
  return { ...completed, ...noteInspection(accessState, user) }
}

function toTeamResults(
  accessState: AccessState,
  teams: readonly DesiredTeam[],
  results: ReadonlyMap<string, TeamResult>,
) {
  const withLevels = new Map<string, TeamResult>()
  for (const team of teams) {
    const result = results.get(team.name)
    if (result)
      withLevels.set(team.name, {
        ...withLevel(accessState, team, result),
        ...noteInspection(accessState, team),
      })
  }
  return withLevels
}

/** Marks a result that lacks the findings of a preparation, because none has finished yet. */
const noteInspection = (
  { hasLevelRoles, report }: AccessState,
  { access }: PrivilegeSpec,
): Pick<UserResult, 'awaitsInspection'> =>
  access && hasLevelRoles && report === undefined ? { awaitsInspection: true } : {}

function findProblem(accessState: AccessState, entry: Entry): Problem | undefined {
  const problem =
    findDatabaseProblem(accessState) ?? (entry.access && findLevelProblem(accessState, entry.access))
  if (!problem) return awaitsRoleCheck(accessState, entry) ? preparing(accessState.desiredAccess) : undefined
  if (!keepsLevelForLogin(accessState, entry)) return problem
  const wait = `Until access: ${entry.access} is ready, the user keeps any privileges that it has.`
  return { state: problem.state, message: `${wait} ${problem.message}` }
}

/** Adds the problems and warnings of the database and of the access level. */
function withLevel<T extends UserResult | TeamResult>(
  accessState: AccessState,
  privileges: Entry,
  result: T,
): T {
  const problem = findProblem(accessState, privileges)
  if (problem) return withProblem(result, problem)

  const { access } = privileges
  if (!access) return result
  const username = 'username' in result ? result.username : undefined
  const warned = withWarnings(result, findLevelWarnings(accessState, access, username))
  const { missingRights = [], bypasses = [] } = reportOn(accessState, access)?.levels[access] ?? {}
  return {
    ...warned,
    ...(missingRights.length > 0 && { missingRights: missingRights.join(' ') }),
    ...(bypasses.length > 0 && { bypasses }),
  }
}

/** Gives an `Applied` result the problem's state and message. A result that already has a problem is unchanged. */
function withProblem<T extends UserResult | TeamResult>(result: T, { state, message }: Problem): T {
  if (result.state !== 'Applied') return result
  // The warnings would be about a database and privileges that do not exist yet.
  const { warnings: _warnings, ...others } = result
  return { ...others, state, message } as T
}

const withWarnings = <T extends UserResult | TeamResult>(result: T, warnings: readonly string[]): T =>
  warnings.length === 0 ? result : { ...result, warnings: [...(result.warnings ?? []), ...warnings] }
