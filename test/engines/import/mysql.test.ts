/** `import` on real MySQL and MariaDB servers, with a least-privilege admin user. The tests follow the printed steps. */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { REJECTED } from '../../support/databases/logins.ts'
import { startMariadb, startMysql } from '../../support/databases/mysql.ts'
import { type DatabaseServer, newPassword } from '../../support/databases/server.ts'
import { createKit } from '../account-sets/kit.ts'
import { tryImport } from './kit.ts'
import { createLayouts, type Layout } from './mysql-layout.ts'

const SERVERS = [
  { engine: 'mariadb', start: startMariadb },
  { engine: 'mysql', start: startMysql },
] as const

describe.each(SERVERS)('$engine', ({ engine, start }) => {
  let server: DatabaseServer
  beforeAll(async () => {
    server = await start()
  })
  afterAll(() => server?.stop())
  const layout = createLayouts(createKit(engine, () => server))

  describe('the admin user', () => testAdminUser(layout, () => server))
  describe('a kept user', () => testKeptUser(layout))
  describe('a user at a specific host', () => testHosts(layout))
  describe('a copy', () => testCopies(layout))
  describe('a user that cannot be kept', () => testReplacements(layout))
  describe('verify', () => testVerify(layout))
  describe('finding clients', () => testClients(layout))
})

type NewLayout = () => Promise<Layout>

function testAdminUser(layout: NewLayout, server: () => DatabaseServer): void {
  test('gets the SQL for each privilege that it lacks', async () => {
    const { sql, database, user, workload, migrate, isMysql } = await layout()
    await sql('DROP DATABASE mintonce; CREATE USER $U IDENTIFIED BY $PASSWORD; GRANT ALL ON $EXACT.* TO $U')
    const admin = { username: 'half', password: newPassword() }
    await sql(`CREATE USER half IDENTIFIED BY '${admin.password}'`)
    const run = { server: server(), admin, database }
    const wrongEngine = await tryImport({ ...run, flags: [`--engine=${isMysql ? 'mariadb' : 'mysql'}`] })
    expect(wrongEngine.stderr).toContain(`use --engine ${isMysql ? 'mysql' : 'mariadb'}.`)
    for (const problem of ["may not read the server's users", `sees no database \`${database}\``]) {
      const { stderr } = await tryImport(run)
      expect(stderr).toContain(problem)
      await sql(/GRANT .*;/.exec(stderr)?.[0] ?? 'no statement')
    }

    const migration = await migrate(workload(), [], admin)
    expect(await sql("SHOW DATABASES LIKE 'mintonce'")).toEqual([])
    expect(await migration.entries()).toMatchObject([{ username: user, adopt: true, access: 'owner' }])
    expect(await migration.follow()).toBeUndefined()
  })
}

