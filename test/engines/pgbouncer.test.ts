/** How a real PgBouncer treats a user without a valid row. test/control-plane/pgbouncer.test.ts follows the manual. */
import { expect, onTestFinished, test } from 'vitest'
import { createPasswordCheck } from '../../cli/import/postgresql/password-check.ts'
import {
  asAdministrator,
  createLookupUser,
  iniIgnoringOptions,
  startPgbouncer,
} from '../support/databases/pgbouncer.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import { newPassword, runOnce } from '../support/databases/server.ts'
import { codeOf } from '../support/pages/code.ts'
import { createKit } from './account-sets/kit.ts'
import { createSet } from './account-sets/whole-reconciliation.ts'

/** The driver does not send an empty password, but SCRAM pads passwords with zero bytes. */
const EMPTY_PASSWORD = '\0'

test('an expired password, or an empty one, does not reach an open server connection', async () => {
  const server = await startPostgresql('conda-forge')
  onTestFinished(server.stop)
  await asAdministrator(server, codeOf('#pgbouncer-schema'))
  const pgbouncer = await startPgbouncer(server, { users: [await createLookupUser(server)] })
  onTestFinished(pgbouncer.stop)
  const kit = createKit('postgresql', () => server)
  const set = await createSet(kit, { endpoint: { poolerAuth: { user: 'pgbouncer' } } })
  const { password } = await set.mint()
  const runQuery = async (attempt: string) =>
    runOnce(await pgbouncer.connect(set.username, attempt), 'SELECT 1')
  await runQuery(password)

  await server.asAdmin(`ALTER ROLE ${set.username} VALID UNTIL '2020-01-01'`)
  await expect(runQuery(password), 'expired').rejects.toThrow('authentication failed')
  await expect(runQuery(EMPTY_PASSWORD), 'empty').rejects.toThrow('authentication failed')

  await server.asAdmin(`ALTER ROLE ${set.username} RENAME TO renamed`)
  await expect(runQuery(EMPTY_PASSWORD), 'renamed').rejects.toThrow('authentication failed')
  await server.asAdmin('DROP OWNED BY renamed; DROP ROLE renamed')
  await expect(runQuery(EMPTY_PASSWORD), 'dropped').rejects.toThrow('authentication failed')
  await expect(pgbouncer.connect('unknown', password)).rejects.toThrow('authentication failed')
})

test('import tells a wrong password from the right one through PgBouncer', async () => {
  const server = await startPostgresql('conda-forge')
  onTestFinished(server.stop)
  const app = { username: 'shop', password: newPassword() }
  await asAdministrator(server, `CREATE ROLE shop LOGIN PASSWORD '${app.password}'`)
  const { endpoint } = server
  const admin = { username: endpoint.username, password: `${endpoint.password}` }
  const pgbouncer = await startPgbouncer(server, { users: [admin, app], ini: iniIgnoringOptions(server, []) })
  onTestFinished(pgbouncer.stop)

  const host = { host: endpoint.host, port: pgbouncer.port }
  const check = createPasswordCheck({ endpoint, host }, 'postgres')
  expect(await check(app, true)).toBe(true)
  expect(await check({ ...app, password: newPassword() }, true)).toBe(false)
})
