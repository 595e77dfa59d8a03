/** Admin Secrets whose values start with a byte order mark, through the operator's whole reconciliation. */
import { expect, test } from 'vitest'
import { newPassword } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { createWorld, secretWith } from '../../support/in-memory/operator-world.ts'
import { createShop, superuserOf } from './access-kit.ts'
import type { Kit } from './kit.ts'

const MARK = '\ufeff'

export function testAdminSecret(kit: Kit): void {
  /** Resolves to the status of the one account, and to the address in its Secret. */
  async function reconcile(name: string, values: Readonly<Record<string, string>>) {
    const { engine, host, port } = kit.server().endpoint
    const world = createWorld([{ name: 'web', username: `${name}_web`, access: 'owner' }], name, kit.open)
    world.store(secretWith('marked', values))
    const server = {
      engine,
      host,
      port,
      adminSecret: 'marked',
      createDatabase: true,
      tls: { mode: 'require' },
    }
    world.edit({ server })
    await eventually('the account is applied', async () => {
      await world.reconcile()
      return world.user('web')?.state === 'Applied'
    })
    return {
      warnings: world.user('web').warnings ?? [],
      secret: JSON.stringify(world.secrets.get(`${name}.web.account`).metadata),
    }
  }

  test('a byte order mark in the admin Secret creates no misnamed database', async () => {
    const { username, password } = await superuserOf(kit)
    const shop = await createShop(kit, { username, password })
    const { warnings } = await reconcile(shop.name, {
      username: MARK + username,
      password,
      dbname: MARK + shop.name,
    })
    const misnamed = await createShop(kit, { username, password, database: MARK + shop.name })
    expect([await shop.exists(), await misnamed.exists()]).toEqual([true, false])
    expect(warnings.join()).not.toContain('byte order mark')
  })

  test('a database and an admin user that already have a byte order mark in their names stay in use', async () => {
    const adminUser = await superuserOf(kit)
    const shop = await createShop(kit, adminUser)
    const misnamed = await createShop(kit, { ...adminUser, database: MARK + shop.name, createDatabase: true })
    await misnamed.reconcile()
    const admin = { username: `${MARK}${shop.name}_admin`, password: newPassword() }
    await kit.asAdmin(
      kit.isPostgresql
        ? `CREATE USER "${admin.username}" SUPERUSER PASSWORD '${admin.password}'`
        : `CREATE USER '${admin.username}' IDENTIFIED BY '${admin.password}'; GRANT ALL ON *.* TO '${admin.username}' WITH GRANT OPTION`,
    )

    const { warnings, secret } = await reconcile(shop.name, { ...admin, dbname: misnamed.name })
    expect(await shop.exists()).toBe(false)
    expect(secret).toContain(`/${encodeURIComponent(misnamed.name)}`)
    expect(warnings).toContainEqual(expect.stringContaining('byte order mark'))
  })
}
