/** The AccountSet of examples/account-sets/cloudnative-pg-18.yaml, on a server that is bootstrapped like its Cluster. */
import { expect, onTestFinished, test } from 'vitest'
import { isAlive } from '../support/databases/logins.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import { runOnce } from '../support/databases/server.ts'
import { readObjects } from '../support/pages/page.ts'
import { createKit } from './account-sets/kit.ts'

const [CLUSTER, ACCOUNT_SET] = await readObjects('examples/account-sets/cloudnative-pg-18.yaml')

test('the example works if PUBLIC cannot connect to any database', async () => {
  const server = await startPostgresql('conda-forge')
  onTestFinished(server.stop)
  const { account, asAdmin, open, problemOf } = createKit('postgresql', () => server)
  const { owner, database: ownDatabase, postInitApplicationSQL } = CLUSTER.spec.bootstrap.initdb
  const bootstrap = [
    // The test server has this user already, with privileges that the example does not give it.
    `DROP ROLE ${owner}`,
    `CREATE USER ${owner} PASSWORD '${server.endpoint.password}'`,
    `CREATE DATABASE ${ownDatabase} OWNER ${owner}`,
    ...postInitApplicationSQL,
    `REVOKE CONNECT ON DATABASE postgres, template1, ${ownDatabase} FROM PUBLIC`,
  ]
  for (const sql of bootstrap) await asAdmin(sql)
  expect(await problemOf()).toMatchObject({ reason: 'LoginRefused' })

  const { adminDatabase, database, createDatabase } = ACCOUNT_SET.spec.server
  const operator = open({ adminDatabase, database, createDatabase })
  const [web, jane] = [account({ access: 'owner' }, operator), account({ access: 'read' }, operator)]
  const application = await web.connect(await web.live(), { database })
  await runOnce(application, 'CREATE TABLE invoices AS SELECT 7 AS total')
  const password = await jane.live()
  const session = await jane.connect(password, { database })
  expect(await session.query('TABLE invoices')).toEqual([{ total: 7 }])

  jane.revoke()
  await jane.apply()
  expect([await jane.admits(password, { database }), await isAlive(session)]).toEqual([false, false])
})
