/** On RDS and Azure, KILL is denied even to the master user, so all advice must name the provider's procedure. */
import { describe, expect, test } from 'vitest'
import { imitateAzureMysql } from '../../support/databases/azure.ts'
import { isAlive } from '../../support/databases/logins.ts'
import { startMysql } from '../../support/databases/mysql.ts'
import { scriptsIn } from '../../support/databases/printed-scripts.ts'
import { imitateRdsForMysql, WITHOUT_PERFORMANCE_SCHEMA } from '../../support/databases/rds.ts'
import type { Login } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { codeOf } from '../../support/pages/code.ts'
import { createKit } from '../account-sets/kit.ts'
import { asMaster, started } from './project.ts'

describe.each([
  ['mysql.rds_kill', imitateRdsForMysql],
  ['mysql.az_kill', imitateAzureMysql],
])('with %s', (procedure, imitate) => {
  async function setUp() {
    const server = await started(
      startMysql({ version: '8.4.2', flags: [WITHOUT_PERFORMANCE_SCHEMA], imitate }),
    )
    await asMaster(server, 'CREATE DATABASE my_app; CREATE PROCEDURE my_app.wait() DO SLEEP(900)')
    const kit = createKit('mysql', () => server)
    const user = kit.account({ username: 'jane', privileges: ['EXECUTE'] }, kit.open(server.master))
    return { server, kit, user, session: await user.connect(await user.live()) }
  }

  test('the printed SQL ends a session that hides in a stored procedure', async () => {
    const { server, user, session } = await setUp()
    const call = session.query('CALL my_app.wait()').catch(() => undefined)
    const sleeping = "SELECT 1 FROM information_schema.PROCESSLIST WHERE STATE = 'User sleep'"
    await eventually('the procedure runs', async () => (await server.asAdmin(sleeping)).length > 0)

    user.revoke()
    const { state, message = '' } = await user.reconcile()
    expect([state, scriptsIn(message)]).toEqual(['Pending', [expect.stringContaining(`CALL ${procedure}(`)]])
    await asMaster(server, scriptsIn(message).join())
    await call
    await user.apply()
    expect(await isAlive(session)).toBe(false)
  })

  test("the leak runbook's statements end a session", async () => {
    const { server, kit, session } = await setUp()
    const { username, password } = server.master as Login
    const master = await kit.connect(username, password)
    const query = codeOf('#leak-kill-procedure').replace('mysql.rds_kill', procedure)
    for (const { run } of await master.query(query)) await master.query(String(run))
    expect(await isAlive(session)).toBe(false)
  })
})
