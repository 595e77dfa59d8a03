/** The dump and restore recipes of docs/people/connecting-with-kubectl.md, on MySQL and MariaDB. `tools-mysql.test.ts` runs them. */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeAll, beforeEach, expect, test } from 'vitest'
import { parse } from 'yaml'
import { setsIn } from '../support/control-plane/account-set-place.ts'
import { type DatabaseServer, HOST, newPassword } from '../support/databases/server.ts'
import { eventually } from '../support/eventually.ts'
import { type BlockId, codeOf } from '../support/pages/code.ts'
import { readAdvice } from '../support/pages/tool-advice.ts'
import type { Laptop, ToolsPlace } from './tools-place.ts'

interface Setting {
  readonly place: ToolsPlace
  readonly production: DatabaseServer
  readonly adapt: (script: string) => string
  readonly openLaptop: () => Promise<Laptop>
}

/** The definer of the stored code is an administrator, as whom the restoring account cannot create anything. */
const SCHEMA = `
  DROP DATABASE app; CREATE DATABASE app; USE app; SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO';
  CREATE TABLE audit (id int AUTO_INCREMENT PRIMARY KEY, what text);
  CREATE TABLE customers (id int AUTO_INCREMENT PRIMARY KEY, name text, shout text AS (upper(name)), photo blob, data json);
  CREATE TABLE invoices (id int PRIMARY KEY, customer int, at timestamp NULL, amount float,
    FOREIGN KEY (customer) REFERENCES customers (id) ON DELETE CASCADE);
  CREATE TABLE \`no \`\`key\` (\`a note\` text);
  CREATE TRIGGER noted AFTER INSERT ON customers FOR EACH ROW INSERT INTO audit (what) VALUES (NEW.name);
  CREATE TRIGGER forgotten AFTER DELETE ON customers FOR EACH ROW INSERT INTO audit (what) VALUES ('deleted');
  CREATE PROCEDURE tidy() DELETE FROM audit;
  CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO CALL tidy();
  CREATE VIEW names AS SELECT name FROM customers;
  INSERT INTO customers (id, name, photo, data) VALUES (0, 'Zoë 🙂', x'00ff0a27', '{"a": 1}'), (1, NULL, NULL, NULL);
  INSERT INTO invoices VALUES (1, 1, '2026-10-25 01:30:00', 1.5);
  INSERT INTO \`no \`\`key\` VALUES ('twice'), ('twice'), ('\\nDELIMITER ;;\\nUSE \`app\`;');
  CREATE USER IF NOT EXISTS clerk; GRANT SELECT (name) ON customers TO clerk; GRANT EXECUTE ON PROCEDURE tidy TO clerk`

const CHANGES = `USE app; INSERT INTO customers (id, name) VALUES (2, 'later'); DELETE FROM customers WHERE id = 1;
  UPDATE \`no \`\`key\` SET \`a note\` = 'changed' WHERE \`a note\` = 'twice'`

