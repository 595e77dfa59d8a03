/**
 * Imitations of Amazon RDS: ordinary servers with a master user that has the rights of RDS's. Nothing here has run on
 * RDS, and what Amazon has changed inside the servers is missing.
 */
import { codeOf } from '../pages/code.ts'
import { type Client, type Login, newPassword } from './server.ts'

/**
 * From "Master user account privileges" in the Amazon RDS User Guide, for MariaDB:
 * https://docs.aws.amazon.com/AmazonRDS/latest/UserGuide/UsingWithRDS.MasterAccounts.html
 */
export const BASIC_PRIVILEGES = `SELECT, INSERT, UPDATE, DELETE, CREATE, DROP, RELOAD, PROCESS, REFERENCES, INDEX, ALTER,
  SHOW DATABASES, CREATE TEMPORARY TABLES, LOCK TABLES, EXECUTE, REPLICATION SLAVE, REPLICATION CLIENT, CREATE VIEW,
  SHOW VIEW, CREATE ROUTINE, ALTER ROUTINE, CREATE USER, EVENT, TRIGGER`

/** From the same page, for MySQL 8.0.36 and higher. It lists SET_USER_ID, which MySQL 8.4 has replaced with SET_ANY_DEFINER. */
const MASTER_PRIVILEGES = `${BASIC_PRIVILEGES}, CREATE ROLE, DROP ROLE,
  APPLICATION_PASSWORD_ADMIN, ROLE_ADMIN, SET_ANY_DEFINER, XA_RECOVER_ADMIN`

/**
 * The guide gives the name and the argument. The errors are from a user's report on RDS for MySQL 8.0.45: 1094 for an
 * unknown id, as from KILL, and 1644 for a session of Amazon's own user.
 */
const KILL_PROCEDURE = `CREATE DEFINER = rdsadmin@localhost PROCEDURE mysql.rds_kill(IN id_to_end BIGINT)
  BEGIN
    IF (SELECT USER FROM information_schema.PROCESSLIST WHERE ID = id_to_end) = 'rdsadmin' THEN
      SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'CANNOT KILL RDSADMIN SESSION';
    END IF;
    KILL id_to_end;
  END`

/** Returns the master user. As on RDS, it has its privileges from a role. */
export async function imitateRdsForMysql(asRoot: Client['query']): Promise<Login> {
  const master = { username: 'admin', password: newPassword() }
  await asRoot(`CREATE USER rdsadmin@localhost ACCOUNT LOCK;
    GRANT ALL ON *.* TO rdsadmin@localhost;
    CREATE ROLE rds_superuser_role;
    GRANT ${MASTER_PRIVILEGES} ON *.* TO rds_superuser_role WITH GRANT OPTION;
    CREATE USER admin@'%' IDENTIFIED BY '${master.password}' DEFAULT ROLE rds_superuser_role`)
  await asRoot(KILL_PROCEDURE)
  return master
}

/** Returns the master user. */
export async function imitateRdsForMariadb(asRoot: Client['query']): Promise<Login> {
  const master = { username: 'admin', password: newPassword() }
  await asRoot(`CREATE USER rdsadmin@localhost ACCOUNT LOCK;
    GRANT ALL ON *.* TO rdsadmin@localhost;
    CREATE USER admin@'%' IDENTIFIED BY '${master.password}';
    GRANT ${BASIC_PRIVILEGES} ON *.* TO admin@'%' WITH GRANT OPTION`)
  await asRoot(KILL_PROCEDURE)
  return master
}

/** RDS leaves it off unless Performance Insights manages it ("Overview of the Performance Schema" in the user guide). */
export const WITHOUT_PERFORMANCE_SCHEMA = '--performance-schema=OFF'

/** Changes the manual's SQL for MySQL or MariaDB as docs/databases/managed-services.md says. */
export const forRds = (loginSql: string): string =>
  loginSql.replace(/^GRANT .*CONNECTION[_ ]ADMIN.*\n/m, codeOf('#managed-rds-mysql'))

/**
 * Returns the master user. Its attributes are from "Understanding the rds_superuser role" in the Amazon RDS User Guide.
 * The memberships are those that pg_dumpall prints on RDS for PostgreSQL 17, without Amazon's own roles.
 * Like Supabase's `postgres`, it can grant pg_monitor, but not pg_read_all_stats.
 */
export async function imitateRdsForPostgresql(asSuperuser: Client['query']): Promise<Login> {
  const master = { username: 'master', password: newPassword() }
  // An older version has only some of them.
  const roles =
    await asSuperuser(`SELECT rolname FROM pg_roles WHERE rolname IN ('pg_checkpoint', 'pg_create_subscription',
    'pg_maintain', 'pg_monitor', 'pg_read_all_data', 'pg_signal_backend', 'pg_use_reserved_connections', 'pg_write_all_data')`)
  await asSuperuser(`CREATE ROLE rds_superuser;
    GRANT ${roles.map(({ rolname }) => rolname).join(', ')} TO rds_superuser WITH ADMIN OPTION;
    CREATE ROLE master LOGIN CREATEDB CREATEROLE PASSWORD '${master.password}' VALID UNTIL 'infinity' IN ROLE rds_superuser`)
  return master
}
