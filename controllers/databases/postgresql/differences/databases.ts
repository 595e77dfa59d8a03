/**
 * Compares two users inside the databases. The survey reads only pg_shdepend, the server-wide list of what each role owns
 * or was granted, which shows where to look. Users that only the operator has set up have no rows there, and cause no
 * further query.
 */
import { countOf } from '../../../../src/core/text.ts'
import type { Comparison, Difference } from '../../comparison.ts'
import { Outage, Rejection } from '../../errors.ts'
import type { AdminUser } from '../admin-user.ts'
import { identifier, type Query, type QueryIn } from '../client.ts'
import {
  comparisonsIn,
  HERE,
  HERE_AND_SHARED,
  IS_STRANDED_LARGE_OBJECT,
  type ObjectRow,
  toParameter,
} from './objects.ts'
import { toCopyScript, toObjectDifferences } from './statements.ts'

/** What pg_shdepend shows of one user in one database. */
export interface DatabaseRow {
  readonly database: string
  /** Whether the operator is connected to this database. Objects that belong to the whole server count as part of it. */
  readonly isCurrent: boolean
  /** The user that has the objects. */
  readonly holder: string
  /** Changes when the user gains or loses an object. */
  readonly fingerprint: string
  /** How many grants and policies name the user, on objects that the other user has nothing to do with. */
  readonly unshared: number
  readonly adminMayConnect: boolean
}

/** A condition on a row of `held`: it is a grant or a policy, on an object that the other user has nothing to do with. */
const IS_UNSHARED = `deptype <> 'o' AND (dbid, classid, objid, objsubid, other_id) NOT IN (
  SELECT dbid, classid, objid, objsubid, refobjid FROM held)`

/** A query for `DatabaseRow`s. It requires the WITH clause of `comparisonsIn`. */
export const DATABASES = `
  SELECT datname AS database, datname = current_database() AS "isCurrent", holder,
    count(*) || '/' || sum(objid::bigint + objsubid + ascii(deptype::text)) AS fingerprint,
    count(*) FILTER (WHERE ${IS_UNSHARED}) AS unshared,
    bool_and(datallowconn AND has_database_privilege(d.oid, 'CONNECT')) AS "adminMayConnect"
  FROM compared JOIN held ON refobjid = holder_id JOIN pg_database d ON d.oid = dbid OR (dbid = 0 AND datname = current_database())
  WHERE dbid = 0 OR NOT acts_as_role OR ${IS_STRANDED_LARGE_OBJECT} GROUP BY datname, holder ORDER BY datname, holder`

const IN_CURRENT_DATABASE = `WITH ${comparisonsIn('$1')} ${HERE_AND_SHARED}`
const IN_OTHER_DATABASE = `WITH ${comparisonsIn('$1')} ${HERE}`

const ownedByUsers = (condition: string): string => `EXISTS (
  SELECT FROM pg_shdepend o WHERE o.dbid = held.dbid AND o.deptype = 'o' AND ${condition}
    AND o.refclassid = 'pg_authid'::regclass AND o.refobjid = ANY(role_ids || holder_id || other_id))`

/**
 * Finds the users that have access (`isAccess`) in the database $2, from the outside. pg_shdepend does not lead from a policy
 * to its table, so a policy counts only if the users and their roles own no table there.
 */
const WITH_ACCESS = `
  WITH ${comparisonsIn('$1')} SELECT DISTINCT holder FROM compared JOIN held ON refobjid = holder_id
  WHERE dbid = (SELECT oid FROM pg_database WHERE datname = $2) AND NOT acts_as_role AND ${IS_UNSHARED}
    AND NOT CASE deptype WHEN 'r' THEN ${ownedByUsers("o.classid = 'pg_class'::regclass")}
      ELSE ${ownedByUsers('o.classid = held.classid AND o.objid = held.objid')} END`

/** The maximum number of other databases to visit. Each needs its own connection, which delays the status. */
const MAX_CONNECTIONS = 5

/** Undefined if the operator could not look into the database. */
type Objects = readonly ObjectRow[] | undefined

/**
 * Creates the function that finds the differences inside the databases, with a cache for one connection. A database is
 * visited again only after its rows or the comparisons, which include `passwordId`, have changed. A further privilege on
 * the same object changes neither, and is found by the next connection.
 */
export function createDatabaseComparer(query: Query, adminUser: AdminUser, queryIn: QueryIn) {
  const known = new Map<string, { readonly key: string; readonly differences: readonly Difference[] }>()

  /** A rejection yields no rows, because a warning must not keep a revocation from being reported. */
  const tryQuery = <Row>(sql: string, values: readonly unknown[]): Promise<readonly Row[]> =>
    query<Row>(sql, values).catch((error: unknown) => {
      if (error instanceof Rejection) return []
      throw error
    })

  /**
   * Reads another database. A failure yields undefined, because the database's owner can shut the operator out, which
   * must not look like an outage of the server.
   */
  async function visitOther(database: string, parameter: string): Promise<Objects> {
    try {
      return await queryIn<ObjectRow>(database, IN_OTHER_DATABASE, [parameter])
    } catch (error) {
      if (error instanceof Outage || error instanceof Rejection) return undefined
      throw error
    }
  }

  async function compareIn(
    database: string,
    rows: readonly DatabaseRow[],
    comparisons: readonly Comparison[],
    mayConnect: boolean,
  ): Promise<readonly Difference[]> {
    const parameter = toParameter(comparisons)
    const objects = rows.some((row) => row.isCurrent)
      ? await tryQuery<ObjectRow>(IN_CURRENT_DATABASE, [parameter])
      : mayConnect && (await visitOther(database, parameter))
    if (objects) return toObjectDifferences(adminUser, objects, comparisons, database)

    const unequal = rows.filter(({ unshared }) => unshared > 0)
    if (unequal.length === 0) return []
    const withAccess = await tryQuery<Pick<DatabaseRow, 'holder'>>(WITH_ACCESS, [parameter, database])
    return unequal.map((row) => ({
      ...describeUnvisited(row, comparisons),
      isAccess: withAccess.some(({ holder }) => holder === row.holder),
    }))
  }

  return async (all: readonly DatabaseRow[], comparisons: readonly Comparison[]) => {
    const byDatabase = Map.groupBy(all, (row) => row.database)
    const open = new Set(
      all.filter((row) => !row.isCurrent && row.adminMayConnect).map((row) => row.database),
    )
    const toConnect = [...open].slice(0, MAX_CONNECTIONS)
    const differences: Difference[] = []
    for (const [database, rows] of byDatabase) {
      const concerned = comparisons.filter(({ holder, other }) =>
        rows.some((row) => [holder, other].includes(row.holder)),
      )
      const mayConnect = toConnect.includes(database)
      const key = JSON.stringify([rows, concerned, mayConnect])
      if (known.get(database)?.key !== key)
        known.set(database, { key, differences: await compareIn(database, rows, concerned, mayConnect) })
      differences.push(...(known.get(database)?.differences ?? []))
    }
    return differences
  }
}

/**
 * Describes a user's differences in a database that the operator did not visit, from pg_shdepend alone. It omits
 * ownership, because the object may be a temporary table.
 */
function describeUnvisited(
  { database, holder, unshared }: DatabaseRow,
  comparisons: readonly Comparison[],
): Omit<Difference, 'isAccess'> {
  const what = `a grant or a policy on ${countOf(unshared, 'object')} in the database ${identifier(database)}`
  return { holder, what, database, statements: [toCopyScript(holder, comparisons)] }
}
