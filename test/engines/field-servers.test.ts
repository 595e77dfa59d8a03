/** The tests' own servers are what their names say. Starting them again takes minutes, so this needs `SOAK=1`. */
import { describe, expect, onTestFinished, test } from 'vitest'
import type { Endpoint } from '../../controllers/databases/endpoint.ts'
import { FIELD_SERVERS } from '../support/databases/field.ts'
import { startGalera } from '../support/databases/galera.ts'
import { startMariadb, startMysql } from '../support/databases/mysql.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import type { Client, DatabaseServer, Login } from '../support/databases/server.ts'
import { eventually } from '../support/eventually.ts'
import { IS_SOAK } from '../support/soak.ts'

async function started<Server extends DatabaseServer>(starting: Promise<Server>): Promise<Server> {
  const server = await starting
  onTestFinished(server.stop)
  return server
}

function startNamed(name: string): Promise<DatabaseServer> {
  const found = FIELD_SERVERS.find((server) => server.name === name)
  if (!found) throw new Error(`no server is named ${name}`)
  return started(found.start())
}

async function logIn(server: DatabaseServer, login: Login | Endpoint | undefined): Promise<Client> {
  const client = await server.connect(login?.username ?? '', login?.password ?? '')
  onTestFinished(client.close)
  return client
}

describe.runIf(IS_SOAK)('the test servers', () => {
  test("MariaDB has had Debian's collation since its first start", async () => {
    const { asAdmin } = await startNamed('MariaDB as Debian packages it')
    const view = `SELECT COLLATION_CONNECTION AS name FROM information_schema.VIEWS
      WHERE TABLE_SCHEMA = 'mysql' AND TABLE_NAME = 'user'`
    expect(await asAdmin(view)).toEqual([{ name: 'utf8mb4_general_ci' }])
  })

  test("PostgreSQL and its replica have Debian's configuration and locale", async () => {
    const server = await startNamed('PostgreSQL as Debian packages it')
    const replica = await server.startReplica()
    onTestFinished(replica.stop)
    const facts = `SELECT current_setting('cluster_name') AS name, datcollate AS locale
      FROM pg_database WHERE datname = 'my_app'`
    for (const { asAdmin } of [server, replica])
      expect(await asAdmin(facts)).toEqual([
        { name: expect.stringMatching(/^\d+\/main$/), locale: 'C.UTF-8' },
      ])
  })

  test('the master user on PostgreSQL cannot grant pg_read_all_stats', async () => {
    const server = await startNamed('PostgreSQL 18 in an imitation of RDS')
    const master = await logIn(server, server.master)
    await expect(master.query('GRANT pg_read_all_stats TO mintonce')).rejects.toThrow('permission denied')
  })

  test('the master user and the least-privilege admin user on MySQL can terminate a session only with the procedure', async () => {
    const server = await startNamed('MySQL 8.4 in an imitation of RDS')
    await server.asAdmin("CREATE USER jane IDENTIFIED BY 'secret'")
    for (const login of [server.master, server.endpoint]) {
      const client = await logIn(server, login)
      const jane = await logIn(server, { username: 'jane', password: 'secret' })
      const [session] = await jane.query('SELECT CONNECTION_ID() AS id')
      await expect(client.query(`KILL ${session?.id}`)).rejects.toMatchObject({ errno: 1095 })
      await expect(client.query('CALL mysql.rds_kill(0)')).rejects.toMatchObject({ errno: 1094 })
      await client.query(`CALL mysql.rds_kill(${session?.id})`)
      await expect(jane.query('SELECT 1')).rejects.toThrow()
    }
  })

  test('MySQL takes flags at its initialization, and can generate its certificate', async () => {
    const flags = ['--lower-case-table-names=1']
    const server = await started(startMysql({ version: '8.4.2', flags, generatesCertificate: true }))
    const facts = 'SELECT @@lower_case_table_names AS lowers, @@ssl_cert AS certificate'
    expect(await server.asAdmin(facts)).toEqual([{ lowers: 1, certificate: 'server-cert.pem' }])
  })

  test('MariaDB loads a plugin', async () => {
    const { asAdmin } = await started(startMariadb({ plugins: ['simple_password_check'] }))
    await expect(asAdmin("CREATE USER jane IDENTIFIED BY 'weak'")).rejects.toMatchObject({ errno: 1819 })
  })

  test('PostgreSQL 13 starts', async () => {
    const { asAdmin } = await started(startPostgresql('conda-forge-13'))
    expect(await asAdmin('SHOW server_version')).toEqual([{ server_version: '13.23' }])
  })

  test("a user that is created on Galera's second node reaches the first", async () => {
    const { asAdmin, second } = await started(startGalera())
    await second.asAdmin('CREATE USER jane')
    const jane = "SELECT 1 FROM mysql.user WHERE User = 'jane'"
    await eventually('the first node has the user', async () => (await asAdmin(jane)).length > 0)
  })
})
