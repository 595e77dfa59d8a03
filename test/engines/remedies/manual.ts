/** Causes each error in the manual's table for tools, and applies its remedy. `../tools.test.ts` has those about extensions. */
import pg from 'pg'
import { expect, test } from 'vitest'
import { readAdvice } from '../../support/pages/tool-advice.ts'
import { superuserOf } from '../account-sets/access-kit.ts'
import { versionOf } from '../account-sets/access-postgresql.ts'
import type { Kit } from '../account-sets/kit.ts'
import type { Application, Entry } from './application.ts'
import { expectLastingFix, runRemedy, startApplication } from './remedy.ts'

/** Expects the error, and runs the manual's SQL with the names of this application. */
async function fix(application: Application, error: string, attempt: () => Promise<unknown>): Promise<void> {
  const { errors, sql } = await readAdvice(error)
  await expect(attempt()).rejects.toThrow(new RegExp(errors.join('|')))
  await application.sql(
    sql
      .replace('app_owner', '$$DB_owner')
      .replace('backup', '"$$DB-backup"')
      .replaceAll('"cdc-', '"$$DB-cdc-')
      .replace('mintonce', '$$ADMIN'),
  )
}

/** The entry that the row describes. */
async function readMemberOf({ name }: Application, error: string) {
  expect((await readAdvice(error)).codes).toContain('memberOf: [app_read]')
  return { memberOf: [`${name}_read`] }
}

export function testManual(kit: Kit): void {
  if (kit.isPostgresql) testPostgresql(kit)
  if (kit.engine === 'mysql') testMysql(kit)
}

