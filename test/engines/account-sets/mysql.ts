/** What only MySQL and MariaDB have. */
import { expect, onTestFinished, test } from 'vitest'
import { isAlive } from '../../support/databases/logins.ts'
import { eventually } from '../../support/eventually.ts'
import type { Account, Kit } from './kit.ts'
import { startProxy } from './proxy.ts'

export function testMysql(kit: Kit): void {
  testPrivileges(kit)
  testWaysIn(kit)
  if (kit.engine === 'mysql') testOnlyMysql(kit)
}

async function may(user: Account, password: string, sql: string): Promise<boolean> {
  const session = await user.connect(password)
  return session.query(sql).then(
    () => true,
    (error: Error) => (/denied/.test(error.message) ? false : Promise.reject(error)),
  )
}

function testPrivileges({ account, asAdmin, open }: Kit): void {
  test('grants, repairs and revokes privileges on one database', async () => {
    await asAdmin('CREATE DATABASE myxapp; CREATE TABLE myxapp.t (a INT); CREATE TABLE my_app.t (a INT)')
    const user = account({ privileges: ['select', 'INSERT'] })
    const password = await user.live()
    await asAdmin(`REVOKE SELECT ON \`my\\_app\`.* FROM ${user.sql}`)
    expect(await user.apply()).not.toHaveProperty('warnings')
    expect(await may(user, password, 'SELECT * FROM my_app.t; INSERT INTO my_app.t VALUES (1)')).toBe(true)
    expect(await may(user, password, 'SELECT * FROM myxapp.t')).toBe(false)

    user.spec = { privileges: ['SELECT'] }
    await user.apply()
    expect(await may(user, password, 'INSERT INTO my_app.t VALUES (1)')).toBe(false)
    expect(await may(user, password, 'SELECT * FROM my_app.t')).toBe(true)
  })

  test('the status prints a missing GRANT, and % in a name is escaped', async () => {
    await asAdmin('CREATE DATABASE `a%``?`; CREATE DATABASE `ab``?`')
    const user = account({ privileges: ['SELECT'] }, open({ database: 'a%`?' }))
    const password = await user.mint()
    const { state, message = '' } = await user.settle()
    expect(state).toBe('Failed')
    await asAdmin(/GRANT SELECT .*;/.exec(message)?.[0] ?? '')
    await user.apply()
    expect([await may(user, password, 'USE `a%``?`'), await may(user, password, 'USE `ab``?`')]).toEqual([
      true,
      false,
    ])
  })

  test('a view still works after its definer is revoked', async () => {
    const [definer, reader] = [account({ privileges: ['ALL'] }), account({ privileges: ['SELECT'] })]
    const session = await definer.connect(await definer.live(), { database: 'my_app' })
    await session.query('CREATE TABLE viewed (a INT); CREATE VIEW v AS SELECT * FROM viewed')
    definer.revoke()
    await definer.apply()
    expect(await may(reader, await reader.live(), 'SELECT * FROM my_app.v')).toBe(true)
  })
}

function testWaysIn({ account, asAdmin, engine }: Kit): void {
  test('rejects a username that also exists at another host', async () => {
    const user = account({ adopt: true })
    await asAdmin(`CREATE USER '${user.username}'@'10.%' IDENTIFIED BY 'earlier'`)
    expect(await user.settle()).toMatchObject({
      state: 'Failed',
      message: expect.stringContaining('another host'),
    })
  })

  test('reverts a changed, expired or secondary password', async () => {
    const user = account()
    const password = await user.live()
    const second =
      engine === 'mysql'
        ? `IDENTIFIED BY 'own'; ALTER USER ${user.sql} IDENTIFIED BY '${password}' RETAIN CURRENT PASSWORD`
        : `IDENTIFIED VIA mysql_native_password USING PASSWORD('own') OR mysql_native_password USING PASSWORD('${password}')`
    for (const edit of ["IDENTIFIED BY 'own'", second, 'PASSWORD EXPIRE']) {
      await asAdmin(`ALTER USER ${user.sql} ${edit}`)
      if (edit !== 'PASSWORD EXPIRE') expect(await user.admits('own'), edit).toBe(true)
      await user.apply()
      expect(await user.admits('own'), edit).toBe(false)
      expect(await isAlive(await user.connect(password)), edit).toBe(true)
    }
  })
}

function testOnlyMysql({ account, asAdmin, open, server }: Kit): void {
  test('memberOf roles are active in a new session, and can be revoked', async () => {
    const user = account({ memberOf: ['app'] })
    const password = await user.live()
    await asAdmin(`ALTER USER ${user.sql} DEFAULT ROLE NONE`)
    await user.apply()
    expect(await may(user, password, 'USE my_app')).toBe(true)

    await asAdmin('CREATE ROLE readers')
    user.spec = { memberOf: ['readers'] }
    await asAdmin(/GRANT `readers`.*;/.exec((await user.settle()).message ?? '')?.[0] ?? '')
    await user.apply()
    expect(await may(user, password, 'USE my_app')).toBe(false)
  })

  test('a login that stalls after the server has read the old verifier cannot finish', async () => {
    const user = account()
    const proxy = await startProxy(server().endpoint.port)
    // The third message of a first login is the password.
    proxy.holdsFrom = 3
    const login = user.connect(await user.live(), { port: proxy.port }).catch(() => undefined)
    await eventually('the login stalls', async () => proxy.isHolding())
    user.revoke()
    await user.apply()
    proxy.release()
    expect(await login).toBeUndefined()
  })

  test('with partial_revokes, a name has no wildcards to escape', async () => {
    await asAdmin('SET GLOBAL partial_revokes = ON')
    onTestFinished(async () => void (await asAdmin('SET GLOBAL partial_revokes = OFF')))
    await asAdmin("CREATE DATABASE new_app; GRANT SELECT ON new_app.* TO mintonce@'%' WITH GRANT OPTION")
    const user = account({ privileges: ['SELECT'] }, open({ database: 'new_app' }))
    expect(await may(user, await user.live(), 'USE new_app')).toBe(true)
  })
}
