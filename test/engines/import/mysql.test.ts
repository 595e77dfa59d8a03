/** `import` on real MySQL and MariaDB servers, with the least login from the manual. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { startMariadb, startMysql } from '../../support/databases/mysql.ts'
import { type DatabaseServer, newPassword } from '../../support/databases/server.ts'
import { deployment, toEnv } from '../../support/in-memory/import-world.ts'
import { createKit } from '../account-sets/kit.ts'
import { HOST, runImport, tryImport, userOf } from './kit.ts'

const SERVERS = [
  { engine: 'mariadb', start: startMariadb },
  { engine: 'mysql', start: startMysql },
] as const

const password = newPassword()
const workloadOf = (user: string) =>
  deployment(`shop/${user}`, {
    env: toEnv({ DB_HOST: HOST, DB_USER: user, DB_PASSWORD: password, DB_NAME: 'cms_db' }),
  })

const GRANTS = {
  wild: "GRANT ALL ON `cms%`.* TO wild@'%'",
  short: "GRANT SELECT, INSERT ON cms_db.* TO short@'%'; GRANT UPDATE ON cms_db.posts TO short@'%'",
  reader: "GRANT SELECT, SHOW VIEW ON `cms\\_db`.* TO reader@'%'; GRANT ALL ON `cms%`.* TO reader@'%'",
  elsewhere: "GRANT ALL ON other.* TO elsewhere@'%'",
}

describe.each(SERVERS)('$engine', ({ engine, start }) => {
  let server: DatabaseServer
  const kit = createKit(engine, () => server)
  const admin = { username: 'half', password: newPassword() }
  beforeAll(async () => {
    server = await start()
    await server.asAdmin('DROP DATABASE mintonce; CREATE DATABASE cms_db; CREATE TABLE cms_db.posts (id int)')
    for (const [user, grants] of Object.entries(GRANTS))
      await server.asAdmin(`CREATE USER ${user}@'%' IDENTIFIED BY '${password}'; ${grants}`)
    await server.asAdmin(
      `CREATE USER near@'127.%' IDENTIFIED BY '${password}'; GRANT SELECT ON cms_db.* TO near@'127.%'`,
    )
    await server.asAdmin(`CREATE USER half@'%' IDENTIFIED BY '${admin.password}'`)
  })
  afterAll(() => server?.stop())

  test('a login that cannot look gets the SQL, and so does the wrong engine its flag', async () => {
    const run = { server, admin, database: 'cms_db' }
    const wrong = await tryImport({ ...run, flags: [`--engine=${engine === 'mysql' ? 'mariadb' : 'mysql'}`] })
    expect(wrong.stderr).toContain(`use --engine ${engine}.`)
    for (const lack of ["may not read the server's users", 'sees no database `cms_db`']) {
      const { stderr } = await tryImport(run)
      expect(stderr).toContain(lack)
      await server.asAdmin(/GRANT .*;/.exec(stderr)?.[0] ?? 'no statement')
    }
  })

  test('each application keeps exactly its rights, after the printed SQL for the login', async () => {
    const objects = ['wild', 'short', 'reader', 'near'].flatMap(workloadOf)
    const { set, steps, stdout, files } = await runImport({ server, admin, database: 'cms_db', objects }, [
      password,
    ])
    expect(await server.asAdmin("SHOW DATABASES LIKE 'mintonce'")).toEqual([])
    const kept = { adopt: true, dualPassword: true }
    expect(set.spec.accounts).toEqual([
      { name: 'wild', ...kept, access: 'owner', deliverTo: 'shop/wild-login' },
      { name: 'short', ...kept, privileges: ['SELECT', 'INSERT'], deliverTo: 'shop/short-login' },
      { name: 'reader', ...kept, access: 'read', deliverTo: 'shop/reader-login' },
      {
        name: 'near',
        username: 'near-2',
        dualPassword: true,
        privileges: ['SELECT'],
        deliverTo: 'shop/near-login',
      },
    ])
    expect(files['accountset.yaml']).toContain(
      '# short@% also has rights on single tables of cms_db, which it keeps.',
    )
    expect(files['accountset.yaml']?.includes('# It loses DELETE HISTORY')).toBe(engine === 'mariadb')
    expect(stdout).toMatch(/wild@% +ALL +shop\/deployment\/wild\n/)
    expect(stdout).not.toContain('elsewhere')

    const [preparation, lock] = steps.filter(({ language }) => language === 'sql')
    for (const sql of preparation?.lines ?? []) await server.asAdmin(sql)
    const operator = kit.open({ ...admin, database: 'cms_db' })
    for (const entry of set.spec.accounts ?? []) await kit.account(userOf(entry), operator).apply()
    const run = async (user: string, sql: string) =>
      (await kit.connect(user, password, { database: 'cms_db' })).query(sql)
    await run('wild', 'ALTER TABLE posts ADD COLUMN title text')
    await run('short', 'INSERT INTO posts (id) VALUES (1); UPDATE posts SET id = 2')
    await expect(run('short', 'DELETE FROM posts')).rejects.toThrow('denied')
    await expect(run('reader', 'DELETE FROM posts')).rejects.toThrow('denied')

    await run('near', 'SELECT * FROM posts')
    const second = await runImport({ server, admin, database: 'cms_db', objects, flags: ['--name=second'] })
    expect(second.stdout).toMatch(/The AccountSet db\/orders manages .*wild/)
    expect(second.stdout).toMatch(/near@127.% .*\n +1 session from 127.0.0.1/)
    expect(second.steps[0]?.language).toBe('sh')
    for (const sql of lock?.lines ?? []) await server.asAdmin(sql)
    await expect(run('near', 'SELECT 1')).rejects.toThrow('locked')
  })
})