export function testRestore(setting: () => Setting): void {
  const sql = (text: string) => setting().production.asAdmin(text)
  const recipe = (id: BlockId) => setting().adapt(codeOf(id))

  /** The server's own dump of `app` and the grants, without the counters that the manual excepts. */
  async function readState() {
    const selects = [
      "SELECT table_name AS name FROM information_schema.tables WHERE table_schema = 'app' AND table_type = 'BASE TABLE' ORDER BY 1",
      ...[
        ['triggers', 'trigger'],
        ['routines', 'routine'],
        ['events', 'event'],
        ['views', 'table'],
      ].map(
        ([view, prefix]) =>
          `SELECT * FROM information_schema.${view} WHERE ${prefix}_schema = 'app' ORDER BY ${prefix}_name`,
      ),
      'SHOW GRANTS FOR clerk',
    ]
    const definitions: unknown[] = []
    for (const select of selects) definitions.push(await sql(select))
    const rows: Record<string, readonly string[]> = {}
    for (const { name } of await sql(selects[0] ?? '')) {
      const table = `app.\`${`${name}`.replaceAll('`', '``')}\``
      definitions.push(
        JSON.stringify(await sql(`SHOW CREATE TABLE ${table}`)).replace(/ AUTO_INCREMENT=\d+/, ''),
      )
      rows[`${name}`] = (await sql(`SELECT * FROM ${table}`)).map((row) => JSON.stringify(row)).sort()
    }
    return { definitions, rows }
  }

  async function dumpAndChange(changes = '') {
    const laptop = await setting().openLaptop()
    await laptop.run(recipe('#tools-mysqldump'))
    const dumped = await readState()
    await sql(`${CHANGES}; ${changes || 'DO 0'}`)
    return { ...laptop, dumped, before: await readState(), file: join(laptop.home, 'app.sql') }
  }

  async function expectFailure(
    { attempt, before }: Awaited<ReturnType<typeof dumpAndChange>>,
    error: string,
  ) {
    // A reader's shell has no pipefail.
    const { code, stderr } = await attempt(`set +e +o pipefail; ${recipe('#tools-mysql-restore')}`)
    expect([code, stderr]).toEqual([1, expect.stringContaining(error)])
    expect(await readState()).toEqual(before)
  }

  beforeAll(async () => {
    const { admin, awaitReady } = setting().place
    await sql(codeOf('#tools-mysql-scratch-grant'))
    await admin.change(`${setsIn('db')}/orders`, ({ spec }) => {
      Object.assign(spec.server, parse(codeOf('#tools-mysql-scratch')))
    })
    await eventually(
      'the scratch database exists',
      async () => (await sql("SHOW DATABASES LIKE 'app_restore'")).length > 0,
    )
    await awaitReady('db')
  })
  beforeEach(async () => void (await sql(SCHEMA)))

  test('brings back the rows, and keeps privileges, stored code and definers, also those made after the dump', async () => {
    const { run, dumped, before } = await dumpAndChange(
      `CREATE TRIGGER later AFTER INSERT ON \`no \`\`key\` FOR EACH ROW DELETE FROM invoices;
      CREATE VIEW notes AS SELECT * FROM \`no \`\`key\`; GRANT INSERT ON invoices TO clerk`,
    )
    expect(before.rows).not.toEqual(dumped.rows)
    await run(recipe('#tools-mysql-restore'))
    expect(await readState()).toEqual({ definitions: before.definitions, rows: dumped.rows })
    expect(await sql('SHOW TABLES FROM app_restore')).toEqual([])
  })

  test("restores an administrator's dump, but not one that names its database or omits rows", async () => {
    const { endpoint, authority } = setting().production
    const password = newPassword()
    await sql(`CREATE USER backup IDENTIFIED BY '${password}'; GRANT ALL ON *.* TO backup`)
    const laptop = await dumpAndChange()
    const options = `--no-defaults --host=${HOST} --port=${endpoint.port} --user=backup --ssl-ca=${authority.certFile} --routines --events`
    const dump = (what: string) =>
      laptop.run(
        setting().adapt(`MYSQL_PWD=${password} mysqldump ${options} --set-gtid-purged=OFF ${what} > app.sql`),
      )
    await dump('--databases app')
    await expectFailure(laptop, 'the dump names its database')
    await dump('--no-data app')
    await expectFailure(laptop, 'the dump omits rows of `')
    await dump('--where="1 LIMIT 1" app')
    await expectFailure(laptop, 'the dump omits rows of `')

    await dump('app')
    expect(await readFile(laptop.file, 'utf8')).toMatch(/TRIGGER.*EVENT.*PROCEDURE/s)
    await sql('UPDATE app.invoices SET amount = 0; DELETE FROM app.customers')
    await laptop.run(recipe('#tools-mysql-restore'))
    expect(await readState()).toEqual(laptop.before)
  })

  test.each([
    ['only the database has the column', 'ALTER TABLE invoices ADD paid bool'],
    ['does not use InnoDB', 'ALTER TABLE audit ENGINE = MyISAM'],
    [
      'a trigger or a column type alters the rows of `invoices`',
      'CREATE TRIGGER stamp BEFORE INSERT ON invoices FOR EACH ROW SET NEW.at = now()',
    ],
    // The last table, after all others have been replaced.
    ['Duplicate entry', 'DELETE FROM `no ``key`; ALTER TABLE `no ``key` ADD UNIQUE (`a note`(5))'],
  ])('changes nothing if it fails with "%s"', async (error, changes) => {
    const laptop = await dumpAndChange(changes)
    await writeFile(join(laptop.home, '.my.cnf'), '[mysql]\nforce\n', { flag: 'a' })
    await expectFailure(laptop, error)
  })

  test('restores a dump without the rows of a table only once that table is empty', async () => {
    const laptop = await dumpAndChange()
    const dump = recipe('#tools-mysqldump')
    // MySQL has no flag for this, so people join two dumps.
    await laptop.run(
      setting().production.endpoint.engine === 'mariadb'
        ? dump.replace(' app >', ' --ignore-table-data=app.audit app >')
        : `${dump.replace(/ app >.*/, ' --no-data app audit > app.sql')}
          ${dump.replace(/ app >.*/, ' --ignore-table=app.audit app >> app.sql')}`,
    )
    await expectFailure(laptop, 'the dump omits rows of `audit`. Use a full dump, or empty that table')
    await sql('DELETE FROM app.customers; TRUNCATE app.audit')
    await laptop.run(recipe('#tools-mysql-restore'))
    expect((await readState()).rows).toEqual({ ...laptop.before.rows, audit: [] })
  })

  test('changes nothing if the dump ends early', async () => {
    const laptop = await dumpAndChange()
    const dump = await readFile(laptop.file, 'latin1')
    await writeFile(laptop.file, dump.slice(0, dump.lastIndexOf('INSERT INTO')), 'latin1')
    await expectFailure(laptop, 'the dump is missing or incomplete')
  })

  test('changes nothing if its session is terminated halfway, and the account can be revoked', async () => {
    const laptop = await dumpAndChange(
      'CREATE TRIGGER slow AFTER INSERT ON `no ``key` FOR EACH ROW DO SLEEP(600)',
    )
    const restoring = laptop.attempt(recipe('#tools-mysql-restore'))
    const sleeping = () =>
      sql("SELECT id AS id FROM information_schema.processlist WHERE state = 'User sleep'")
    await expect.poll(sleeping).toHaveLength(1)
    await sql(`KILL ${(await sleeping())[0]?.id}`)
    expect((await restoring).code).toBe(1)
    expect(await readState()).toEqual(laptop.before)
    await laptop.run(setting().adapt("kubectl mint -n db orders.dba -- mysql -e 'DO 0'"))
  })

  test('brings back a dropped table after its definition is copied', async () => {
    const laptop = await dumpAndChange('DROP TABLE invoices')
    await expectFailure(laptop, 'only the dump has the column `invoices`')
    await laptop.run(recipe('#tools-mysql-dropped-table'))
    await laptop.run(recipe('#tools-mysql-restore'))
    expect(await readState()).toEqual(laptop.dumped)
  })

  test('a view that calls a function needs the remedy on MariaDB, and a failed dump keeps the previous one', async () => {
    const { attempt, run, file, dumped } = await dumpAndChange(
      'CREATE FUNCTION tax() RETURNS int DETERMINISTIC RETURN 1; CREATE VIEW totals AS SELECT tax() AS total',
    )
    await run(recipe('#tools-mysql-restore'))
    let dump = recipe('#tools-mysqldump')
    if (setting().production.endpoint.engine === 'mariadb') {
      const error = 'execute command denied'
      const previous = await readFile(file)
      expect(await attempt(dump)).toMatchObject({ code: 2, stderr: expect.stringContaining(error) })
      expect(await readFile(file)).toEqual(previous)
      dump = dump.replace(' app >', ` ${(await readAdvice(error)).codes[0]} app >`)
    }
    await run(dump)
    await sql(CHANGES)
    await run(recipe('#tools-mysql-restore'))
    expect((await readState()).rows).toEqual(dumped.rows)
  })
}
