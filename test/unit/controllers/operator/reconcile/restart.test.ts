/** The warnings in the status while a new process has not inspected the database yet. */
import { expect, onTestFinished, test } from 'vitest'
import type { LevelReport, LevelReports } from '../../../../../controllers/databases/access.ts'
import { openDatabase } from '../../../../../controllers/operator/connections/open-database.ts'
import { RESYNC_MS } from '../../../../support/in-memory/operator-world.ts'
import { createTeamWorld } from '../../../../support/in-memory/team-world.ts'
import { poolOf, serverInMemory } from '../server.ts'

const LEVEL = { isReady: true, privileges: {} }
const WARNING = 'A table is hidden.'

/** An account, a team and one of its people have warnings from an inspection. Then the operator restarts. */
async function restartOperator() {
  const server = serverInMemory([])
  let inspection = Promise.withResolvers<LevelReports>()
  let waitMs = 600_000
  server.overrides = {
    findAccess: async () => ({ hasSeenDatabase: false, levels: { read: LEVEL, write: LEVEL, owner: LEVEL } }),
    prepare: () => inspection.promise,
  }
  const world = createTeamWorld({
    privileges: { access: 'read' },
    openDatabase(endpoint) {
      const database = openDatabase(endpoint, {
        pool: poolOf(server.connect),
        timing: { now: () => 0, waitMs },
      })
      onTestFinished(database.close)
      return database
    },
  })
  const jane = world.member('jane')
  const found: LevelReport = {
    warnings: [WARNING],
    missingRights: ['It cannot read t.'],
    bypasses: ['View'],
    warningsOfUsers: new Map([[jane.username, 'The user owns a table.']]),
  }
  const finishInspection = (report: LevelReport) => inspection.resolve({ read: report, write: report })
  async function resync(operator: Pick<typeof world, 'settle'>): Promise<void> {
    world.clock.aheadMs += RESYNC_MS
    await operator.settle()
  }

  world.edit({ accounts: [{ name: 'app', access: 'read' }] })
  finishInspection(found)
  await world.settle()
  jane.mint()
  await resync(world)
  expect([world.user('app')?.warnings, world.team()?.warnings?.length]).toEqual([[WARNING], 2])

  inspection = Promise.withResolvers()
  waitMs = 0
  world.events.length = 0
  const operator = world.startTeamProcess()
  return { world, found, finishInspection, operator, resync: () => resync(operator) }
}

test('a restart changes nothing in the status, and repeats no Event', async () => {
  const { world, found, finishInspection, operator, resync } = await restartOperator()
  const calls = [...(await operator.settle())]
  finishInspection(found)
  await new Promise(setImmediate)
  calls.push(...(await operator.settle()))
  const { status } = world.set()
  await resync()
  expect(calls).not.toContain('write status')
  expect([world.set().status, world.events]).toEqual([status, []])
})

test('the warnings disappear once the first inspection has not found them', async () => {
  const { world, finishInspection, resync } = await restartOperator()
  await resync()
  expect(world.user('app')).toMatchObject({ warnings: [WARNING], missingRights: 'It cannot read t.' })
  expect([world.user('app')?.bypasses, world.team()?.bypasses]).toEqual([['View'], ['View']])
  finishInspection({ warnings: [] })
  await new Promise(setImmediate)
  await resync()
  expect(JSON.stringify(world.set().status)).not.toMatch(/warning|missingRights|bypasses|awaitsInspection/i)
})

test('the warnings about an earlier spec are not kept', async () => {
  const { world, resync } = await restartOperator()
  world.edit({ server: { ...world.set().spec.server, database: 'other' } })
  await resync()
  expect(world.user('app')).not.toHaveProperty('warnings')
  expect(world.team()?.warnings ?? []).not.toContain(WARNING)
})
