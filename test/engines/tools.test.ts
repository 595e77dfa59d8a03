/** examples/restore/README.md, the dumps of docs/people/connecting-with-kubectl.md, and the hidden table of docs/databases/access-levels.md. The operator makes the users, and the plugin's code starts the tools. */
import { spawn } from 'node:child_process'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { prepareProgram } from '../../cli/kubectl/programs.ts'
import { installMariadb } from '../support/databases/install-mariadb.ts'
import { installMysql, startMariadb, startMysql } from '../support/databases/mysql.ts'
import { installPostgresql, startPostgresql } from '../support/databases/postgresql.ts'
import { type DatabaseServer, HOST } from '../support/databases/server.ts'
import { temporaryFolder } from '../support/network/loopback.ts'
import { type BlockId, codeOf } from '../support/pages/code.ts'
import { readAdvice } from '../support/pages/tool-advice.ts'
import { ended } from '../support/processes/cli.ts'
import { ROOT } from '../support/root.ts'
import { installEngines } from '../support/tools/debian.ts'
import { addLevels, createShop, may } from './account-sets/access-kit.ts'
import { type Account, createKit } from './account-sets/kit.ts'

/** The arguments that a block gives its tool. */
const argumentsIn = (id: BlockId): string[] =>
  / -- \S+ ([^>\n]*)/.exec(codeOf(id))?.[1]?.trim().split(' ') ?? []

async function openShop(server: DatabaseServer) {
  onTestFinished(server.stop)
  const shop = await createShop(
    createKit(server.endpoint.engine, () => server),
    {
      database: 'app',
      createDatabase: true,
    },
  )
  const levels = await addLevels(shop)
  await shop.apply()
  const cwd = await temporaryFolder()

  /** As `kubectl mint ACCOUNT -- COMMAND`. Sessions that are open stay. */
  async function runAs(account: Account, argv: readonly string[]) {
    const password = await account.mint()
    await shop.apply()
    const at = { host: HOST, port: server.endpoint.port }
    const login = { username: account.username, password, at, tls: { mode: 'require' } } as const
    const { name, args, env, files } = prepareProgram(argv, 'DB_')(login)
    return ended(spawn(name, args, { cwd, env, stdio: ['ignore', 'pipe', 'pipe', ...files] }))
  }
  const [owner, write, read] = await Promise.all(
    [levels.owner, levels.write, levels.read].map((account) => shop.enter(account)),
  )
  if (!owner || !write || !read) throw new Error('a level has no session')
  /** Dumps the database as an owner, and restores it with the commands of the manual. */
  async function dumpAndRestore(bin: string, meanwhile: string) {
    const dump = [join(bin, 'pg_dump'), '--format=custom', '--file=app.dump', 'app']
    expect(await runAs(levels.owner, dump)).toMatchObject({ code: 0, stderr: '' })
    await owner?.query(meanwhile)
    const [script = '', ...args] = codeOf('#tools-pg-restore').trim().split(' -- ')[1]?.split(' ') ?? []
    const restore = ['env', `PATH=${bin}:${process.env.PATH}`, 'PGDATABASE=app', join(ROOT, script), ...args]
    expect(await runAs(levels.owner, restore)).toMatchObject({ code: 0, stderr: '' })
  }
  return { shop, levels, sessions: { owner, write, read }, runAs, dumpAndRestore }
}

const mysql = async () => ({
  server: await startMysql({ flags: ['--gtid-mode=ON', '--enforce-gtid-consistency=ON'] }),
  dump: [join(await installMysql(), 'mysqldump'), ...argumentsIn('#tools-mysqldump')],
})
const mariadb = async () => ({
  server: await startMariadb({ version: '11.8' }),
  dump: [
    join(dirname((await installMariadb('11.8')).programs.mariadb), 'mariadb-dump'),
    ...argumentsIn('#tools-mysqldump').filter((flag) => !/tablespaces|gtid/.test(flag)),
  ],
})

