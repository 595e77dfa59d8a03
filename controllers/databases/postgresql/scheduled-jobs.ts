/**
 * Finds the active jobs that the admin user can see: those of pg_cron, and those of TimescaleDB in the application's
 * databases. Both start a job by logging in as the role that has scheduled it.
 */
import type { Connection } from '../connection.ts'
import { Outage, Rejection } from '../errors.ts'
import { currentPeriod, RECHECK_MS, type Scans } from '../scans.ts'
import type { ScheduledJobs } from '../survey.ts'
import type { InDatabase, Query } from './client.ts'

interface Scheduler {
  readonly name: string
  readonly extension: string
  readonly schema: string
  readonly relation: string
  /** Selects the `role` and the `id` of each active job. */
  readonly jobs: string
}

const SCHEDULERS = {
  // Row-level security hides the jobs of other roles, unless the admin user is a superuser or has its own policy.
  cron: {
    name: 'pg_cron',
    extension: 'pg_cron',
    schema: 'cron',
    relation: 'job',
    jobs: 'SELECT username AS role, jobid AS id FROM cron.job WHERE active',
  },
  // `owner` is a name in older versions, and a regrole, which prints with quotes, in newer ones.
  timescale: {
    name: 'TimescaleDB',
    extension: 'timescaledb',
    schema: 'timescaledb_information',
    relation: 'jobs',
    jobs: `SELECT rolname AS role, job_id AS id FROM timescaledb_information.jobs
      JOIN pg_roles ON owner::text IN (rolname, quote_ident(rolname)) WHERE scheduled`,
  },
} as const satisfies Record<string, Scheduler>

/**
 * A query for the databases to search, of which there are none unless the server has loaded a scheduler. pg_cron keeps
 * all jobs in one database. The query finds it through the launcher process, because the admin user may be unable to read
 * the setting that names it.
 */
const PLACES = `
  SELECT scheduler, datname AS database FROM pg_database d JOIN (
    SELECT 'cron' AS scheduler, datname FROM pg_stat_activity WHERE backend_type = 'pg_cron launcher'
    UNION SELECT 'timescale', unnest($1::text[])::name
      WHERE current_setting('timescaledb.max_background_workers', true) IS NOT NULL) loaded USING (datname)
  WHERE datallowconn AND has_database_privilege(d.oid, 'CONNECT') ORDER BY 1, 2`

interface Place {
  readonly scheduler: keyof typeof SCHEDULERS
  readonly database: string
}

/**
 * Finds the scheduler's relation, if the admin user may read it. Reading a look-alike would run its owner's code as the
 * admin user. Membership in an extension proves nothing, because a database's owner can install a trusted extension and
 * add a view to it. The relation and its schema must therefore belong to a superuser.
 */
const GENUINE_RELATION = `
  SELECT c.oid AS id FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    JOIN pg_depend ON (classid, objid, deptype) = (c.tableoid, c.oid, 'e') JOIN pg_extension e ON e.oid = refobjid
  WHERE extname = $1 AND nspname = $2 AND relname = $3
    AND relowner IN (SELECT oid FROM pg_roles WHERE rolsuper) AND nspowner IN (SELECT oid FROM pg_roles WHERE rolsuper)
    AND has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT')`

type Row = Pick<ScheduledJobs, 'role' | 'count' | 'firstId'>

/**
 * Counts the scheduler's active jobs for each role. It leaves a transaction open, so the caller must close the
 * connection.
 */
async function readJobs(
  query: Query,
  { extension, schema, relation, jobs }: Scheduler,
): Promise<readonly Row[]> {
  const findRelation = async () =>
    (await query<{ id: number }>(GENUINE_RELATION, [extension, schema, relation]))[0]?.id
  const id = await findRelation()
  if (id === undefined) return []
  // The owner of a trusted extension can drop it, and create a look-alike, at any time before the lock is held.
  await query(`BEGIN READ ONLY; LOCK TABLE ${schema}.${relation} IN ACCESS SHARE MODE`)
  if ((await findRelation()) !== id) return []
  return query<Row>(
    `SELECT role::text, count(*)::int, min(id)::text AS "firstId" FROM (${jobs}) jobs GROUP BY 1 ORDER BY 1`,
  )
}

interface Search {
  readonly jobs: readonly ScheduledJobs[]
  readonly period: number
}

/**
 * Implements `findJobs`, which searches once per ten-minute period. While there is a warning, it searches every minute, so
 * that the warning disappears soon after its cause. A failed search keeps the last result, because a warning must not
 * prevent a revocation from being reported.
 */
export function createJobFinder(
  query: Query,
  inDatabase: InDatabase,
  scans: Scans,
  databases: readonly string[],
): NonNullable<Connection['findJobs']> {
  async function visit({ scheduler: key, database }: Place, last: Search['jobs']): Promise<Search['jobs']> {
    const scheduler = SCHEDULERS[key].name
    try {
      const rows = await inDatabase(database, (inside) => readJobs(inside, SCHEDULERS[key]))
      return rows.map((row) => ({ ...row, scheduler, database }))
    } catch (error) {
      // The database's owner can shut the operator out, which must not look like an outage of the server.
      if (!(error instanceof Outage || error instanceof Rejection)) throw error
      return last.filter((jobs) => jobs.scheduler === scheduler && jobs.database === database)
    }
  }

  async function search(last: Search['jobs']): Promise<Search['jobs']> {
    try {
      const found: ScheduledJobs[] = []
      for (const place of await query<Place>(PLACES, [databases])) found.push(...(await visit(place, last)))
      return found
    } catch (error) {
      if (error instanceof Rejection) return last
      throw error
    }
  }

  return async (causesWarning) => {
    const period = currentPeriod(databases[0] ?? '')
    const { jobs } = await scans.own<Search>(
      'scheduled jobs',
      async (last) => ({ jobs: await search(last?.jobs ?? []), period }),
      (last, ageMs) => last.period === period && (ageMs < RECHECK_MS || !causesWarning(last.jobs)),
    )
    return jobs
  }
}
