/** The differences between two users that only MySQL and MariaDB have. */
import { expect, test } from 'vitest'
import type { Kit } from './kit.ts'
import { createEntry } from './unequal-users-kit.ts'

export function testMysqlGrants(kit: Kit): void {
  test('copies grants at every level, in both directions', async () => {
    const { shop, a, b, fix, may } = await createEntry(kit, { access: 'read' })
    const role = `${shop.name}_auditors`
    // On MariaDB, only an administrator of a role can grant it.
    await kit.asAdmin(`CREATE ROLE ${role}; GRANT ${role} TO ${a.sql};
      SET DEFAULT ROLE ${role} ${kit.engine === 'mysql' ? 'TO' : 'FOR'} ${a.sql}`)
    await shop.asAdmin(`
      CREATE TABLE \`it's \`\`odd\` (\`a, b\` int); CREATE PROCEDURE tidy() DO 1; CREATE FUNCTION one() RETURNS int NO SQL RETURN 1;
      GRANT DELETE ON prices TO ${role};
      GRANT INSERT, CREATE VIEW ON prices TO ${a.sql}; GRANT UPDATE (\`a, b\`) ON \`it's \`\`odd\` TO ${a.sql};
      GRANT EXECUTE ON PROCEDURE tidy TO ${b.sql}; GRANT EXECUTE ON FUNCTION one TO ${b.sql};
      GRANT LOCK TABLES ON ${shop.sql}.* TO ${b.sql}; GRANT SELECT ON \`report%\`.* TO ${b.sql}; GRANT PROCESS ON *.* TO ${b.sql};
      GRANT ${kit.engine === 'mysql' ? 'XA_RECOVER_ADMIN ON *.*' : 'DELETE HISTORY ON prices'} TO ${b.sql}`)
    expect(await may(b, 'INSERT INTO prices VALUES (1, 1)')).toBe(false)

    await fix(`Only ${JSON.stringify(a.username)} has`, `Only ${JSON.stringify(b.username)} has`)
    const grantsOf = async ({ sql }: typeof a) =>
      (await kit.asAdmin(`SHOW GRANTS FOR ${sql}`))
        .map((row) => String(Object.values(row)[0]).replace(/-[ab]`@`%`.*/, ''))
        .sort()
    expect(await grantsOf(b)).toEqual(await grantsOf(a))
    expect(await may(b, 'INSERT INTO prices VALUES (1, 1); DELETE FROM prices')).toBe(true)
  })
}

export function testMysqlEdgeCases(kit: Kit): void {
  test("a grant on a routine is exclusive access, unless the user's own session has created that routine", async () => {
    const { shop, a, b, finding, exclusive, may } = await createEntry(kit, {
      privileges: ['SELECT', 'CREATE ROUTINE'],
    })
    expect(await may(a, 'CREATE PROCEDURE mine() DO 1')).toBe(true)
    expect(await finding()).toContain('PROCEDURE')
    expect(await exclusive()).toEqual([undefined, undefined])

    await shop.asAdmin(`CREATE PROCEDURE tidy() DO 1; GRANT EXECUTE ON PROCEDURE tidy TO ${a.sql}`)
    expect([await may(a, 'CALL tidy()'), await may(b, 'CALL tidy()')]).toEqual([true, false])
    expect(await exclusive()).toEqual([`EXECUTE on PROCEDURE ${shop.sql}.\`tidy\``, undefined])
  })

  test('ignores a grant that the other user has through its entry, until the entry drops it', async () => {
    const { shop, a, b, edit, finding, fix } = await createEntry(kit, { access: 'write' })
    b.revoke()
    await shop.asAdmin(`GRANT INSERT, UPDATE (amount) ON prices TO ${a.sql}`)
    expect(await finding()).toBeUndefined()
    edit({ access: 'read' })
    await fix('UPDATE (`amount`)', 'INSERT')
  })

  test('ignores an unescaped grant that the exact one hides, and removes it from both users', async () => {
    const database = 'unequal_wildcard'
    const { a, b, may, finding, warnings, run } = await createEntry(kit, { access: 'read' }, { database })
    await kit.asAdmin(`GRANT INSERT ON ${database}.* TO ${a.sql}`)
    expect(await may(a, 'INSERT INTO prices VALUES (1, 1)')).toBe(false)
    expect(await finding()).toBeUndefined()

    await kit.asAdmin(`GRANT INSERT ON ${database}.* TO ${b.sql}`)
    b.revoke()
    await run((await warnings()).find((warning) => warning.includes('wildcards')))
    await b.mint()
    expect(await warnings()).not.toContainEqual(expect.stringContaining('wildcards'))
  })
}
