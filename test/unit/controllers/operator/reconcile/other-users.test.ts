/** `status.otherUsers`, and the Event for a warning that ends with a long script. */
import { expect, test } from 'vitest'
import { Rejection } from '../../../../../controllers/databases/errors.ts'
import { RESYNC_MS } from '../../../../support/in-memory/operator-world.ts'
import { createTeamPlace, readyTeam } from './teams/place.ts'

test('the other users are counted at each resync, and never when applying a password', async () => {
  const world = await readyTeam()
  const counts = () => world.db.calls.filter((call) => call === 'findOtherUsers').length
  expect([world.set().status?.otherUsers, counts()]).toEqual([{ count: 1, names: ['postgres'] }, 1])

  world.clock.aheadMs += RESYNC_MS
  world.member('jane').mint()
  await world.reconcile()
  expect([world.set().status?.otherUsers?.count, counts()]).toEqual([1, 1])
  await world.settle()
  expect(counts()).toBe(2)
})

test('a denied query for the other users blocks nothing', async () => {
  const world = createTeamPlace()
  world.db.overrides.findOtherUsers = () => Promise.reject(new Rejection('Failed', 'Denied.'))
  await world.settle()
  expect([world.ready()?.status, world.set().status?.otherUsers]).toEqual(['True', undefined])
})

test('the status includes a long script in full, and the Event omits it', async () => {
  const world = createTeamPlace()
  const warning = `Run this: DO $$ BEGIN ${'GRANT SELECT ON t TO r; '.repeat(100)}END $$;`
  world.db.overrides.warnOfTeams = async () => [warning]
  await world.settle()
  expect([world.team()?.warnings, world.ready()?.message.endsWith(warning)]).toEqual([[warning], true])
  expect(world.events.at(-1)?.note).toBe(
    "orders.analysts: Run this: … The AccountSet's status has the whole message.",
  )
})
