/** Finds the jobs that pg_cron or TimescaleDB runs as a user. They stop when that user can no longer log in. */
import type { Query } from '../../../controllers/databases/postgresql/client.ts'
import type { ConnectedServer } from '../connect.ts'
import type { Connection } from '../plan.ts'
import type { Difference } from '../server.ts'
import { distinct } from '../wording.ts'
import { asAdmin, listIfAdmitted } from './connection.ts'

/** The job schedulers, each with its table of jobs. `condition` is true for the jobs of the user $1. */
const SCHEDULERS = [
  { name: 'pg_cron', schema: 'cron', table: 'job', condition: 'username = $1 AND active' },
  {
    name: 'TimescaleDB',
    schema: 'timescaledb_information',
    table: 'jobs',
    condition: 'owner::text IN ($1, quote_ident($1)) AND scheduled',
  },
]

/**
 * Reads whether the user $1 may schedule jobs, and whether the admin user sees all of them. pg_cron shows an admin user
 * only its own jobs, unless it is a superuser.
 */
const ACCESS = `
  SELECT has_schema_privilege($1::name, n.oid, 'USAGE') AS "userMaySchedule",
    has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT') AND NOT row_security_active(c.oid) AS "adminSeesAll"
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE nspname = $2 AND relname = $3
    AND EXISTS (SELECT FROM pg_depend WHERE (classid, objid, deptype) = (c.tableoid, c.oid, 'e'))`

/**
 * Lists the databases that may have jobs of the user $2. pg_cron has one database for all jobs, and only some admin
 * users can read the setting that names it.
 */
const OTHER_DATABASES = `
  SELECT datname AS name FROM pg_database d
  WHERE datallowconn AND has_database_privilege(d.oid, 'CONNECT')
    AND (datname = ANY($1::text[]) OR datname = 'postgres'
      OR datname IN (SELECT setting FROM pg_settings WHERE name = 'cron.database_name')
      OR d.oid IN (SELECT dbid FROM pg_shdepend WHERE refobjid = (SELECT oid FROM pg_roles WHERE rolname = $2::name)))`

export async function findJobs(
  connected: ConnectedServer,
  username: string,
  connections: readonly Connection[],
): Promise<readonly Difference[]> {
  const databases = connections.map(({ database }) => database)
  const rows = await asAdmin(connected, undefined, (query) =>
    query<{ name: string }>(OTHER_DATABASES, [databases, username]),
  )
  const texts: string[] = []
  for (const { name } of rows)
    texts.push(...(await listIfAdmitted(connected, name, (query) => describeJobs(query, username))))
  return distinct(texts).map((text) => ({ topic: 'jobs', text }))
}

async function describeJobs(query: Query, username: string): Promise<readonly string[]> {
  const texts: string[] = []
  for (const { name, schema, table, condition } of SCHEDULERS) {
    const [access] = await query<{ userMaySchedule: boolean; adminSeesAll: boolean }>(ACCESS, [
      username,
      schema,
      table,
    ])
    if (access?.adminSeesAll) {
      const jobs = await query(`SELECT FROM ${schema}.${table} WHERE ${condition} LIMIT 1`, [username])
      if (jobs.length > 0) texts.push(`${username} has ${name} jobs, which stop when it is locked`)
    } else if (access?.userMaySchedule)
      texts.push(
        `${username} may have ${name} jobs that the admin user cannot see, and that stop when it is locked`,
      )
  }
  return texts
}
