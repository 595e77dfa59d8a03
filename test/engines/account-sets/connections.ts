/** The way to the server, on every kind of server. */
import { readFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { createAuthority } from '../../support/certificates.ts'
import { newPassword } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { type Kit, OWNER } from './kit.ts'
import { startProxy } from './proxy.ts'

export function testConnections(kit: Kit): void {
  testTls(kit)
  testOutages(kit)
  if (kit.isPostgresql) return
  test('reports a server that runs a different engine', async () => {
    const { engine } = kit.server().endpoint
    const problem = await kit.problemOf({ engine: engine === 'mysql' ? 'mariadb' : 'mysql' })
    expect(problem?.message).toContain(`with the engine ${engine}`)
  })
}

function testTls(kit: Kit): void {
  const { asAdmin, isPostgresql, problemOf, server } = kit
  const ENCRYPTED = isPostgresql
    ? "SELECT ssl FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE usename = 'mintonce'"
    : undefined

  test('verify-full checks the CA and the hostname, verify-ca only the CA, and require neither', async () => {
    const stranger = await createAuthority(dirname(server().authority.certFile), 'stranger')
    const ca = await readFile(stranger.certFile, 'utf8')
    const rejected = { reason: 'CertificateRefused' }
    expect(await problemOf()).toBeUndefined()
    expect(await problemOf({ tls: { mode: 'verify-full', ca } })).toMatchObject(rejected)
    expect(await problemOf({ tls: { mode: 'verify-full' } })).toMatchObject(rejected)
    const otherName = await problemOf({ host: 'localhost' })
    expect(otherName).toMatchObject({ ...rejected, message: expect.stringContaining('verify-ca') })
    const onlyCa = { ...server().endpoint.tls, mode: 'verify-ca' } as const
    expect(await problemOf({ host: 'localhost', tls: onlyCa })).toBeUndefined()
    expect(await problemOf({ host: 'localhost', tls: { ...onlyCa, ca } })).toMatchObject(rejected)
    expect(await problemOf({ host: 'localhost', tls: { mode: 'require', ca } })).toBeUndefined()
  })

  test('require encrypts, and disable does not', async () => {
    if (ENCRYPTED === undefined) {
      await asAdmin("ALTER USER mintonce@'%' REQUIRE SSL")
      onTestFinished(async () => void (await asAdmin("ALTER USER mintonce@'%' REQUIRE NONE")))
      expect(await problemOf({ tls: { mode: 'require' } })).toBeUndefined()
      expect(await problemOf({ tls: { mode: 'disable' } })).toMatchObject({ reason: 'LoginRefused' })
      return
    }
    await eventually('earlier connections have ended', async () => (await asAdmin(ENCRYPTED)).length === 0)
    await problemOf({ tls: { mode: 'require' } })
    expect(await asAdmin(ENCRYPTED)).toEqual([{ ssl: true }])
    await problemOf({ tls: { mode: 'disable' } })
    expect(await asAdmin(ENCRYPTED)).toContainEqual({ ssl: false })
  })

  test('a client certificate replaces the password, and the status prints each missing GRANT', async () => {
    const username = 'by-certificate'
    await asAdmin(isPostgresql ? `CREATE USER "${username}"` : `CREATE USER '${username}'@'%' REQUIRE X509`)
    const pair = await server().authority.clientFor(username)
    const [cert, key] = [await readFile(pair.certFile, 'utf8'), await readFile(pair.keyFile, 'utf8')]
    const adminUser = { username, password: undefined, tls: { ...server().endpoint.tls, cert, key } }
    expect(await problemOf({ username, password: undefined })).toMatchObject({ reason: 'LoginRefused' })

    for (let missing = { postgresql: 1, mysql: 5, mariadb: 4 }[kit.engine]; missing > 0; missing--) {
      const problem = await problemOf(adminUser)
      expect(problem?.reason).toBe('NotPrepared')
      await asAdmin(/(CREATE ROLE|GRANT) .*;/.exec(problem?.message ?? '')?.[0] ?? '')
    }
    const user = kit.account({}, kit.open(adminUser))
    expect(await user.admits(await user.live())).toBe(true)
  })
}

function testOutages(kit: Kit): void {
  const { account, asAdmin, isPostgresql, open, problemOf, server } = kit

  test('a wrong password is reported, and not shown', async () => {
    expect(await problemOf({ password: newPassword() })).toMatchObject({
      reason: 'LoginRefused',
      message: expect.stringContaining('Check the Secret'),
    })
  })

  test('a lost connection is replaced within the same reconciliation, and a server that is down is reported', async () => {
    const proxy = await startProxy(server().endpoint.port)
    const database = open({ port: proxy.port })
    const user = account({}, database)
    await user.apply()
    proxy.disconnect()
    expect(await user.admits(await user.live())).toBe(true)

    proxy.cutsFrom = 0
    expect(await database.converge(OWNER, [user.desired()])).toMatchObject({
      problem: { reason: 'Unreachable' },
    })
    proxy.cutsFrom = Number.POSITIVE_INFINITY
    await user.apply()
  })

  test('sends no writes to a read-only server', async () => {
    const setReadOnly = (is: boolean) =>
      asAdmin(
        isPostgresql
          ? `ALTER ROLE mintonce SET default_transaction_read_only = ${is}`
          : `SET GLOBAL read_only = ${is}`,
      )
    const database = open()
    const user = account({}, database)
    const password = await user.mint()
    await setReadOnly(true)
    onTestFinished(async () => void (await setReadOnly(false)))
    expect(await database.converge(OWNER, [user.desired()])).toMatchObject({
      problem: {
        reason: 'ReadOnly',
        message: expect.stringContaining(isPostgresql ? 'default_transaction_read_only' : 'read_only'),
      },
    })
    expect(await user.admits(password)).toBe(false)
    await setReadOnly(false)
    await user.apply()
  })
}
