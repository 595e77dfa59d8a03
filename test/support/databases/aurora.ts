/**
 * Imitations of Amazon Aurora. Its readers share the writer's storage, which no other server can. Ordinary replicas stand in
 * for them, and the writer does not see them as such. Nothing here has run on Aurora.
 */
import type * as mysqlClient from '../../../controllers/databases/mysql/client.ts'
import { imitateRdsForMysql, imitateRdsForPostgresql } from './rds.ts'
import type { AsSuperuser, Client, Login } from './server.ts'

/**
 * The columns that AWS's JDBC wrapper reads (`AuroraPgDialect.java` in aws/aws-advanced-jdbc-wrapper). By "aurora_replica_status"
 * in the Aurora User Guide, the writer has that session id, and the instance that answers has no timestamp.
 */
const REPLICA_STATUS = `
  CREATE OR REPLACE FUNCTION pg_catalog.aurora_replica_status(
    OUT server_id text, OUT session_id text, OUT last_update_timestamp timestamptz) RETURNS SETOF record
  LANGUAGE sql AS $$
    SELECT 'writer', 'MASTER_SESSION_ID', NULL UNION ALL SELECT name, md5(name), now() - age FROM aurora.readers $$`

/** Returns the master user. Insert a row into `aurora.readers` for each reader. */
export async function imitateAuroraPostgresql(asSuperuser: AsSuperuser): Promise<Login> {
  await asSuperuser(`CREATE SCHEMA aurora; CREATE TABLE aurora.readers (name text, age interval DEFAULT '0');
    GRANT USAGE ON SCHEMA aurora TO PUBLIC; GRANT SELECT ON aurora.readers TO PUBLIC; ${REPLICA_STATUS}`)
  return imitateRdsForPostgresql(asSuperuser)
}

/**
 * Returns the master user, which has RDS's privileges and CONNECTION_ADMIN ("Master user account privileges" in the Aurora User
 * Guide). The table has the columns from that guide's "Aurora MySQL–specific information_schema tables".
 */
export async function imitateAuroraMysql(asRoot: Client['query']): Promise<Login> {
  const master = await imitateRdsForMysql(asRoot)
  await asRoot(`GRANT CONNECTION_ADMIN ON *.* TO rds_superuser_role WITH GRANT OPTION;
    CREATE TABLE mysql.replica_host_status (SERVER_ID varchar(100), SESSION_ID varchar(100) DEFAULT (UUID()),
      LAST_UPDATE_TIMESTAMP datetime(6) DEFAULT (NOW() + INTERVAL 1 HOUR), REPLICA_LAG_IN_MILLISECONDS double DEFAULT 20);
    INSERT INTO mysql.replica_host_status (SERVER_ID, SESSION_ID) VALUES ('writer', 'MASTER_SESSION_ID')`)
  return master
}

/** The role of each server that imitates an instance of Aurora MySQL, by its port. */
export const auroraInstances = new Map<number, 'writer' | 'reader'>()

/**
 * Adds what no MySQL server can be configured to have: the variable `aurora_version` (`AuroraMysqlDialect.java` in the wrapper),
 * a table in information_schema, and readers that follow the writer with `read_only = 0` and `innodb_read_only = 1`
 * (sysown/proxysql 1195), without replication threads or a stream of the binary log.
 */
function asAuroraInstance(port: number, query: mysqlClient.Query): mysqlClient.Query {
  return async <Row>(sql: string, ...more: [values?: readonly unknown[], verifiers?: readonly string[]]) => {
    const role = auroraInstances.get(port)
    if (role === undefined) return query<Row>(sql, ...more)
    const edited = sql
      .replace('information_schema.replica_host_status', 'mysql.replica_host_status')
      .replace('@@global.read_only', '0')
      .replace('@@global.innodb_read_only', role === 'reader' ? '1' : '0')
      .replace(/COMMAND LIKE 'Binlog Dump%'\)|USER = 'system user'$/, (found) => `FALSE AND ${found}`)
      .replace('mysql.slave_relay_log_info', '$& WHERE FALSE')
    const rows = await query<Row>(edited, ...more)
    const asksForVersion = sql.startsWith('SHOW') && more.flat(2).includes('aurora_version')
    return asksForVersion ? [...rows, { Variable_name: 'aurora_version', Value: '3.10.0' } as Row] : rows
  }
}

/** Returns the replacement of the operator's MySQL client module, for `vi.mock`. */
export const withAuroraInstances = (original: typeof mysqlClient): typeof mysqlClient => ({
  ...original,
  async openClient(endpoint, host, options) {
    const client = await original.openClient(endpoint, host, options)
    return { ...client, query: asAuroraInstance(host.port, client.query) }
  },
})
