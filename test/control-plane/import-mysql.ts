/** The layouts of MySQL and MariaDB for import.test.ts. */
import { join } from 'node:path'
import { installMysql, startMariadb, startMysql } from '../support/databases/mysql.ts'
import { HOST, type Login, newPassword, runOnce } from '../support/databases/server.ts'
import { succeed } from '../support/processes/command.ts'
import { unpackedFromDebian } from '../support/tools/debian.ts'
import { enter, type Family, type Host, type Layout } from './import-layout.ts'

async function createUser(
  host: Omit<Host, 'admin' | 'bin'>,
  username: string,
  grant: string,
): Promise<Login> {
  const login = { username, password: newPassword() }
  await host.server.asAdmin(`CREATE USER ${username} IDENTIFIED BY '${login.password}'; ${grant}`)
  host.handMade.push({ ...login, account: `${username}@%` })
  return login
}

/** As the official images leave it: root can log in from everywhere, and nothing is prepared for the operator. */
export async function startMysqlHost(engine: 'mysql' | 'mariadb'): Promise<Host> {
  const server = await (engine === 'mysql' ? startMysql() : startMariadb())
  await server.asAdmin('DROP USER mintonce; DROP DATABASE mintonce')
  const handMade = [{ username: 'root', password: '', account: 'root@localhost', usesSocket: true }]
  const admin = await createUser({ server, handMade }, 'root', 'GRANT ALL ON *.* TO root WITH GRANT OPTION')
  await createUser({ server, handMade }, 'elsewhere', 'GRANT ALL ON my_app.* TO elsewhere')
  const bin =
    engine === 'mysql' ? installMysql() : join(await unpackedFromDebian('mariadb-client'), 'usr/bin')
  return { server, admin, handMade, bin: await bin }
}

const SHOP = [
  'CREATE TABLE customers (id serial, name text)',
  'CREATE TABLE log (what text)',
  'CREATE TABLE scratch (id serial)',
  'CREATE TABLE orders (id serial, amount int) PARTITION BY HASH (id) PARTITIONS 2',
  'CREATE VIEW summary AS SELECT count(*) AS count FROM orders',
  "CREATE TRIGGER note AFTER INSERT ON orders FOR EACH ROW INSERT INTO log VALUES ('order')",
  'CREATE FUNCTION twice(n int) RETURNS int DETERMINISTIC RETURN 2 * n',
]

const STATEMENTS = [
  'SELECT GET_LOCK(database(), 600)',
  'INSERT INTO orders (amount) VALUES (1)',
  'UPDATE orders SET amount = 2',
  'SELECT * FROM summary',
  'DELETE FROM orders',
  'ALTER TABLE scratch ADD COLUMN more int',
  'ALTER TABLE scratch DROP COLUMN more',
  'CREATE TABLE passing (id int)',
  'DROP TABLE passing',
]

async function createDatabase(host: Host, database: string): Promise<void> {
  await host.server.asAdmin(`CREATE DATABASE ${database}`)
  await createUser(host, `${database}_job`, `GRANT SELECT ON ${database}.* TO ${database}_job`)
}

const LAYOUTS: readonly Layout[] = [
  {
    name: 'GRANT ALL on a wildcard',
    async build(host, database) {
      await createDatabase(host, database)
      const login = await createUser(host, database, `GRANT ALL ON \`${database}%\`.* TO ${database}`)
      const cache = [`CREATE DATABASE ${database}_cache`, `CREATE TABLE ${database}_cache.pages (id int)`]
      await runOnce(await enter(host, database, login), ...SHOP, ...cache)
      const statements = [...STATEMENTS, 'SELECT twice(1)', `DELETE FROM ${database}_cache.pages`]
      return [{ name: 'web', login, statements }]
    },
  },
  {
    name: 'a short list of privileges',
    async build(host, database) {
      await createDatabase(host, database)
      const privileges = 'SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, DROP, INDEX'
      const login = await createUser(host, database, `GRANT ${privileges} ON ${database}.* TO ${database}`)
      await runOnce(await enter(host, database, host.admin), ...SHOP)
      return [{ name: 'web', login, statements: STATEMENTS }]
    },
  },
]

export const MYSQL: Family = {
  layouts: LAYOUTS,
  migration: (table) => [
    `CREATE TABLE ${table} (id serial, name text)`,
    `INSERT INTO ${table} (name) VALUES ('row of ${table}')`,
    `ALTER TABLE customers ADD COLUMN ${table} int`,
    `CREATE INDEX ${table} ON customers (${table})`,
  ],
  laterByAdministrator: [],
  oldRelations: ['customers', 'orders', 'summary'],
  beyond: () => [
    'SELECT * FROM mysql.user',
    'CREATE TABLE my_app.mine (id int)',
    'CREATE TABLE mine (id int)',
    'CREATE VIEW mine AS SELECT 1',
    'CREATE FUNCTION mine() RETURNS int DETERMINISTIC RETURN 1',
    'CREATE TRIGGER mine AFTER INSERT ON customers FOR EACH ROW SET @mine = 1',
    'ALTER TABLE customers ADD COLUMN mine int',
    'DROP TABLE after_rotation',
    'TRUNCATE scratch',
    'CREATE USER mine',
  ],
  listOtherRoles: async () => [],
  dump({ server: { endpoint }, bin }, database, { username, password }) {
    const [program, ...flags] =
      endpoint.engine === 'mysql'
        ? ['mysqldump', '--set-gtid-purged=OFF', '--no-tablespaces']
        : ['mariadb-dump']
    const login = ['-h', HOST, '-P', String(endpoint.port), '-u', username]
    return succeed(
      join(bin, program),
      ['--no-defaults', ...login, '--single-transaction', ...flags, database],
      {
        env: { MYSQL_PWD: password },
      },
    )
  },
}
