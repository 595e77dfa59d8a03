/** Finds the places where the server itself keeps a password, in order to connect back to one of its own databases. */
import type { Query } from '../../../controllers/databases/postgresql/client.ts'
import type { ConnectedServer } from '../connect.ts'
import type { StoredConnection } from '../server.ts'
import { asAdmin, listIfAdmitted } from './connection.ts'

const DATABASES = `
  SELECT datname AS name FROM pg_database
  WHERE datallowconn AND NOT datistemplate AND has_database_privilege(oid, 'CONNECT') ORDER BY 1`

/**
 * Lists the user mappings of a database, and the functions that may have a connection string for dblink. The options of
 * a user mapping are null unless the admin user may see them.
 */
const IN_DATABASE = `
  SELECT format('the user mapping of %I for the foreign server %I', usename, srvname) AS place,
    array_to_string(umoptions, E'\\n') || CASE WHEN array_to_string(umoptions, ',') !~ '(^|,)user=' THEN E'\\nuser=' || usename ELSE '' END AS text
  FROM pg_user_mappings WHERE umoptions IS NOT NULL
  UNION ALL
  SELECT format('the function %s', oid::regprocedure), prosrc
  FROM pg_proc WHERE oid >= 16384 AND prosrc ~* 'dblink' AND prosrc ~* 'password|://'`

const MAY_READ_SUBSCRIPTIONS = "SELECT WHERE has_column_privilege('pg_subscription', 'subconninfo', 'SELECT')"
const SUBSCRIPTIONS =
  "SELECT format('the subscription %I', subname) AS place, subconninfo AS text FROM pg_subscription"

async function readSubscriptions(query: Query): Promise<readonly StoredConnection[]> {
  return (await query(MAY_READ_SUBSCRIPTIONS)).length > 0 ? query<StoredConnection>(SUBSCRIPTIONS) : []
}

export async function readStoredConnections(
  connected: ConnectedServer,
): Promise<readonly StoredConnection[]> {
  const { databases, subscriptions } = await asAdmin(connected, undefined, async (query) => ({
    databases: await query<{ name: string }>(DATABASES),
    subscriptions: await readSubscriptions(query),
  }))
  const all = [...subscriptions]
  for (const { name } of databases) {
    const rows = await listIfAdmitted(connected, name, (query) => query<StoredConnection>(IN_DATABASE))
    all.push(...rows.map(({ place, text }) => ({ place: `${place} in the database ${name}`, text })))
  }
  return all
}
