/** A second server with the same data: a replica, or one that was restored from a dump. */
import { expect, onTestFinished, test } from 'vitest'
import { isAlive } from '../../support/databases/logins.ts'
import type { DatabaseServer } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { IS_SOAK } from '../../support/soak.ts'
import { type Kit, OWNER } from './kit.ts'
import { startProxy } from './proxy.ts'

/** Run these first: a replica repeats, and a dump holds, all that earlier tests have done. */
export function testCopies(kit: Kit, startAnother: () => Promise<DatabaseServer>): void {
  // A new MySQL server is slow to set up.
  if (kit.engine === 'mysql' && !IS_SOAK) return
  testReplica(kit)
  if (kit.engine !== 'mariadb') testRestore(kit, startAnother)
}

function testReplica({ account, open, server }: Kit): void {
  test('counts and terminates sessions on a replica, and waits until the lock has replicated', async () => {
    const replica = await server().startReplica()
    const other = account()
    onTestFinished(async () => {
      await replica.stop()
      // MySQL and MariaDB notice that a replica has gone only when they next write to it.
      await eventually('the primary has lost its replica', async () => !(await other.apply()).warnings)
    })
    const { port } = replica
    // As through a headless Service, the primary is among them.
    const { host, port: primaryPort } = server().endpoint
    const replicas = [port, primaryPort].map((each) => ({ host, port: each }))
    const user = account({ countsSessions: true }, open({ replicas }))
    const password = await user.live()
    await eventually('the replica has the user', () => user.admits(password, { port }))
    expect(await open({ port }).converge(OWNER, [])).toMatchObject({ problem: { reason: 'ReadOnly' } })
    await user.connect(password, { port })
    await eventually('the session is counted', async () => (await user.apply()).sessions?.count === 1)
    expect(await user.apply()).not.toHaveProperty('warnings')
    expect((await user.apply(open())).warnings).toEqual([expect.stringContaining('knows of 1 replica')])

    await replica.pause()
    user.revoke()
    expect((await user.reconcile()).message).toContain('has not received the revocation')
    const late = await user.connect(password, { port })
    await replica.resume()
    await user.apply()
    expect([await isAlive(late), await user.admits(password, { port })]).toEqual([false, false])

    const next = await user.live()
    await eventually('the replica has the next password', () => user.admits(next, { port }))
  })
}

function testRestore(
  { account, isPostgresql, open, server }: Kit,
  startAnother: () => Promise<DatabaseServer>,
): void {
  test('applies all later changes to a server that was restored from a dump, even if it takes over the hostname', async () => {
    const privileges = isPostgresql ? { role: 'app' } : { privileges: ['SELECT'] }
    const [same, minted, revoked, added] = [
      account(privileges),
      account(privileges),
      account(privileges),
      account(privileges),
    ]
    const old = { same: await same.live(), minted: await minted.live(), revoked: await revoked.live() }
    const moved = account(privileges)
    const beforeMove = await moved.live()
    const dump = await server().dump()
    const later = { minted: await minted.live(), added: await added.live() }
    revoked.revoke()
    await revoked.apply()

    const restored = await startAnother()
    onTestFinished(restored.stop)
    await restored.restore(dump)
    const there = { port: restored.endpoint.port, database: 'my_app' }
    expect(await minted.admits(old.minted, there)).toBe(true)
    const session = await revoked.connect(old.revoked, there)

    // The dump has brought the first server's login.
    const database = open({ port: there.port, tls: restored.endpoint.tls })
    for (const user of [same, minted, revoked, added])
      expect(await user.apply(database)).not.toHaveProperty('warnings')
    expect(await same.admits(old.same, there)).toBe(true)
    expect(await minted.admits(old.minted, there)).toBe(false)
    expect(await minted.admits(later.minted, there)).toBe(true)
    expect(await revoked.admits(old.revoked, there)).toBe(false)
    expect(await isAlive(session)).toBe(false)
    expect(await added.admits(later.added, there)).toBe(true)

    // A blue/green switch: the name leads to the new server, and the old one keeps its connections.
    const name = await startProxy(server().endpoint.port)
    const kept = open({ port: name.port, tls: { mode: 'require' } })
    await moved.apply(kept)
    name.target = there.port
    const onGreen = await moved.connect(beforeMove, there)
    moved.revoke()
    await moved.apply(kept)
    expect([await moved.admits(beforeMove, there), await isAlive(onGreen)]).toEqual([false, false])
  })
}
