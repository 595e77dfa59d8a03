/** Turns `access` into roles or privileges before a sweep, and adds what is known of the database to its results. */
import { ACCESS_LEVELS, type Access, type Rights } from '../account-set.ts'
import {
  type Endpoint,
  indexByUser,
  isRevoked,
  type TeamResult,
  type UserResult,
  type WantedTeam,
  type WantedUser,
} from '../database.ts'
import { type FoundAccess, isOwnDatabase, type Wish } from '../servers/access.ts'
import { Refusal } from '../servers/errors.ts'
import { findUsernameProblem } from '../servers/index.ts'
import { listDatabases, type SweepInput } from './context.ts'
import type { Report, Task } from './preparation.ts'
import { type Swept, sweepUsers, type Wanted } from './sweep.ts'

type Problem = NonNullable<Report['problem']>

/** What is known about the database when a sweep begins. */
interface Known {
  readonly wish: Wish
  /** Absent if the operator must not or cannot ask. `problem` then says why. */
  readonly found?: FoundAccess
  readonly hasLevelRoles?: boolean
  readonly report?: Report | undefined
  readonly problem?: Problem | undefined
}

export interface SweptWithAccess extends Swept {
  readonly task?: Task | undefined
}

/** Like `sweepUsers`, with the report of the last preparation. Without `access` and `createDatabase`, it sends nothing more. */
export async function sweepWithAccess(
  input: SweepInput,
  wanted: Wanted,
  report: Report | undefined,
): Promise<SweptWithAccess> {
  const wish = wishOf(input, wanted)
  if (wish === undefined) return sweepUsers(input, wanted)

  const known = await ask(input, wish, report)
  const swept = await sweepUsers(input, {
    users: wanted.users.map((user) => withRights(known, user)),
    teams: wanted.teams.map((team) => withRights(known, team)),
  })

  const users = withLatestPasswords(wanted.users, swept)
  const findUser = indexByUser(users)
  return {
    ...swept,
    users,
    results: swept.results.map((result) => toUserResult(known, findUser(result), result)),
    teams: swept.teams && toTeamResults(known, wanted.teams, swept.teams),
    task: known.found && { server: input.primary, wish, found: known.found },
    lacksDatabase: findDatabaseProblem(known)?.message,
  }
}

/** The users keep their `access`, because its rights may be different in the next sweep. */
function withLatestPasswords(users: readonly WantedUser[], swept: Swept): readonly WantedUser[] {
  const findLatest = indexByUser(swept.users)
  return users.map((user) => {
    const { password, secretVersion } = findLatest(user) ?? user
    return { ...user, password, secretVersion }
  })
}

function wishOf(input: SweepInput, { users, teams }: Wanted): Wish | undefined {
  const { engine, owners = [], createDatabase = false } = input.endpoint
  // People have their team's rights. The wish must not change with whose turn it is.
  const rights: readonly Rights[] = [...users.filter(({ identity }) => !identity), ...teams]
  const levels = ACCESS_LEVELS.filter((level) => rights.some(({ access }) => access === level))
  if (levels.length === 0 && !createDatabase) return undefined
  const roles = new Set(rights.flatMap(({ role }) => role ?? []))
  const memberOf = (level: Access) => {
    const ofLevel = rights.filter(({ access }) => access === level).flatMap((entry) => entry.memberOf ?? [])
    return [...new Set(ofLevel)].filter((role) => role.isWellFormed() && !/\p{Cc}/u.test(role))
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
  }
}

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

async function ask(
  { endpoint, primary }: SweepInput,
  wish: Wish,
  report: Report | undefined,
): Promise<Known> {
  const nameProblem = findNameProblem(endpoint)
  if (nameProblem !== undefined) return { wish, problem: { state: 'Failed', message: nameProblem } }
  try {
    return { wish, report, hasLevelRoles: primary.hasLevelRoles, found: await primary.findAccess(wish) }
  } catch (error) {
    // The revokes must go on.
    if (error instanceof Refusal) return { wish, problem: error }
    throw error
  }
}

/** The last report, unless its preparation did not know of this level. */
const reportOn = ({ report }: Known, level: Access): Report | undefined =>
  report?.wish.levels.includes(level) ? report : undefined

/** A user that still has `access` afterwards keeps the rights that it has: see `plan`. */
function withRights<T extends Rights>(known: Known, user: T): T | Omit<T, 'access'> {
  const { access, ...others } = user
  const level = access && known.found?.levels[access]
  if (!access || !level) return user
  // An account that moves to a level keeps working while that is prepared. But a preparation that fails must not let it
  // keep a higher level.
  const hasEnded = level.refusal !== undefined || reportOn(known, access) !== undefined
  if (!level.isReady && (access === 'owner' || !hasEnded)) return user
  if (awaitsRoleCheck(known, user)) return user
  const memberOf = [...(level.rights?.memberOf ?? []), ...(user.memberOf ?? [])]
  const withheldRoles = findWithheldRoles(known, user)
  return { ...others, ...level.rights, memberOf, ...(withheldRoles.length > 0 && { withheldRoles }) }
}

