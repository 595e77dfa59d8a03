/** The errors of tools that need more than an access level, with the remedies that examples/restore/README.md gives. */

interface Advice {
  /** The error, and any other wording of it. */
  readonly errors: readonly string[]
  /** The flags, fields and statements that the remedy names. */
  readonly codes: readonly string[]
}

const ADVICE: readonly Advice[] = [
  {
    errors: ['permission denied to create database'],
    codes: ['rails db:prepare', 'ALTER ROLE app_owner CREATEDB;', 'additionalDatabases'],
  },
  {
    errors: ['permission denied to create role'],
    codes: ['CREATE ROLE reporting;', 'CREATEROLE', 'app_owner'],
  },
  {
    errors: ['permission denied to create extension'],
    codes: ['CREATE EXTENSION vector;', 'IF NOT EXISTS'],
  },
  {
    errors: ['permission denied to set parameter "session_replication_role"'],
    codes: ['GRANT SET ON PARAMETER session_replication_role TO app_owner;'],
  },
  {
    errors: ['must be owner of table'],
    codes: ['ALTER TABLE legacy OWNER TO app_owner;'],
  },
  {
    errors: ['must be owner of extension'],
    codes: [],
  },
  {
    errors: ['permission denied for schema', 'permission denied for table'],
    codes: ["--exclude-table-data='partman.*'"],
  },
  {
    errors: ['execute command denied'],
    codes: ['--ignore-table=app.totals'],
  },
  {
    errors: ['permission denied for large object'],
    codes: ['role: app_write', 'pg_dump', 'role', 'access: owner'],
  },
  {
    errors: ['query would be affected by row-level security policy'],
    codes: ['backup', 'memberOf: [app_read]', 'access', 'ALTER ROLE backup BYPASSRLS;', 'app_write'],
  },
  {
    errors: [
      'permission denied to start WAL sender',
      'must be superuser or replication role to start walsender',
    ],
    codes: [
      'cdc',
      'memberOf: [app_read]',
      'access',
      'ALTER ROLE "cdc-a" REPLICATION; ALTER ROLE "cdc-b" REPLICATION;',
    ],
  },
  {
    errors: ['must be superuser to create FOR ALL TABLES publication'],
    codes: ['CREATE PUBLICATION cdc FOR ALL TABLES;'],
  },
  {
    errors: ['user has insufficient privileges for migration'],
    codes: [
      'CREATE ROLE gh_ost; GRANT REPLICATION CLIENT, REPLICATION SLAVE ON *.* TO gh_ost; GRANT gh_ost TO mintonce WITH ADMIN OPTION;',
      'memberOf: [gh_ost]',
      'access: owner',
    ],
  },
]

/** The advice for this error, with its SQL if it has any. */
export async function readAdvice(error: string) {
  const advice = ADVICE.find(({ errors }) => errors.includes(error))
  if (!advice) throw new Error(`there is no advice for the error "${error}"`)
  return { ...advice, sql: advice.codes.find((code) => code.endsWith(';')) ?? '' }
}
