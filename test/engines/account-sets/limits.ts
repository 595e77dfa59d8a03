/** The limits that a server or a proxy puts on the admin user. The pool closes a connection of its own only for a `ConnectionLimit`. */
import { expect, onTestFinished, test } from 'vitest'
import { ConnectionLimit, NoFreeConnection } from '../../../controllers/databases/errors.ts'
import { SERVERS } from '../../../controllers/databases/index.ts'
import { newPassword } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { type Kit, OWNER } from './kit.ts'
import { startProxy } from './proxy.ts'

let users = 0

/** Takes locks until the server has no room for another. They last as long as the session. */
const FILL_LOCK_TABLE = `DO $$ BEGIN
  FOR key IN 1..1000000 LOOP PERFORM pg_advisory_lock(key); END LOOP;
EXCEPTION WHEN out_of_memory THEN END $$`

/** Clears CLIENT_MULTI_STATEMENTS in a login, which is the only packet with the sequence number 1. */
function withoutMultiStatements(data: Buffer): Buffer {
  if (data[3] === 1) data.writeUInt8(data.readUInt8(6) & ~1, 6)
  return data
}

export function testLimits(kit: Kit): void {
  const { account, asAdmin, isPostgresql, open, server } = kit

  /** Another admin user for each test, because MySQL counts by user. */
  async function createAdminUser(limit: string) {
    const login = { username: `limited${++users}`, password: newPassword() }
    await asAdmin(`${kit.createUser(login.username, login.password)} ${limit}`)
    if (!isPostgresql) await asAdmin(`GRANT ALL ON *.* TO ${login.username} WITH GRANT OPTION`)
    const endpoint = { ...server().endpoint, ...login }
    async function connect(): Promise<void> {
      onTestFinished((await SERVERS[kit.engine].connect(endpoint, endpoint)).close)
    }
    const follow = (message = '') =>
      asAdmin(`ALTER USER ${login.username} ${/WITH MAX[\w ]+/.exec(message)?.[0]}`)
    return { login, connect, follow }
  }

  test('a limit on concurrent connections is a ConnectionLimit', async () => {
    const { connect } = await createAdminUser(
      isPostgresql ? 'CONNECTION LIMIT 1' : 'WITH MAX_USER_CONNECTIONS 1',
    )
    await connect()
    await expect(connect()).rejects.toBeInstanceOf(ConnectionLimit)
  })

  if (isPostgresql) {
    test("the admin database's limit is not the admin user's", async () => {
      const { connect } = await createAdminUser('')
      await kit.forThisTest(
        'ALTER DATABASE postgres CONNECTION LIMIT 0',
        'ALTER DATABASE postgres CONNECTION LIMIT -1',
      )
      const error = await connect().catch((thrown) => thrown)
      expect(error.constructor).toBe(NoFreeConnection)
      expect(error.message).toContain('Raise its CONNECTION LIMIT')
    })

    test('a full lock table is named on a new connection and on an open one, and its remedy works', async () => {
      const [user, holder] = [account(), account()]
      const password = await user.live()
      const session = await holder.connect(await holder.live())
      const database = open()
      await user.apply(database)
      await session.query(FILL_LOCK_TABLE)

      user.revoke()
      const message = expect.stringMatching(/lock table is full.*Stop the client.*max_locks_per_transaction/)
      expect(await kit.problemOf()).toEqual({ reason: 'Unreachable', message })
      expect(await database.converge(OWNER, [user.desired()])).toEqual({
        problem: { reason: 'TimedOut', message },
      })

      session.close()
      await eventually('the server accepts logins', async () => (await kit.problemOf()) === undefined)
      await user.apply(database)
      expect(await user.admits(password)).toBe(false)
    })
    return
  }

  test('a proxy that allows only one statement in a query is named, and its remedy works', async () => {
    const proxy = await startProxy(server().endpoint.port)
    const throughProxy = { port: proxy.port, tls: { mode: 'disable' } } as const
    proxy.edit = withoutMultiStatements
    const problem = await kit.problemOf(throughProxy)
    expect(problem?.message).toMatch(
      /several statements in one query.*Allow multi-statement.*server\.clientHost/,
    )
    expect(problem?.message).not.toMatch(/syntax|admin-user/)

    proxy.edit = (data) => data
    const user = account({}, open(throughProxy))
    expect(await user.admits(await user.live())).toBe(true)
  })

  test('after the last login of the hour, the open connection still locks revoked users', async () => {
    const { login, follow } = await createAdminUser('WITH MAX_CONNECTIONS_PER_HOUR 1')
    const database = open(login)
    const accounts = [account({}, database), account({}, database)]
    const passwords: string[] = []
    for (const user of accounts) passwords.push(await user.live())

    let message: string | undefined
    for (const [index, user] of accounts.entries()) {
      user.revoke()
      const answer = await database.converge(OWNER, [user.desired()])
      expect(await user.admits(passwords[index] ?? '')).toBe(false)
      message = 'problem' in answer ? answer.problem.message : undefined
    }
    await follow(message)
    for (const user of accounts) await user.apply()
  })

  test.each(['MAX_QUERIES_PER_HOUR', 'MAX_UPDATES_PER_HOUR'])(
    'the status says how to remove %s',
    async (limit) => {
      const { login, follow } = await createAdminUser(`WITH ${limit} 1`)
      const database = open(login)
      const user = account({}, database)
      await user.mint()
      const answer = await database.converge(OWNER, [user.desired()])
      expect(answer).toMatchObject({ problem: { reason: 'NotPrepared' } })
      await follow('problem' in answer ? answer.problem.message : undefined)
      await user.apply()
    },
  )
}
