/** The rarer differences between the two users of an entry. `account-sets/servers.test.ts` runs the common ones. */
import { afterAll, beforeAll, describe } from 'vitest'
import { FIELD_SERVERS } from '../support/databases/field.ts'
import type { DatabaseServer } from '../support/databases/server.ts'
import { createKit } from './account-sets/kit.ts'
import { testMysqlEdgeCases } from './account-sets/unequal-users-mysql.ts'
import { testPostgresqlEdgeCases } from './account-sets/unequal-users-postgresql.ts'

describe.each(FIELD_SERVERS.map((each) => [each.name, each] as const))('%s', (_, { engine, start }) => {
  let server: DatabaseServer
  beforeAll(async () => {
    server = await start()
  })
  afterAll(() => server?.stop())
  const kit = createKit(engine, () => server)

  if (kit.isPostgresql) testPostgresqlEdgeCases(kit)
  else testMysqlEdgeCases(kit)
})
