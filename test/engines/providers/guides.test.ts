/** Follows each provider's guide on a new server, without a superuser. */
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import {
  auroraInstances,
  imitateAuroraMysql,
  imitateAuroraPostgresql,
} from '../../support/databases/aurora.ts'
import { imitateAzureMysql, imitateAzurePostgresql } from '../../support/databases/azure.ts'
import {
  imitateCloudSqlMysql,
  imitateCloudSqlPostgresql,
  WITH_PARTIAL_REVOKES,
} from '../../support/databases/cloud-sql.ts'
import { startMariadb, startMysql } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import {
  forRds,
  imitateRdsForMariadb,
  imitateRdsForMysql,
  imitateRdsForPostgresql,
  WITHOUT_PERFORMANCE_SCHEMA,
} from '../../support/databases/rds.ts'
import { ROLE_KEYWORD } from '../../support/databases/role-keywords.ts'
import type { DatabaseServer } from '../../support/databases/server.ts'
import { imitateSupabase } from '../../support/databases/supabase.ts'
import { codeOf } from '../../support/pages/code.ts'
import { asMaster, createProject, started } from './project.ts'

vi.mock('../../../controllers/databases/mysql/client.ts', async (original) =>
  (await import('../../support/databases/aurora.ts')).withAuroraInstances(await original()),
)

const ADMIN_USERS = ['the master user', 'the least-privilege admin user'] as const
type AdminUser = (typeof ADMIN_USERS)[number]

/** Returns the credentials for the AccountSet. The master user runs `sql` to create the least-privilege admin user. */
async function chooseAdminUser(server: DatabaseServer, which: AdminUser, sql: string) {
  if (which === 'the master user') return server.master
  await asMaster(server, sql.replace(/CHANGE-ME|\$ADMIN_PASSWORD/, server.endpoint.password ?? ''))
  return {}
}

const USUAL_SQL = codeOf('#login-postgresql')

// biome-ignore format: a table
const POSTGRESQL = [
  { name: 'RDS for PostgreSQL 18', source: 'conda-forge', imitate: imitateRdsForPostgresql, sql: USUAL_SQL },
  { name: 'Aurora PostgreSQL 18', source: 'conda-forge', imitate: imitateAuroraPostgresql, sql: USUAL_SQL },
  { name: 'Cloud SQL for PostgreSQL 15', source: 'debian', imitate: imitateCloudSqlPostgresql, sql: USUAL_SQL },
  { name: 'Azure with PostgreSQL 14', source: 'conda-forge-14', imitate: imitateAzurePostgresql, sql: USUAL_SQL },
  { name: 'Azure with PostgreSQL 18', source: 'conda-forge', imitate: imitateAzurePostgresql, sql: USUAL_SQL },
  { name: 'Supabase with PostgreSQL 15', source: 'debian', imitate: imitateSupabase, sql: USUAL_SQL, database: 'postgres' },
  { name: 'Supabase with PostgreSQL 18', source: 'conda-forge', imitate: imitateSupabase, sql: USUAL_SQL, database: 'postgres' },
] as const

/** The SQL that the guides tell the master user to expect in the status, for a database that it owns. */
function announcedBy({ imitate, source }: (typeof POSTGRESQL)[number], which: AdminUser): readonly string[] {
  const grant = 'GRANT ALL ON DATABASE'
  if (imitate === imitateSupabase) return [grant, 'REVOKE TEMP ON DATABASE']
  return [
    ...(which === 'the master user' ? [] : [grant]),
    ...(source === 'conda-forge-14' ? ['REVOKE CREATE ON SCHEMA public'] : []),
  ]
}

describe.each(POSTGRESQL)('$name', (provider) => {
  const { source, imitate, sql } = provider
  const start = () => started(startPostgresql(source, { imitate, settings: { log_statement: 'all' } }))

  test.each(ADMIN_USERS)("with the master user's database, and %s", async (which) => {
    const server = await start()
    const database = 'database' in provider ? provider.database : 'shop'
    if (!('database' in provider)) await asMaster(server, 'CREATE DATABASE shop')
    const project = createProject(server, { ...(await chooseAdminUser(server, which, sql)), database })
    expect(await project.followRemedies()).toEqual(
      announcedBy(provider, which).map((sql) => expect.stringContaining(sql)),
    )
    await project.work()
    expect(await project.findings()).toEqual([])
    expect(await server.readLog()).not.toMatch(ROLE_KEYWORD)
  })

  test.each(ADMIN_USERS)('with createDatabase, and %s', async (which) => {
    const server = await start()
    const adminUser = await chooseAdminUser(server, which, `${sql}\n${codeOf('#login-postgresql-createdb')}`)
    const project = createProject(server, { ...adminUser, database: 'shop', createDatabase: true })
    const followed = await project.followRemedies()
    // Only on Azure does the schema `public` belong to another role, for which only the master user can act.
    expect(followed).toHaveLength(imitate === imitateAzurePostgresql && which !== 'the master user' ? 1 : 0)
    await project.work()
    expect(await project.findings()).toEqual([])
    const log = await server.readLog()
    expect(log).toContain('GRANT CONNECT ON DATABASE "shop"')
    expect(log).not.toMatch(ROLE_KEYWORD)
  })
})

const withoutBackslashes = (sql: string): string => sql.replaceAll('\\', '')
const MYSQL_SQL = codeOf('#login-mysql')
const version = '8.4.2'

async function startAurora(): Promise<DatabaseServer> {
  const server = await startMysql({ version, flags: [WITH_PARTIAL_REVOKES], imitate: imitateAuroraMysql })
  auroraInstances.set(server.endpoint.port, 'writer')
  onTestFinished(() => auroraInstances.clear())
  return server
}

const MYSQL = [
  {
    name: 'RDS for MySQL',
    start: () => startMysql({ version, flags: [WITHOUT_PERFORMANCE_SCHEMA], imitate: imitateRdsForMysql }),
    sql: forRds(MYSQL_SQL),
  },
  {
    name: 'RDS for MariaDB',
    start: () => startMariadb({ imitate: imitateRdsForMariadb }),
    sql: forRds(codeOf('#login-mariadb')).replace(/^GRANT ALL .*\n/m, codeOf('#managed-rds-mariadb')),
  },
  { name: 'Aurora MySQL', start: startAurora, sql: withoutBackslashes(MYSQL_SQL) },
  {
    name: 'Cloud SQL for MySQL',
    start: () => startMysql({ version, flags: [WITH_PARTIAL_REVOKES], imitate: imitateCloudSqlMysql }),
    sql: withoutBackslashes(MYSQL_SQL),
  },
  {
    name: 'Azure with MySQL',
    start: () => startMysql({ version, imitate: imitateAzureMysql }),
    sql: codeOf('#managed-azure-mysql'),
  },
]

describe.each(MYSQL)('$name', ({ start, sql }) => {
  test.each(ADMIN_USERS)('with createDatabase, and %s', async (which) => {
    const server = await started(start())
    const adminUser = await chooseAdminUser(server, which, sql)
    const project = createProject(server, { ...adminUser, database: 'my_app', createDatabase: true })
    expect(await project.followRemedies()).toEqual([])
    await project.work()
    expect(await project.findings()).toEqual([])
  })
})
