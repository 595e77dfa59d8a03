/** The setup of the quick start: the operator has created the database, an application has `owner`, and a team has `read`. */
import { expect } from 'vitest'
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import { RECHECK_INTERVAL_MS } from '../../../controllers/operator/converge/preparation.ts'
import { newPassword } from '../../support/databases/server.ts'
import { RESYNC_MS } from '../../support/in-memory/operator-world.ts'
import { createTeamWorld } from '../../support/in-memory/team-world.ts'
import { createShop } from '../account-sets/access-kit.ts'
import type { Kit } from '../account-sets/kit.ts'

/** `changes` apply to the connections of the team's operator. In SQL, `$DB` stands for the name of the database. */
export async function createCompany(kit: Kit, changes: Partial<Endpoint> = {}) {
  const shop = await createShop(kit, { createDatabase: true })
  const account = await shop.add({ access: 'owner' })
  await shop.apply()
  const owner = await shop.enter(account)
  const fill = (sql: string) => sql.replaceAll('$DB', shop.name)
  const world = createTeamWorld({
    name: shop.name,
    privileges: { access: 'read' },
    openDatabase: () => shop.open(changes),
  })

  async function resync() {
    world.clock.aheadMs += RESYNC_MS
    await world.settle()
    const { state, message, warnings = [], bypasses = [], missingRights } = world.team() ?? {}
    expect(state, message).toBe('Applied')
    return { warnings, bypasses, missingRights }
  }

  return {
    shop,
    world,
    owner,
    resync,
    migrate: (sql: string) => owner.query(fill(sql)),
    asAdmin: (sql: string) => shop.asAdmin(fill(sql)),
    /** Lets the interval pass, and resolves to what the status then reports for the team. */
    inspect() {
      shop.clock.now += RECHECK_INTERVAL_MS
      return resync()
    },
    /** Mints a password for a team member, and logs in with it. */
    async logIn(person = 'jane') {
      const [member, password] = [world.member(person), newPassword()]
      await world.settle()
      member.mint(await kit.verifierOf(password))
      await world.settle()
      // A new password does not wait for a running inspection, which must not overlap with the test.
      await resync()
      return kit.connect(member.username, password, { database: shop.name })
    },
    /** Creates a user that mintonce does not manage, and logs in as it. */
    async addUser(suffix: string, options: string) {
      const login = { username: `${shop.name}_${suffix}`, password: newPassword() }
      await kit.asAdmin(`CREATE USER ${login.username} PASSWORD '${login.password}' ${fill(options)}`)
      return { ...login, session: await kit.connect(login.username, login.password, { database: shop.name }) }
    },
  }
}

export const NOTHING = { warnings: [], bypasses: [], missingRights: undefined }
