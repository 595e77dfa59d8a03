/** The application requirement about `ALTER ROLE CURRENT_USER SET`, and its remedy in docs/databases/using-cloudnativepg.md. */
import { beforeAll, expect, test } from 'vitest'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import type { DatabaseServer } from '../../support/databases/server.ts'
import { codeOf } from '../../support/pages/code.ts'
import { createShop, superuserOf } from '../account-sets/access-kit.ts'
import { createKit } from '../account-sets/kit.ts'

const DEFAULT_PATH = '"$user", public'

let server: DatabaseServer
const kit = createKit('postgresql', () => server)
beforeAll(async () => {
  server = await startPostgresql('conda-forge')
  return server.stop
})

/** The two users of an entry with `access: owner`. */
async function startApplication(database: string, createDatabase: boolean) {
  const shop = await createShop(kit, { ...(await superuserOf(kit)), database, createDatabase })
  const [first, second] = [await shop.add({ access: 'owner' }), await shop.add({ access: 'owner' })]
  await shop.apply()
  return {
    remedy: codeOf('#roles-database-setting').replace(' app ', ` ${database} `),
    migrate: async (sql: string) => (await shop.enter(first)).query(sql),
    /** In a new session of each user, after a reconciliation. */
    async searchPaths() {
      await shop.apply()
      const sessions = [await shop.enter(first), await shop.enter(second)]
      return Promise.all(sessions.map(async ({ query }) => (await query('SHOW search_path'))[0]?.search_path))
    },
  }
}

test('ALTER ROLE CURRENT_USER SET has no effect on either user, and ALTER DATABASE applies to both', async () => {
  const { migrate, remedy, searchPaths } = await startApplication('created', true)
  await migrate('ALTER ROLE CURRENT_USER SET search_path = shop, public')
  expect(await searchPaths()).toEqual([DEFAULT_PATH, DEFAULT_PATH])
  await migrate(remedy)
  expect(await searchPaths()).toEqual(['shop, public', 'shop, public'])
})

test('if the role does not own the database, the owner has to run ALTER DATABASE', async () => {
  await server.asAdmin('CREATE DATABASE existing')
  const { migrate, remedy, searchPaths } = await startApplication('existing', false)
  await expect(migrate(remedy)).rejects.toThrow('must be owner of database')
  await server.asAdmin(remedy)
  expect(await searchPaths()).toEqual(['shop, public', 'shop, public'])
})