test.each([
  ['MySQL', mysql],
  ['MariaDB', mariadb],
])("on %s, a trigger needs the setting, and a read-only user's dump silently lacks it", async (_, start) => {
  const { server, dump } = await start()
  const { levels, sessions, runAs } = await openShop(server)
  await sessions.owner.query("CREATE TABLE orders (item text); INSERT INTO orders VALUES ('a teapot')")
  const trigger = 'CREATE TRIGGER shout BEFORE INSERT ON orders FOR EACH ROW SET NEW.item = upper(NEW.item)'
  await server.asAdmin('SET GLOBAL log_bin_trust_function_creators = OFF')
  await expect(sessions.owner.query(trigger)).rejects.toMatchObject({ errno: 1419 })
  await server.asAdmin('SET GLOBAL log_bin_trust_function_creators = ON')
  await sessions.owner.query(trigger)
  await sessions.owner.query('CREATE PROCEDURE tidy() DELETE FROM orders')

  const dumped = await runAs(levels.read, [...dump, '--routines'])
  expect(dumped).toMatchObject({ code: 0, stderr: '', stdout: expect.stringContaining('a teapot') })
  expect(dumped.stdout).not.toMatch(/shout|tidy/)
  const withoutTransaction = dump.filter((flag) => flag !== '--single-transaction')
  expect((await runAs(levels.read, withoutTransaction)).stderr).toContain('LOCK TABLES')
})

test('on PostgreSQL, an owner restores a dump, and a hidden table stays hidden', async () => {
  const bin = dirname((await installEngines()).postgres)
  const { sessions, dumpAndRestore } = await openShop(await startPostgresql('debian'))
  const { owner, write, read } = sessions
  const whoReads = async () => [await may(read, 'TABLE salaries'), await may(write, 'TABLE salaries')]
  await owner.query('CREATE TABLE salaries AS SELECT 42 AS amount')
  await owner.query('REVOKE ALL ON salaries FROM app_read')
  expect(await whoReads()).toEqual([false, true])
  await owner.query('REVOKE ALL ON salaries FROM app_write')
  expect(await whoReads()).toEqual([false, false])

  await dumpAndRestore(bin, 'DELETE FROM salaries')
  expect(await owner.query('TABLE salaries')).toEqual([{ amount: 42 }])
  expect(await whoReads()).toEqual([false, false])
})

test('pg_dump needs an entry with the role that owns the large objects', async () => {
  const pgDump = [join(dirname((await installEngines()).postgres), 'pg_dump'), 'app']
  const { shop, levels, sessions, runAs } = await openShop(await startPostgresql('debian'))
  const error = 'permission denied for large object'
  const store = (text: string) => `SELECT lo_from_bytea(0, '${text}')`
  const dumped = (text: string) => ({
    code: 0,
    stdout: expect.stringContaining(Buffer.from(text).toString('hex')),
  })
  expect((await readAdvice(error)).codes).toEqual(expect.arrayContaining(['pg_dump', 'access: owner']))

  await sessions.owner.query(store('a logo'))
  expect(await runAs(levels.read, pgDump)).toMatchObject({ code: 1, stderr: expect.stringContaining(error) })
  expect(await runAs(await shop.add({ access: 'owner' }), pgDump)).toMatchObject(dumped('a logo'))

  await sessions.owner.query(
    'SELECT lo_unlink(oid) FROM pg_largeobject_metadata; CREATE TABLE photos (id oid)',
  )
  const [web, backup] = [await shop.add({ role: 'app_write' }), await shop.add({ role: 'app_write' })]
  await shop.apply()
  await (await shop.enter(web)).query(store('a photo'))
  expect(await runAs(backup, pgDump)).toMatchObject(dumped('a photo'))
  expect(await shop.warnings()).toEqual([])
})

test('with pgvector, an administrator creates the extension, and an owner migrates and restores', async () => {
  const extensions = ['pgvector=0.8.1']
  const { bin } = await installPostgresql('conda-forge', extensions)
  const server = await startPostgresql('conda-forge', { extensions })
  const { shop, levels, sessions, runAs, dumpAndRestore } = await openShop(server)
  const migration =
    "CREATE EXTENSION IF NOT EXISTS vector; CREATE TABLE items AS SELECT '[1,2]'::vector AS embedding"
  const denied = 'permission denied to create extension'
  await expect(sessions.owner.query(migration)).rejects.toThrow(denied)
  await shop.asAdmin((await readAdvice(denied)).sql)
  await sessions.owner.query(migration)

  await dumpAndRestore(bin, 'DELETE FROM items')
  expect(await sessions.read.query('TABLE items')).toEqual([{ embedding: '[1,2]' }])
  expect(await shop.warnings()).toEqual([])

  const [notOwner] = (await readAdvice('must be owner of extension')).errors
  const unfiltered = [join(bin, 'pg_restore'), '--clean', '--single-transaction', '--dbname=app', 'app.dump']
  expect(await runAs(levels.owner, unfiltered)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(`${notOwner} vector`),
  })
})
