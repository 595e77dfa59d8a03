/** Turns `access` into roles or privileges before a sweep, and adds what is known of the database to its results. */
import { ACCESS_LEVELS, type Access } from '../account-set.ts'
import { type Endpoint, isRevoked, type UserResult, type WantedUser } from '../database.ts'
import { type FoundAccess, isOwnDatabase, type Wish } from '../servers/access.ts'
import { Refusal } from '../servers/errors.ts'
import { findUsernameProblem } from '../servers/index.ts'
import type { SweepInput } from './context.ts'
import type { Report, Task } from './preparation.ts'
import { type Swept, sweepUsers } from './sweep.ts'

type Problem = NonNullable<Report['problem']>

/** What is known about the database when a sweep begins. */
interface Known {
  readonly wish: Wish
  /** Absent if the operator must not or cannot ask. `problem` then says why. */
  readonly found?: FoundAccess
  readonly report?: Report | undefined
  readonly problem?: Problem | undefined
}

export interface SweptWithAccess extends Swept {
  readonly task?: Task | undefined
}

/** Like `sweepUsers`, with the report of the last preparation. Without `access` and `createDatabase`, it sends nothing more. */
export async function sweepWithAccess(
  input: SweepInput,
  users: readonly WantedUser[],
  report: Report | undefined,
): Promise<SweptWithAccess> {
  const wish = wishOf(input, users)
  if (wish === undefined) return sweepUsers(input, users)

  const known = await ask(input, wish, report)
  const swept = await sweepUsers(
    input,
    users.map((user) => withRights(known, user)),
  )

  const latest = users.map((user, index) => {
    const { password, secretVersion } = swept.users[index] ?? user
    return { ...user, password, secretVersion }
  })
  const results = swept.results.map((result, index) => {
    const user = latest[index]
    return user && !user.isRemoved ? toResult(known, user, result) : result
  })
  const task = known.found && { server: input.primary, wish, found: known.found }
  return { ...swept, users: latest, results, task, lacksDatabase: findDatabaseProblem(known)?.message }
}

function wishOf({ endpoint, primary }: SweepInput, users: readonly WantedUser[]): Wish | undefined {
  const { engine, database = '', createDatabase = false } = endpoint
  const levels = ACCESS_LEVELS.filter((level) => users.some((user) => user.access === level))
  if (levels.length === 0 && !createDatabase) return undefined
  const roles = new Set(users.flatMap((user) => user.role ?? []))
  return {
    database: primary.lowersDatabaseNames ? database.toLowerCase() : database,
    createsDatabase: createDatabase,
    levels,
    roles: [...roles].filter((role) => findUsernameProblem(engine, role) === undefined),
  }
}

function findNameProblem({ database }: Endpoint): string | undefined {
  if (!database) return 'access and createDatabase need a database. Set server.database.'
  if (/\p{Cc}/u.test(database))
    return "The database's name contains a character that is not printable. Correct server.database."
  if (!isOwnDatabase(database)) return undefined
  return `access and createDatabase are not for ${JSON.stringify(database)}, which is one of the server's own databases. Set server.database to the application's.`
}

async function ask(
  { endpoint, primary }: SweepInput,
  wish: Wish,
  report: Report | undefined,
): Promise<Known> {
  const nameProblem = findNameProblem(endpoint)
  if (nameProblem !== undefined) return { wish, problem: { state: 'Failed', message: nameProblem } }
  try {
    return { wish, report, found: await primary.findAccess(wish) }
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
function withRights(known: Known, user: WantedUser): WantedUser {
  const { access, ...others } = user
  const level = access && known.found?.levels[access]
  if (!access || !level) return user
  // An account that moves to a level keeps working while that is prepared. But a preparation that fails must not let it
  // keep a higher level.
  const hasEnded = level.refusal !== undefined || reportOn(known, access) !== undefined
  if (!level.isReady && (access === 'owner' || !hasEnded)) return user
  const memberOf = [...(level.rights?.memberOf ?? []), ...(user.memberOf ?? [])]
  return { ...others, ...level.rights, memberOf }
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
  if (level.isReady) return undefined
  // The database has no role yet whose tables the level could get.
  const hasNothingToGet = level.rights !== undefined && report?.levels[access] !== undefined
  return hasNothingToGet ? undefined : (report?.problem ?? preparing(known.wish))
}

function findLevelWarnings(known: Known, access: Access): readonly string[] {
  const report = reportOn(known, access)
  return report?.problem ? [report.problem.message] : (report?.levels[access]?.warnings ?? [])
}

function toResult(known: Known, user: WantedUser, result: UserResult): UserResult {
  const { access } = user
  const problem = findDatabaseProblem(known) ?? (access && findLevelProblem(known, access))
  if (!problem) return withWarnings(result, access ? findLevelWarnings(known, access) : [])
  // A revoke is complete without any rights.
  if (isRevoked(user)) return withWarnings(result, problem.state === 'Failed' ? [problem.message] : [])
  if (result.state !== 'Applied') return result
  // The warnings would be about the database and the rights that are still to come.
  const { warnings: _warnings, ...others } = result
  return { ...others, state: problem.state, message: problem.message }
}

const withWarnings = (result: UserResult, warnings: readonly string[]): UserResult =>
  warnings.length === 0 ? result : { ...result, warnings: [...(result.warnings ?? []), ...warnings] }
