import { expect, test } from 'vitest'
import { openDatabase } from '../../../../../controllers/operator/connections/open-database.ts'
import { createTeamWorld } from '../../../../support/in-memory/team-world.ts'
import { poolOf, serverInMemory } from '../server.ts'

/** An AccountSet with two accounts and a team. */
async function reconcile(ofServer: readonly string[], warning?: string) {
  const server = serverInMemory()
  server.overrides.survey = async () => ({ otherServers: 0, warnings: ofServer })
  const pool = poolOf(async () => server.connect())
  const world = createTeamWorld({
    privileges: {},
    openDatabase: (endpoint) => openDatabase({ ...endpoint, warning }, { pool }),
  })
  world.edit({ accounts: [{ name: 'jane' }, { name: 'web' }] })
  await world.settle()
  const warnings = [world.user('jane'), world.user('web'), world.team()].map((row) => row?.warnings)
  return { warnings, events: world.events.filter(({ reason }) => reason === 'UserWarning') }
}

test('a warning that every user has causes one Event', async () => {
  const { warnings, events } = await reconcile(['It expires.'])
  expect(warnings).toEqual([['It expires.'], ['It expires.'], ['It expires.']])
  expect(events).toMatchObject([{ note: 'orders.jane (and 2 more): It expires.' }])
})

test('only the first account has a warning about the whole AccountSet', async () => {
  const { warnings } = await reconcile([], 'Too many connections.')
  expect(warnings).toEqual([['Too many connections.'], undefined, undefined])
})
