/** "Back to 0.4.0" in docs/installation/upgrading-from-earlier-versions.md, for a database that a cloud's master user owns. */
import { expect, onTestFinished, test } from 'vitest'
import { setsIn } from '../../support/control-plane/account-set-place.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { type Login, runOnce } from '../../support/databases/server.ts'
import { codeOf } from '../../support/pages/code.ts'
import { buildReleases } from '../builds.ts'
import { startRealCluster } from '../control-plane.ts'
import { createAdminSecret, startOperator } from '../operator.ts'
import { SOON } from '../stored-server.ts'

const OLD = 'e474de5e'
await buildReleases([OLD])

const setFor = (database: string) => ({
  apiVersion: 'delivery.credentials.cozystack.io/v1alpha1',
  kind: 'AccountSet',
  metadata: { name: database, namespace: 'default' },
  spec: {
    server: { engine: 'postgresql', adminSecret: `${database}-admin`, database, owners: ['master'] },
    accounts: [{ name: `${database}-reader`, access: 'read' }],
  },
})

test("the guide's SQL keeps 0.4.0 from granting hidden tables and views of the catalog", {
  timeout: 600_000,
}, async () => {
  const cluster = await startRealCluster()
  onTestFinished(cluster.stop)
  const server = await startPostgresql('conda-forge', { imitatesRds: true })
  onTestFinished(server.stop)
  const { username, password } = server.master as Login
  const connect = (database: string) => server.connect(username, password, { database })
  async function readableIn(database: string): Promise<readonly unknown[]> {
    const client = await connect(database)
    const sql = `SELECT relname FROM pg_class, pg_roles r WHERE rolname = '${database}_read' AND relnamespace = 'public'::regnamespace
      AND has_table_privilege(r.oid, pg_class.oid, 'SELECT') ORDER BY 1`
    return (await client.query(sql).finally(client.close)).map(({ relname }) => relname)
  }

  // The second database does not get the SQL.
  const sets = [setFor('app'), setFor('control')]
  await cluster.install('today')
  for (const set of sets) {
    const { database } = set.spec.server
    await runOnce(await connect('postgres'), `CREATE DATABASE ${database}`)
    await runOnce(
      await connect(database),
      'CREATE TABLE orders (); CREATE TABLE salaries (); CREATE VIEW roles AS TABLE pg_authid',
    )
    await createAdminSecret(cluster.admin, set, {
      ...server,
      endpoint: { ...server.endpoint, username, password },
    })
  }
  await cluster.plane.apply(sets)
  const today = await startOperator(cluster, 'today', { sets })
  for (const database of ['app', 'control']) {
    await expect.poll(() => readableIn(database), SOON).toEqual(['orders', 'salaries'])
    await runOnce(await connect(database), `REVOKE ALL ON salaries FROM ${database}_read, ${database}_write`)
  }
  await runOnce(await connect('app'), codeOf('#rollback-keep-master-closed'))
  await today.stop()

  const old = await startOperator(cluster, OLD, { sets })
  onTestFinished(() => old.stop().then(() => undefined))
  await expect.poll(() => readableIn('control'), SOON).toEqual(['orders', 'roles', 'salaries'])
  // 0.4.0 words its warning differently, which shows that it has looked into the database.
  const readWarnings = async () =>
    (await cluster.admin.get(`${setsIn('default')}/app`)).status.users[0].warnings?.join()
  await expect.poll(readWarnings, SOON).toMatch(/^(?!.*psql).*cannot read/)
  expect(await readableIn('app')).toEqual(['orders'])
})