function testPostgresql(kit: Kit): void {
  test('CREATEDB on the owner role gets rails db:create as far as "already exists", which it accepts', async () => {
    const application = await startApplication(kit)
    const create = () => application.owner.query(`CREATE DATABASE ${application.name}`)
    await fix(application, 'permission denied to create database', create)
    await expectLastingFix(application, { uses: () => expect(create()).rejects.toThrow('already exists') })
  })

  test('a migration can use a role that an administrator has created', async () => {
    const application = await startApplication(kit)
    await fix(application, 'permission denied to create role', () =>
      application.owner.query('CREATE ROLE reporting'),
    )
    await expectLastingFix(application, {
      uses: ({ owner }) => owner.query('GRANT SELECT ON orders1 TO reporting'),
    })
  })

  test('a database that the owner role creates causes no warning once the AccountSet lists it', async () => {
    const application = await startApplication(kit)
    const { owner, read, name, findings, editServer } = application
    const [error, database] = ['permission denied to create database', `${name}_test`]
    const create = () => owner.query(`CREATE DATABASE ${database}`)
    await fix(application, error, create)
    await create()
    expect(await findings()).toEqual([expect.stringContaining(`also owns the database "${database}"`)])

    expect((await readAdvice(error)).codes).toContain('additionalDatabases')
    await editServer({ additionalDatabases: [database] })
    await expectLastingFix(application, {
      async uses() {
        await owner.query('DROP TABLE IF EXISTS fixtures; CREATE TABLE fixtures ()', database)
        await read.query('TABLE fixtures', database)
      },
    })
  })

  test('the owner role can turn off triggers once it may set session_replication_role', async ({ skip }) => {
    skip((await versionOf(kit)) < 15)
    const application = await startApplication(kit)
    const load = () => application.owner.query('SET session_replication_role = replica')
    await fix(application, 'permission denied to set parameter "session_replication_role"', load)
    await expectLastingFix(application, { uses: load })
  })

  test('a publication that an administrator has created includes the tables of later migrations', async () => {
    const application = await startApplication(kit)
    const { owner } = application
    await fix(application, 'must be superuser to create FOR ALL TABLES publication', () =>
      owner.query('CREATE PUBLICATION cdc FOR ALL TABLES'),
    )
    await expectLastingFix(application, {
      async uses() {
        const list = (view: string) =>
          owner.query(`SELECT tablename FROM ${view} WHERE schemaname = 'public' ORDER BY 1`)
        expect(await list('pg_publication_tables')).toEqual(await list('pg_tables'))
      },
    })
    await expect(owner.query('DELETE FROM orders1')).rejects.toThrow('does not have a replica identity')
  })

  testOtherOwner(kit)

  test('large objects survive rotations once the entry has the role of its access level', async () => {
    const application = await startApplication(kit)
    const { write, name } = application
    const storeAndRead = () =>
      write.query('SELECT lo_create(0); SELECT lo_get(oid) FROM pg_largeobject_metadata')
    await storeAndRead()
    await application.rotate()
    const error = 'permission denied for large object'
    await expect(storeAndRead()).rejects.toThrow(error)

    const role = `${name}_write`
    expect((await readAdvice(error)).codes).toContain('role: app_write')
    expect(await runRemedy(application, 'large objects')).toEqual([
      expect.stringContaining(`role: "${role}"`),
    ])
    write.edit({ role })
    await expectLastingFix(application, { uses: storeAndRead })
  })

  test('a backup user with BYPASSRLS reads a table with row security as pg_dump does', async () => {
    const application = await startApplication(kit)
    await application.owner.query(
      'CREATE TABLE notes AS SELECT 1; ALTER TABLE notes ENABLE ROW LEVEL SECURITY',
    )
    const error = 'query would be affected by row-level security policy'
    const backup = await application.addUser('backup', await readMemberOf(application, error))
    const dump = () => backup.query('SET row_security = off; TABLE notes; TABLE orders1')
    await application.work()
    await fix(application, error, dump)
    await expectLastingFix(application, { uses: dump })
  })

  test('such a backup user also reads large objects if it is a member of the role that owns them', async () => {
    const application = await startApplication(kit)
    const { owner, write, name } = application
    await owner.query('CREATE TABLE notes AS SELECT 1; ALTER TABLE notes ENABLE ROW LEVEL SECURITY')
    write.edit({ role: `${name}_write` })
    const error = 'query would be affected by row-level security policy'
    expect((await readAdvice(error)).codes).toContain('app_write')
    const backup = await application.addUser('backup', { memberOf: [`${name}_write`] })
    await application.work()
    await write.query("SELECT lo_from_bytea(0, 'a photo')")
    const dump = () =>
      backup.query('SET row_security = off; TABLE notes; SELECT lo_get(oid) FROM pg_largeobject_metadata')
    await fix(application, error, dump)
    await expectLastingFix(application, { uses: dump })
  })

  test('both users of an entry with REPLICATION can start a WAL sender', async () => {
    const application = await startApplication(kit)
    if ((await versionOf(kit)) < 16) await application.editServer(await superuserOf(kit))
    const error = 'permission denied to start WAL sender'
    const cdc = await application.addEntry('cdc', await readMemberOf(application, error))
    await application.findings()
    const stream = () => startWalSender(application, cdc)
    await fix(application, error, stream)
    await expectLastingFix(application, { uses: () => stream().then(() => cdc.query('TABLE orders1')) })
  })

  test('users keep an attribute without a warning once memberOf has replaced access, as the warning advises', async () => {
    const application = await startApplication(kit)
    const { read, name, sql, findings } = application
    await sql(read.forBoth('ALTER ROLE $USER BYPASSRLS'))
    expect(await findings()).toEqual([expect.stringMatching(/an entry without access, .* in its memberOf/)])
    read.edit({ memberOf: [`${name}_read`] })
    await expectLastingFix(application)
  })

  test('a predefined role in memberOf works in a separate entry, as the warning advises', async () => {
    const application = await startApplication(kit)
    const { owner, sql, findings, addEntry } = application
    const memberOf = ['pg_read_all_stats']
    await sql('GRANT pg_read_all_stats TO $ADMIN WITH ADMIN OPTION')
    owner.edit({ access: 'owner', memberOf })
    expect(await findings()).toEqual([
      expect.stringMatching(/separate entry with only memberOf: \["pg_read_all_stats"\].* Do not grant it/),
    ])

    owner.edit({ access: 'owner' })
    const monitor = await addEntry('monitor', { memberOf })
    await runRemedy(application, 'not allowed to connect')
    const othersQueries = "SELECT FROM pg_stat_activity WHERE usename = 'postgres' AND state IS NOT NULL"
    await expectLastingFix(application, {
      uses: async () => expect(await monitor.query(othersQueries)).not.toEqual([]),
    })
  })
}

