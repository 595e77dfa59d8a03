/** An entry with two users, in a database that no other test uses. The operator has the least-privilege admin user. */

import { expect } from 'vitest'
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import { visible } from '../../../src/core/text.ts'
import { createShop, may } from './access-kit.ts'
import type { Account, Kit } from './kit.ts'

let entries = 0

/** The database has the table `prices`, which the access levels of PostgreSQL cannot use. */
export async function createEntry(kit: Kit, spec: Account['spec'], changes: Partial<Endpoint> = {}) {
  const shop = await createShop(kit, { createDatabase: true, ...changes })
  // Each name needs quotes.
  const [nameA, nameB] = [`it's "${++entries}\`-a`, `it's "${entries}\`-b`]
  const a = await shop.add({ ...spec, username: nameA, partner: nameB })
  const b = await shop.add({ ...spec, username: nameB, partner: nameA })
  await shop.apply()
  await shop.asAdmin('CREATE TABLE prices (id int, amount int)')

  const warnings = async (operator = shop.operator) =>
    (await shop.apply(operator)).flatMap((result) => result.warnings ?? [])

  /** The warning, as the status shows it. */
  async function finding(operator = shop.operator): Promise<string | undefined> {
    const found = (await warnings(operator)).filter((warning) => warning.includes('are unequal'))
    expect(found.length).toBeLessThan(2)
    return found.map(visible)[0]
  }

  /** Runs the script at the end of a message. */
  async function run(message = ''): Promise<void> {
    const [, database, sql] =
      /[Rr]un as an? (?:administrator|superuser)(?: in the database "(\w+)")?: (.*)/.exec(message) ?? []
    if (sql === undefined) throw new Error(`no SQL in: ${message}`)
    expect(database ?? shop.name).toBe(shop.name)
    await (database ? shop.asAdmin(sql) : kit.asAdmin(sql))
  }

  return {
    shop,
    a,
    b,
    warnings,
    finding,
    /** The `exclusiveAccess` of both users. */
    exclusive: async (operator = shop.operator) =>
      (await shop.apply(operator)).map(({ exclusiveAccess }) => exclusiveAccess),
    run,
    /** Changes the privileges in the entry. */
    edit(next: Account['spec']): void {
      for (const user of [a, b])
        user.spec = { ...next, username: user.username, partner: user.spec.partner ?? '' }
      shop.generation++
    },
    /** Expects a finding with this text, and that its SQL clears it. */
    async fix(...texts: readonly string[]): Promise<void> {
      const message = await finding()
      for (const text of texts) expect(message).toContain(text)
      await run(message)
      expect(await finding()).toBeUndefined()
    },
    /** Whether a new session of the user may run the statement. */
    async may(user: Account, sql: string): Promise<boolean> {
      const session = await shop.enter(user)
      return may(session, sql).finally(session.close)
    },
  }
}