function testKeptUser(layout: NewLayout): void {
  test.each([
    [
      'a wildcard with GRANT OPTION',
      'GRANT ALL ON `$DB%`.* TO $U WITH GRANT OPTION',
      {},
      'GRANT SELECT ON `$DB%`.* TO $U',
      'SELECT * FROM mysql.db',
    ],
    [
      'overlapping wildcards',
      'GRANT ALL ON `c%`.* TO $U; GRANT SELECT ON `%$SUFFIX`.* TO $U; GRANT SELECT ON `$DB`.* TO $U',
      {},
      'SELECT * FROM posts',
      'DELETE FROM posts',
    ],
    [
      'an exact grant that hides a wildcard',
      'GRANT SELECT, SHOW VIEW ON $EXACT.* TO $U; GRANT ALL ON `$DB%`.* TO $U',
      { access: 'read' },
      'DELETE FROM $OTHER.pages',
      'DELETE FROM posts',
    ],
    [
      'grants on a database and a table',
      'GRANT INSERT ON $EXACT.* TO $U; GRANT UPDATE ON $DB.posts TO $U',
      { privileges: ['INSERT'] },
      'UPDATE posts SET id = 2',
      'DELETE FROM posts',
    ],
  ])('keeps exactly its privileges with %s', async (_, grants, spec, allowed, denied) => {
    const { sql, user, workload, migrate, asOldUser } = await layout()
    await sql(`CREATE USER $U IDENTIFIED BY $PASSWORD; ${grants}`)
    const readGrants = async () =>
      JSON.stringify(await sql('SHOW GRANTS FOR $U')).replace(/ IDENTIFIED [^"]*/, '')
    const before = await readGrants()

    const migration = await migrate(workload())
    expect(await migration.entries()).toEqual([
      { name: 'web', username: user, adopt: true, dualPassword: true, ...spec, deliverTo: 'shop/web-login' },
    ])
    expect(await migration.follow()).toBeUndefined()
    expect(await readGrants()).toBe(before)
    await migration.asApplication(allowed)
    await expect(migration.asApplication(denied)).rejects.toThrow('denied')
    await expect(asOldUser('SELECT 1')).rejects.toThrow(REJECTED)
  })

  test('keeps its old password until finish, which preserves an edit to logins.yaml', async () => {
    const { sql, workload, migrate, asOldUser } = await layout()
    await sql('CREATE USER $U IDENTIFIED BY $PASSWORD; GRANT ALL ON $EXACT.* TO $U')
    const migration = await migrate(workload())
    const path = join(migration.folder, 'logins.yaml')
    const edited = (await readFile(path, 'utf8')).replace(
      /^spec:\n/m,
      '$&  # Edited.\n  rotation: {every: 720h}\n',
    )
    await writeFile(path, edited)

    expect(await migration.follow(migration.steps.slice(0, -1))).toBeUndefined()
    await asOldUser('SELECT * FROM posts')
    expect(await migration.command('finish')).toMatchObject({ code: 0 })
    const spec = {
      rotation: { every: '720h' },
      credentials: { names: [expect.any(String), expect.any(String)] },
    }
    expect(await migration.read('logins.yaml')).toMatchObject([{ spec }])
    expect(await readFile(path, 'utf8')).toContain('# Edited.')
    expect(migration.cluster.find('Login', 'shop', 'web-login')).toMatchObject({ spec })
    await migration.asApplication('SELECT * FROM posts')
    await expect(asOldUser('SELECT 1')).rejects.toThrow(REJECTED)
  })
}

function testHosts(layout: NewLayout): void {
  test("is copied to '%' only if that is accepted, with its TLS requirement and limits", async () => {
    const { sql, user, workload, migrate } = await layout()
    await sql(`CREATE USER $U@'10.%' IDENTIFIED BY $PASSWORD REQUIRE SSL WITH MAX_USER_CONNECTIONS 7;
      GRANT SELECT ON $EXACT.* TO $U@'10.%'; GRANT DELETE ON $OTHER.pages TO $U@'10.%'`)
    const stopped = await migrate(workload())
    expect(stopped).toMatchObject({ code: 1, files: {} })
    expect(stopped.text).toContain(`--accept any-host:${user}`)

    const migration = await migrate(workload(), [`--accept=any-host:${user}`])
    expect(await migration.follow()).toBeUndefined()
    await expect(migration.asApplication('SELECT 1')).rejects.toThrow('Access denied')
    const limit = await migration.asApplication('SELECT @@max_user_connections AS n', { usesTls: true })
    expect(limit).toEqual([{ n: 7 }])
    await migration.asApplication('SELECT * FROM posts; DELETE FROM $OTHER.pages', { usesTls: true })
  })

  test('at two hosts, the account that the pods match is copied, and finish locks both', async () => {
    const { sql, user, workload, migrate, asOldUser } = await layout()
    await sql(`CREATE USER $U@'127.%' IDENTIFIED BY $PASSWORD, $U@'%' IDENTIFIED BY $PASSWORD;
      GRANT SELECT ON $EXACT.* TO $U@'127.%'; GRANT ALL ON $EXACT.* TO $U@'%';
      GRANT DELETE ON $OTHER.pages TO $U@'%'; GRANT PROCESS ON *.* TO $U@'%'`)
    const expectPrivileges = async (run: (sql: string) => Promise<unknown>) => {
      await run('SELECT * FROM posts; DELETE FROM $OTHER.pages')
      await expect(run('DELETE FROM posts')).rejects.toThrow('denied')
      await expect(run('SHOW ENGINE INNODB STATUS')).rejects.toThrow('denied')
    }
    await expectPrivileges(asOldUser)

    const flags = [`--accept=any-host:${user}`]
    const divided = await migrate(
      [...workload({ podIP: '127.0.0.9' }), ...workload({ where: 'shop/jobs' })],
      flags,
    )
    expect(divided.code).toBe(1)
    expect(divided.text).toContain('with different privileges')

    const migration = await migrate(workload({ podIP: '127.0.0.9' }), flags)
    expect(await migration.follow()).toBeUndefined()
    await expectPrivileges(migration.asApplication)
    await expect(asOldUser('SELECT 1')).rejects.toThrow('locked')
    await sql("DROP USER $U@'127.%'")
    await expect(asOldUser('SELECT 1')).rejects.toThrow('locked')
  })

  test('reports the hosts of all users in one run', async () => {
    const [first, second] = [await layout(), await layout()]
    for (const { sql, user } of [first, second]) {
      await sql("CREATE USER $U@'10.%' IDENTIFIED BY $PASSWORD")
      await first.sql(`GRANT SELECT ON $EXACT.* TO ${user}@'10.%'`)
    }
    const objects = [
      ...first.workload(),
      ...second.workload({ where: 'shop/jobs', database: first.database }),
    ]
    const { stderr } = await first.migrate(objects)
    const flags = stderr.match(/any-host:\w+/g)?.map((id) => `--accept=${id}`)
    expect(await first.migrate(objects, flags)).toMatchObject({ strategies: ['replace', 'replace'] })
  })

  test('is not copied if an anonymous user would take the logins of the copy', async () => {
    const { sql, user, workload, migrate, forThisTest } = await layout()
    await sql("CREATE USER $U@'10.244.%' IDENTIFIED BY $PASSWORD; GRANT SELECT ON $EXACT.* TO $U@'10.244.%'")
    await forThisTest("CREATE USER ''@'10.%'", "DROP USER IF EXISTS ''@'10.%'")
    const { code, stderr } = await migrate(workload(), [`--accept=any-host:${user}`])
    expect(code).toBe(1)
    await sql(/DROP USER \S+`/.exec(stderr)?.[0] ?? 'no statement')
    expect(await migrate(workload(), [`--accept=any-host:${user}`])).toMatchObject({ code: 0 })
  })
}

function testCopies(layout: NewLayout): void {
  test('has the grants of every level, also on a name with a newline, and the roles', async () => {
    const { sql, workload, migrate, setDefaultRole } = await layout()
    await sql(`CREATE USER $U IDENTIFIED BY $PASSWORD; CREATE ROLE $U_outer; CREATE ROLE $U_inner; CREATE ROLE $U_spare;
      CREATE TABLE $OTHER.\`a\nb'\` (id int, hidden int); CREATE TABLE $OTHER.\`a b'\` (id int);
      CREATE PROCEDURE $OTHER.ping() DO 1; GRANT EXECUTE ON PROCEDURE $OTHER.ping TO $U;
      GRANT ALL ON \`$DB\`.* TO $U WITH GRANT OPTION; GRANT SELECT (id) ON $OTHER.\`a\nb'\` TO $U; GRANT PROCESS ON *.* TO $U;
      GRANT SELECT ON $OTHER.pages TO $U_inner; GRANT $U_inner TO $U_outer; GRANT $U_outer TO $U;
      GRANT DELETE ON $OTHER.pages TO $U_spare; GRANT $U_spare TO $U WITH ADMIN OPTION; ${setDefaultRole('$U_outer')}`)
    const migration = await migrate(workload(), ['--strategy=new'])
    expect(migration.strategies).toEqual(['replace'])
    expect(await migration.follow()).toBeUndefined()

    const { asApplication } = migration
    await asApplication("ALTER TABLE posts ADD title text; SELECT id FROM $OTHER.`a\nb'`; CALL $OTHER.ping()")
    await asApplication(
      'SHOW ENGINE INNODB STATUS; SELECT * FROM $OTHER.pages; GRANT SELECT ON `$DB`.* TO $U',
    )
    await asApplication('SET ROLE $U_spare; DELETE FROM $OTHER.pages')
    for (const denied of [
      'DELETE FROM $OTHER.pages',
      "SELECT hidden FROM $OTHER.`a\nb'`",
      "SELECT id FROM $OTHER.`a b'`",
    ])
      await expect(asApplication(denied)).rejects.toThrow('denied')
  })

  test('serves a second namespace, with the default role of the user that the first one keeps', async () => {
    const { sql, workload, migrate, setDefaultRole, isMysql, user } = await layout()
    await sql(`CREATE USER $U IDENTIFIED BY $PASSWORD; CREATE ROLE $U_role; GRANT SELECT ON $DB.posts TO $U_role;
      GRANT $U_role TO $U; ${setDefaultRole('$U_role')}`)
    const migration = await migrate([...workload(), ...workload({ where: 'blog/feed', podIP: '10.244.0.8' })])
    expect(migration.strategies.toSorted()).toEqual(['dual-password', 'replace'])
    const copy = (await migration.entries()).find(({ adopt }) => !adopt)
    expect(copy?.memberOf).toEqual(isMysql ? [`${user}_role`] : undefined)
    expect(await migration.follow()).toBeUndefined()
    for (const where of ['shop/deployment/web', 'blog/deployment/feed'])
      await migration.asApplication('SELECT * FROM posts', { where })
  })

  test('is not made if the order of creation decides between two wildcards', async () => {
    const { sql, workload, migrate, database } = await layout()
    await sql(
      'CREATE USER $U IDENTIFIED BY $PASSWORD; GRANT SELECT ON `cms%`.* TO $U; GRANT DELETE ON `cms_%`.* TO $U',
    )
    const { code, text } = await migrate(workload(), ['--strategy=new'])
    expect(code).toBe(1)
    expect(text).toContain(`overlap on ${database}`)
  })
}

function testReplacements(layout: NewLayout): void {
  test("an admin user's application becomes the owner, unless it uses another database", async () => {
    const { sql, workload, migrate, asOldUser, other, user } = await layout()
    await sql('CREATE USER $U IDENTIFIED BY $PASSWORD; GRANT ALL ON *.* TO $U WITH GRANT OPTION')
    const bystanders = [
      ...workload({ where: 'shop/both', podIP: '10.244.0.8', alsoUses: other }),
      ...workload({ where: 'shop/backup', podIP: '10.244.0.9', command: ['mysqldump'] }),
    ]
    const migration = await migrate([...workload(), ...bystanders])
    expect(await migration.entries()).toMatchObject([{ access: 'owner', deliverTo: 'shop/web-login' }])
    expect(migration.text).toContain(`shop/deployment/both: ${user} is an admin user, and also uses ${other}`)
    expect(migration.text).toContain(`shop/deployment/backup: ${user} is an admin user, and backups`)
    expect(await migration.follow()).toBeUndefined()
    expect((await migration.command('verify')).text).toContain('loses the powers of an admin user')
    await migration.asApplication('ALTER TABLE posts ADD title text')
    await expect(migration.asApplication('SELECT * FROM mysql.user')).rejects.toThrow('denied')
    await asOldUser('SELECT * FROM mysql.user')
  })

  test('both of two passwords are confirmed, and neither is replaced before finish', async () => {
    const { sql, workload, migrate, isMysql, connectAs, user } = await layout()
    const second = 'a second password of the user'
    await sql(
      isMysql
        ? `CREATE USER $U IDENTIFIED BY $PASSWORD; ALTER USER $U IDENTIFIED BY '${second}' RETAIN CURRENT PASSWORD`
        : `CREATE USER $U IDENTIFIED VIA mysql_native_password USING PASSWORD($PASSWORD) OR mysql_native_password USING PASSWORD('${second}')`,
    )
    await sql('GRANT SELECT ON $EXACT.* TO $U')
    const objects = [
      ...workload(),
      ...workload({ where: 'shop/jobs', podIP: '10.244.0.8', password: second }),
      ...workload({ where: 'blog/stranger', podIP: '10.244.0.9', password: 'a wrong password' }),
    ]
    expect((await migrate(objects, ['--strategy=keep'])).text).toContain('already has two passwords')
    const migration = await migrate(objects)
    expect(migration.strategies).toEqual(['replace'])
    expect(migration.text).toContain(`blog/deployment/stranger may use ${user}, but its password is wrong`)
    expect(await migration.follow()).toBeUndefined()
    await migration.asApplication('SELECT * FROM posts', { where: 'shop/deployment/jobs' })
    await expect(connectAs(user, second)).rejects.toThrow('locked')
  })

  test('with another plugin, a supported verifier confirms the password, and any other leaves it unknown', async () => {
    const { sql, workload, migrate, isMysql } = await layout()
    const method = isMysql
      ? 'WITH sha256_password BY $PASSWORD'
      : 'VIA unix_socket OR mysql_native_password USING PASSWORD($PASSWORD)'
    await sql(`CREATE USER $U IDENTIFIED ${method}; GRANT SELECT ON $EXACT.* TO $U`)
    const { text, strategies } = await migrate(workload())
    expect(text).toContain(
      isMysql ? 'its password cannot be checked' : 'uses the authentication plugin unix_socket',
    )
    expect(strategies).toEqual(isMysql ? [] : ['replace'])
  })

  test('with a second writer of the password, finish explains how to retire the user', async () => {
    const { sql, workload, migrate, user, asOldUser } = await layout()
    await sql('CREATE USER $U IDENTIFIED BY $PASSWORD; GRANT ALL ON $EXACT.* TO $U')
    const resources = [
      {
        kind: 'ExternalMariaDB',
        metadata: { namespace: 'db', name: 'main' },
        spec: { host: 'shop-db.db.svc' },
      },
      {
        kind: 'User',
        metadata: { namespace: 'db', name: 'app' },
        spec: { name: user, mariaDbRef: { name: 'main', kind: 'ExternalMariaDB' } },
      },
    ]
    const migration = await migrate([...workload(), ...resources])
    expect(migration.strategies).toEqual(['replace'])
    expect(await migration.follow()).toBeUndefined()
    expect((await migration.command('finish')).text).toContain('Delete the User db/app of mariadb-operator')
    await migration.asApplication('ALTER TABLE posts ADD title text')
    await asOldUser('SELECT 1')
  })
}

function testVerify(layout: NewLayout): void {
  test('reports skipped SQL, a gained privilege, a changed password and an anonymous user', async () => {
    const { sql, workload, migrate, other, forThisTest } = await layout()
    await sql(
      'CREATE USER $U IDENTIFIED BY $PASSWORD REQUIRE SSL; GRANT SELECT ON $EXACT.* TO $U; GRANT SELECT ON $OTHER.pages TO $U',
    )
    const migration = await migrate(workload(), ['--strategy=new'])
    const [{ username = 'web' } = {}] = await migration.entries()
    const expectFinding = async (finding: string) => {
      const { code, text } = await migration.command('verify')
      expect(text).toContain(finding)
      expect(code).toBe(1)
    }
    const isCompletion = ({ title }: { title: string }) => title.includes('the rest of their privileges')
    const stop = await migration.follow(migration.steps.filter((step) => !isCompletion(step)))
    expect(stop?.output).toContain(`${username} lacks SELECT on \`${other}\`.\`pages\``)
    expect(stop?.output).toContain(`${username} lacks REQUIRE SSL`)
    await migration.follow(migration.steps.filter(isCompletion))
    expect(await migration.command('verify')).toMatchObject({ code: 0 })

    await sql(`GRANT DELETE ON $OTHER.pages TO \`${username}\``)
    await expectFinding(`${username} gains DELETE on`)
    await forThisTest("CREATE USER ''@'10.%'", "DROP USER ''@'10.%'")
    await expectFinding("the pods would log in as ''@10.%")
    await sql(`ALTER USER \`${username}\` IDENTIFIED BY $PASSWORD`)
    await expectFinding('does not match the verifier')
  })

  test('reports code that depends on the old username, which keeps running once that user is locked', async () => {
    const { sql, workload, migrate, asOldUser, database } = await layout()
    await sql('CREATE USER $U IDENTIFIED BY $PASSWORD; GRANT ALL ON $EXACT.* TO $U')
    await asOldUser('CREATE VIEW summary AS SELECT COUNT(*) AS n FROM posts')
    await sql("CREATE VIEW $DB.mine AS SELECT id FROM $DB.posts WHERE SESSION_USER() LIKE 'app%'")
    const migration = await migrate(workload(), ['--strategy=new'])
    const stop = await migration.follow()
    expect(stop?.output).toContain(`is the definer of the view \`${database}\`.\`summary\``)
    expect(stop?.output).toContain(`other rows in the view \`${database}\`.\`mine\``)

    const rest = migration.steps.slice(migration.steps.findIndex(({ title }) => title === stop?.step) + 1, -1)
    expect(await migration.follow(rest)).toBeUndefined()
    const accepted = ['identity', 'row-security'].map((topic) => `--accept=${topic}:shop/web-login`)
    expect(await migration.command('finish', ...accepted)).toMatchObject({ code: 0 })
    await expect(asOldUser('SELECT 1')).rejects.toThrow('locked')
    expect(await migration.asApplication('SELECT * FROM summary')).toEqual([{ n: 0 }])
  })
}

function testClients(layout: NewLayout): void {
  test('a role without privileges in the database does not make its member a client', async () => {
    const { sql, workload, migrate, user, other, setDefaultRole } = await layout()
    await sql(`CREATE USER $U IDENTIFIED BY $PASSWORD; CREATE ROLE $U_role; GRANT ALL ON $OTHER.* TO $U_role;
      GRANT $U_role TO $U; ${setDefaultRole('$U_role')}`)
    const migration = await migrate(workload({ database: other }))
    expect(migration).toMatchObject({ code: 0, strategies: [] })
    expect(migration.text).not.toContain(`${user}@%`)
  })

  test.each([
    ['monitoring', 'PROCESS, REPLICATION CLIENT, SELECT'],
    ['replication', 'REPLICATION SLAVE, SELECT'],
  ])('a %s user is left alone unless --strategy keeps it', async (purpose, privileges) => {
    const { sql, workload, migrate, user } = await layout()
    await sql(`CREATE USER $U IDENTIFIED BY $PASSWORD; GRANT ${privileges} ON *.* TO $U`)
    const { text, strategies } = await migrate(workload())
    expect(text).toContain(`${user} is a ${purpose} user`)
    expect(strategies).toEqual([])
    expect((await migrate(workload(), [`--strategy=${user}=keep`])).strategies).toEqual(['dual-password'])
  })
}