/** One warning has three remedies. */
function testOtherOwner(kit: Kit): void {
  const MIGRATE = 'ALTER TABLE legacy ALTER note SET NOT NULL'
  const insert = ({ write }: Application) => write.query("INSERT INTO legacy (note) VALUES ('new')")

  async function startWithLegacyTable(advice: string): Promise<Application> {
    const application = await startApplication(kit)
    await application.work()
    await application.sql(`CREATE ROLE $DB_legacy ADMIN $ADMIN;
      CREATE TABLE legacy (id serial, note text); ALTER TABLE legacy OWNER TO $DB_legacy`)
    const findings = await application.findings()
    expect(findings).toEqual([expect.stringMatching(/cannot alter .* read or write access lacks privileges/)])
    expect(findings.join()).toContain(application.fill(advice))
    return application
  }

  test('a table of another owner works for every access level once the owner role has it', async () => {
    const application = await startWithLegacyTable('an administrator can make "$DB_owner" their owner')
    const migrate = () => application.owner.query(MIGRATE)
    await fix(application, 'must be owner of table', migrate)
    await expectLastingFix(application, { uses: () => migrate().then(() => insert(application)) })
  })

  test('a table of another owner causes no warning once an entry acts as that owner', async () => {
    const application = await startWithLegacyTable('as its role instead. If that entry cannot connect')
    const legacy = await application.addEntry('legacy', { role: `${application.name}_legacy` })
    await runRemedy(application, 'not allowed to connect')
    await expectLastingFix(application, { uses: () => legacy.query(MIGRATE).then(() => insert(application)) })
  })

  test("the warning about an admin's table announces what listing that admin costs", async () => {
    const application = await startApplication(kit)
    await application.work()
    await application.sql('CREATE TABLE legacy (id serial, note text)')
    expect(await application.findings()).toEqual([expect.stringContaining('give up temporary tables')])
    const migrate = () => application.owner.query(MIGRATE)
    await fix(application, 'must be owner of table', migrate)
    await expectLastingFix(application, { uses: () => migrate().then(() => insert(application)) })
  })

  test('a table of another owner leaves only the announced warning once server.owners lists that owner', async () => {
    const application = await startWithLegacyTable(
      'leaves a warning for owner. Add this line to spec.server: owners: ["$DB_legacy"]',
    )
    await application.editServer({ owners: [`${application.name}_legacy`] })
    await expectLastingFix(application, { uses: insert, warnings: ['which cannot alter'] })
    expect((await application.findings()).join()).not.toContain('lacks privileges')
  })
}

async function startWalSender({ kit, name }: Application, entry: Entry): Promise<void> {
  const { host, port } = kit.server().endpoint
  const login = { user: entry.active.username, password: entry.password() }
  const client = new pg.Client({
    host,
    port,
    ...login,
    database: name,
    ssl: false,
    ...{ replication: 'database' },
  })
  try {
    await client.connect()
    await client.query('IDENTIFY_SYSTEM')
  } finally {
    await client.end()
  }
}

function testMysql(kit: Kit): void {
  test('a role in memberOf gives an owner the privileges that gh-ost looks for', async () => {
    const application = await startApplication(kit)
    const { owner, name } = application
    const error = 'user has insufficient privileges for migration'
    async function checkGrants(): Promise<void> {
      const grants = JSON.stringify(await owner.query('SHOW GRANTS FOR CURRENT_USER()'))
      const needed = ['REPLICATION CLIENT', 'REPLICATION SLAVE', `ALL PRIVILEGES ON \`${name}\`.*`]
      if (!needed.every((privilege) => grants.includes(privilege))) throw new Error(error)
      await owner.query('SHOW BINARY LOGS')
    }
    await fix(application, error, checkGrants)
    owner.edit({ access: 'owner', memberOf: ['gh_ost'] })
    await expectLastingFix(application, { uses: checkGrants })
  })
}
