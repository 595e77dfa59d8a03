/** An administrator drops the user of a revoked member. */
import { expect, test } from 'vitest'
import { RESYNC_MS } from '../../../../../support/in-memory/operator-world.ts'
import { DAY_MS } from '../../../../../support/in-memory/team-world.ts'
import { readyTeam, type TeamPlace } from './place.ts'

async function dropRevokedMember() {
  const world = await readyTeam()
  const jane = world.member('jane@example.org')
  for (const step of [jane.mint, jane.revoke]) {
    step()
    await world.settle()
  }
  world.db.users.delete(jane.username)
  world.clock.aheadMs += RESYNC_MS
  return { world, jane }
}

test.each<[string, (world: TeamPlace) => Promise<unknown>]>([
  ['a resync', (world) => world.settle()],
  ['a restart', (world) => world.startTeamProcess().settle()],
  [
    'a change of the team',
    (world) => {
      world.setTeam({ memberOf: ['writers'] })
      return world.settle()
    },
  ],
  [
    'a restore of the Secret, once its password has expired',
    (world) => {
      world.clock.aheadMs += DAY_MS
      world.store(world.member('jane@example.org').secret())
      return world.startTeamProcess().settle()
    },
  ],
])('the user stays dropped after %s', async (_, act) => {
  const { world, jane } = await dropRevokedMember()
  await act(world)
  expect([jane.user(), jane.isApplied()]).toEqual([undefined, true])
})

test('the next password creates the user, which is no repair', async () => {
  const { world, jane } = await dropRevokedMember()
  jane.mint()
  await world.settle()
  expect([jane.canLogIn(), world.set().status?.repairs]).toEqual([true, undefined])
})

test('a session that has outlasted the user is terminated', async () => {
  const { world, jane } = await dropRevokedMember()
  jane.openSession()
  await world.settle()
  expect([jane.hasSession(), jane.canLogIn()]).toEqual([false, false])
})

test('a password that is revoked before it is applied cannot be restored', async () => {
  const { world, jane } = await dropRevokedMember()
  jane.mint()
  const backup = jane.secret()
  jane.revoke()
  await world.settle()
  world.store(backup)
  await world.settle()
  expect(jane.canLogIn()).toBe(false)
})
