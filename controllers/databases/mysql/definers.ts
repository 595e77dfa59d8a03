/**
 * Finds the definers of the stored code in the application's databases and, on MariaDB, of code in any database that could
 * set a password. The code keeps its definer when the operator locks that user.
 */
import { listDatabasesOf } from '../access.ts'
import { Rejection } from '../errors.ts'
import { currentPeriod, RECHECK_MS } from '../scans.ts'
import type { Definer, DefinerRequest } from '../survey.ts'
import { identifier } from './client.ts'
import { bytes } from './names.ts'
import type { Server } from './server.ts'

interface DefinerRow {
  /** NAME@HOST */
  readonly definer: string | null
  readonly canSetPassword: number
  /** The kind of code, a colon, and its name. */
  readonly example: string
  /** The code's database. Empty for code that could set a password, which the query finds in any database. */
  readonly place: string
}

const select = (kind: string, name: string, canSetPassword: 0 | 1, database = "''") => `
  SELECT ${bytes('definer')} AS definer, ${canSetPassword} AS canSetPassword,
    ${bytes(`CONCAT(${kind}, ':', ${name})`)} AS example, ${bytes(database)} AS place`

/**
 * The queries for the stored code in one database. The admin user sees only the code on which it has a privilege. Each
 * database is queried separately, because the server opens fewer tables for = than for IN.
 */
const IN_DATABASE = [
  `${select("'VIEW'", 'TABLE_NAME', 0, 'TABLE_SCHEMA')} FROM information_schema.VIEWS WHERE TABLE_SCHEMA = ?`,
  `${select("'TRIGGER'", 'TRIGGER_NAME', 0, 'EVENT_OBJECT_SCHEMA')} FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA = ?`,
  `${select('ROUTINE_TYPE', 'ROUTINE_NAME', 0, 'ROUTINE_SCHEMA')} FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = ?`,
  `${select("'EVENT'", 'EVENT_NAME', 0, 'EVENT_SCHEMA')} FROM information_schema.EVENTS WHERE EVENT_SCHEMA = ?`,
]

/**
 * Builds a query for `DefinerRow`s, with one example for each definer, database and value of `canSetPassword`. MIN
 * prefers an event as the example, because EVENT is the first kind in alphabetical order.
 */
function queryDefiners({ dialect }: Server, databases: readonly string[]) {
  const risky = dialect.storedCode ? [`${select('kind', 'name', 1)} FROM (${dialect.storedCode}) risky`] : []
  const sql = `
    SELECT CONVERT(definer USING utf8mb4) AS definer, canSetPassword, CONVERT(MIN(example) USING utf8mb4) AS example,
      CONVERT(place USING utf8mb4) AS place
    FROM (${[...databases.flatMap(() => IN_DATABASE), ...risky].join(' UNION ALL ')}) code
    GROUP BY code.definer, canSetPassword, code.place`
  return { sql, values: databases.flatMap((database) => IN_DATABASE.map(() => database)) }
}

/** Converts rows to definers. The name of code outside the database `main` is qualified with its database. */
function readDefiners(rows: readonly DefinerRow[], main: string): readonly Definer[] {
  return rows.flatMap(({ definer, canSetPassword, example, place }) => {
    if (definer === null) return []
    const [kind = '', ...name] = example.split(':')
    const qualifier = place === '' || place === main ? '' : `${identifier(place)}.`
    const code = `the ${kind.toLowerCase()} ${qualifier}${identifier(name.join(':'))}`
    return [
      { username: definer.slice(0, definer.lastIndexOf('@')), code, canSetPassword: Boolean(canSetPassword) },
    ]
  })
}

/** Limits the search, which opens each table of the database and must not delay the status of a revocation for long. */
const TIME_LIMIT_SECONDS = 2

/**
 * Queries the server for definers. Undefined if the server rejects the query or stops it at the time limit, because a
 * warning must not prevent a revocation from being reported.
 */
async function search(
  server: Server,
  main: string,
  { causesWarning }: DefinerRequest,
): Promise<readonly Definer[] | undefined> {
  const { query, dialect, endpoint, lowersDatabaseNames } = server
  const { sql, values } = queryDefiners(server, listDatabasesOf(endpoint, lowersDatabaseNames))
  try {
    const definers: Definer[] = []
    for (const definer of readDefiners(
      await query<DefinerRow>(dialect.limitTime(sql, TIME_LIMIT_SECONDS), values),
      main,
    ))
      definers.push(
        definer.canSetPassword && causesWarning(definer) ? await withRemedy(server, definer) : definer,
      )
    return definers
  } catch (error) {
    if (error instanceof Rejection) return undefined
    throw error
  }
}

/**
 * Adds the name and the remedy of the user's stored code, so that the warning matches the message of a failed revocation.
 */
async function withRemedy({ query, dialect }: Server, definer: Definer): Promise<Definer> {
  const [code] = (await dialect.findStoredCode?.(query, definer.username)) ?? []
  return code ? { ...definer, code: code.name, remedy: code.remedy } : definer
}

interface Search {
  /** Undefined if the search has failed. */
  readonly definers: readonly Definer[] | undefined
  readonly serverId: string
  readonly period: number
  /** The revocations that preceded the search. */
  readonly revocations: ReadonlySet<string>
}

const SCAN = 'definers'

/**
 * Returns the definers, from the cache if possible, or none if the search has failed. `main` is `server.database`. Searches
 * once in each ten-minute period, and after a new revocation, a lock or a change of server. It searches every minute after
 * a failure, and also while there is a warning, so that the warning disappears soon after its cause.
 */
export async function findDefiners(
  server: Server,
  main: string,
  request: DefinerRequest,
): Promise<readonly Definer[]> {
  const { revocations, causesWarning } = request
  const { scans, serverId } = server
  const period = currentPeriod(main)
  const { definers = [] } = await scans.own<Search>(
    SCAN,
    async (last) => {
      // Keep this period's earlier revocations, so that they do not cause another search. One sweep covers only some of a
      // team's members, and a revocation may stay unapplied for a long time.
      const earlier = last?.period === period ? last.revocations : []
      return {
        definers: await search(server, main, request),
        serverId,
        period,
        revocations: new Set([...earlier, ...revocations]),
      }
    },
    (last, ageMs) => {
      if (last.serverId !== serverId || last.period !== period) return false
      if (revocations.some((id) => !last.revocations.has(id))) return false
      const needsRecheck = last.definers === undefined || last.definers.some(causesWarning)
      return !needsRecheck || ageMs < RECHECK_MS
    },
  )
  return definers
}

export const forgetDefiners = ({ scans }: Server): void => scans.forget(SCAN)
