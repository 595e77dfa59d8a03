/** The SQL that the operator prints, on real servers. `test/unit/controllers/databases/remedy-list.test.ts` checks that none is missing. */
import { afterAll, beforeAll, describe, onTestFinished, test } from 'vitest'
import { FIELD_SERVERS } from '../support/databases/field.ts'
import type { DatabaseServer } from '../support/databases/server.ts'
import { createKit } from './account-sets/kit.ts'
import { HOST_CACHE_REMEDIES, startWithHostCache } from './remedies/host-cache.ts'
import { testManual } from './remedies/manual.ts'
import { MYSQL_REMEDIES } from './remedies/mysql.ts'
import { ADMIN_USER_REMEDIES } from './remedies/postgresql-admin-user.ts'
import { BYPASS_REMEDIES } from './remedies/postgresql-bypasses.ts'
import { LEVEL_REMEDIES } from './remedies/postgresql-levels.ts'
import { USER_REMEDIES } from './remedies/postgresql-users.ts'
import { appliesTo, followRemedy } from './remedies/remedy.ts'

describe.each(FIELD_SERVERS.map((each) => [each.name, each] as const))('%s', (_, { engine, start }) => {
  let server: DatabaseServer
  beforeAll(async () => {
    server = await start()
  })
  afterAll(() => server?.stop())
  const kit = createKit(engine, () => server)

  const remedies = kit.isPostgresql
    ? [...ADMIN_USER_REMEDIES, ...LEVEL_REMEDIES, ...BYPASS_REMEDIES, ...USER_REMEDIES]
    : MYSQL_REMEDIES
  for (const remedy of remedies)
    test(`the printed SQL is a lasting fix when ${remedy.title}`, async ({ skip }) => {
      skip(!(await appliesTo(kit, remedy)))
      await followRemedy(kit, remedy)
    })
  testManual(kit)
})

for (const remedy of HOST_CACHE_REMEDIES)
  test(`on ${remedy.only}, the printed SQL is a lasting fix when ${remedy.title}`, async () => {
    const server = await startWithHostCache(remedy.only)
    onTestFinished(server.stop)
    await followRemedy(
      createKit(remedy.only, () => server),
      remedy,
    )
  })
