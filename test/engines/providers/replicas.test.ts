/** The replicas of Azure and Cloud SQL. */
import { mkdtempDisposable, readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { createAuthority } from '../../support/certificates.ts'
import { imitateAzurePostgresql, STANDBY_SLOT } from '../../support/databases/azure.ts'
import { imitateCloudSqlPostgresql } from '../../support/databases/cloud-sql.ts'
import { isAlive } from '../../support/databases/logins.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { HOST } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { type Account, createKit } from '../account-sets/kit.ts'
import { startProxy } from '../account-sets/proxy.ts'
import { asMaster, started } from './project.ts'

async function start(...options: Parameters<typeof startPostgresql>) {
  const server = await started(startPostgresql(...options))
  await asMaster(server, 'CREATE DATABASE my_app')
  const kit = createKit('postgresql', () => server)
  const open: typeof kit.open = (changes) => kit.open({ ...server.master, ...changes })
  const replaying = 'SELECT FROM pg_stat_replication WHERE replay_lsn IS NOT NULL'
  const untilStreaming = (count: number) =>
    eventually('the standbys stream', async () => (await server.asAdmin(replaying)).length === count)
  return { server, kit, open, untilStreaming }
}

async function connectTo(port: number, user: Account, password: string) {
  await eventually('the replica has the password', () => user.admits(password, { port }))
  return user.connect(password, { port })
}

test("does not warn of Azure's high-availability standby, but of a read replica", async () => {
  const { server, kit, open, untilStreaming } = await start('conda-forge', {
    imitate: imitateAzurePostgresql,
  })
  await started(server.startReplica({ slot: STANDBY_SLOT }))
  await untilStreaming(1)
  const user = kit.account({}, open())
  expect((await user.apply()).warnings).toBeUndefined()

  await started(server.startReplica({ slot: 'read_replica' }))
  await untilStreaming(2)
  expect((await user.apply()).warnings).toEqual([expect.stringContaining('knows of 1 replica')])
})

test('advises adding the CA of a replica, after which a revocation reaches it', async () => {
  const { server, kit, open } = await start('debian', { imitate: imitateCloudSqlPostgresql })
  await using folder = await mkdtempDisposable(join(tmpdir(), 'mintonce-ca.'))
  const authority = await createAuthority(folder.path, 'replica-ca')
  const { port } = await started(server.startReplica({ authority }))
  const openWith = (ca: string) => open({ replicas: [{ host: HOST, port }], tls: { mode: 'verify-ca', ca } })
  const { ca = '' } = server.endpoint.tls

  const user = kit.account({}, openWith(ca))
  const session = await connectTo(port, user, await user.live())
  const { warnings } = await user.apply()
  expect(warnings).toEqual([expect.stringContaining('Put the certificates of both CAs into the key ca.crt')])
  expect(warnings?.join()).not.toMatch(/to require|remove it/)

  user.revoke()
  const result = await user.apply(openWith(ca + (await readFile(authority.certFile, 'utf8'))))
  expect([result.warnings, await isAlive(session)]).toEqual([undefined, false])
})

test("warns if a read pool's address is listed in place of its nodes, and ends all sessions once the nodes are", async () => {
  const { server, kit, open, untilStreaming } = await start('debian', { imitate: imitateCloudSqlPostgresql })
  const [first, second] = [await started(server.startReplica()), await started(server.startReplica())]
  const pool = await startProxy(first.port)
  await untilStreaming(2)
  const openWith = (...listed: readonly { port: number }[]) =>
    open({ replicas: listed.map(({ port }) => ({ host: HOST, port })) })

  const user = kit.account({}, openWith(pool))
  const password = await user.live()
  const sessions = [await connectTo(first.port, user, password), await connectTo(second.port, user, password)]
  expect((await user.apply()).warnings).toEqual([expect.stringContaining('knows of 2 replica')])

  user.revoke()
  expect((await user.apply(openWith(first, second))).warnings).toBeUndefined()
  expect(await Promise.all(sessions.map(isAlive))).toEqual([false, false])
})