/** The roles in `memberOf` that are safe for `write` only if a look into the database says so. */
function rolesToCheck({ wish, hasLevelRoles }: Known, { access, memberOf = [] }: Rights): readonly string[] {
  if (access !== 'write' || !hasLevelRoles) return []
  return memberOf.filter((role) => wish.memberOf.write.includes(role))
}

function awaitsRoleCheck(known: Known, rights: Rights): boolean {
  const checked = known.report?.wish.memberOf.write ?? []
  return rolesToCheck(known, rights).some((role) => !checked.includes(role))
}

/** If the look has failed, one of `server.owners` may be an admin, and none of the roles is known to be safe. */
function findWithheldRoles(known: Known, rights: Rights): readonly string[] {
  const { levels, problem } = known.report ?? {}
  const isUnknown = problem !== undefined && known.wish.owners.length > 0
  return rolesToCheck(known, rights).filter(
    (role) => isUnknown || levels?.write?.withheldRoles?.includes(role),
  )
}

const preparing = ({ database }: Wish): Problem => ({
  state: 'Pending',
  message: `The operator is preparing the database ${JSON.stringify(database)}.`,
})

/** Why the database that the operator should create is not there yet. */
function findDatabaseProblem({ wish, found, report, problem }: Known): Problem | undefined {
  if (!wish.createsDatabase || found?.hasSeenDatabase) return undefined
  return problem ?? report?.problem ?? preparing(wish)
}

function findLevelProblem(known: Known, access: Access): Problem | undefined {
  const level = known.found?.levels[access]
  if (level === undefined) return known.problem
  const report = reportOn(known, access)
  const failure = level.refusal ?? report?.levels[access]?.failure
  if (failure !== undefined) return { state: 'Failed', message: failure }
  if (level.isReady) return hasGrownSince(known.report, known.wish) ? preparing(known.wish) : undefined
  // The database has no role yet whose tables the level could get.
  const hasNothingToGet = level.rights !== undefined && report?.levels[access] !== undefined
  return hasNothingToGet ? undefined : (report?.problem ?? preparing(known.wish))
}

/** The AccountSet has got an owner or a database that the last preparation did not know. */
function hasGrownSince(report: Report | undefined, { owners, additionalDatabases }: Wish): boolean {
  if (report === undefined) return false
  const hasNewOwner = owners.some((role) => !report.wish.owners.includes(role))
  return hasNewOwner || additionalDatabases.some((name) => !report.wish.additionalDatabases.includes(name))
}

function findLevelWarnings(known: Known, access: Access, username = ''): readonly string[] {
  const report = reportOn(known, access)
  if (report?.problem) return [report.problem.message]
  const { warnings = [], warningsOfUsers } = report?.levels[access] ?? {}
  const ofUser = warningsOfUsers?.get(username)
  return ofUser === undefined ? warnings : [...warnings, ofUser]
}

function toUserResult(known: Known, user: WantedUser | undefined, result: UserResult): UserResult {
  if (user === undefined || user.isRemoved) return result
  const problem = findProblem(known, user)
  // A revoke is complete without any rights.
  if (problem && isRevoked(user))
    return withWarnings(result, problem.state === 'Failed' ? [problem.message] : [])
  return withLevel(known, user, result)
}

function toTeamResults(known: Known, teams: readonly WantedTeam[], results: ReadonlyMap<string, TeamResult>) {
  const withLevels = new Map<string, TeamResult>()
  for (const team of teams) {
    const result = results.get(team.name)
    if (result) withLevels.set(team.name, withLevel(known, team, result))
  }
  return withLevels
}

function findProblem(known: Known, rights: Rights): Problem | undefined {
  const problem = findDatabaseProblem(known) ?? (rights.access && findLevelProblem(known, rights.access))
  return problem ?? (awaitsRoleCheck(known, rights) ? preparing(known.wish) : undefined)
}

/** Adds what is known of the database and of the level. */
function withLevel<T extends UserResult | TeamResult>(known: Known, rights: Rights, result: T): T {
  const problem = findProblem(known, rights)
  const username = 'username' in result ? result.username : undefined
  if (!problem) {
    const { access } = rights
    if (!access) return result
    const missingRights = reportOn(known, access)?.levels[access]?.missingRights?.join(' ')
    const warned = withWarnings(result, findLevelWarnings(known, access, username))
    return missingRights ? { ...warned, missingRights } : warned
  }
  if (result.state !== 'Applied') return result
  // The warnings would be about the database and the rights that are still to come.
  const { warnings: _warnings, ...others } = result
  return { ...others, state: problem.state, message: problem.message } as T
}

const withWarnings = <T extends UserResult | TeamResult>(result: T, warnings: readonly string[]): T =>
  warnings.length === 0 ? result : { ...result, warnings: [...(result.warnings ?? []), ...warnings] }
