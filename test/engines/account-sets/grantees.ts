/** Which users have a grant on a database that the operator cannot find. That decides whether they get its address. */
import { describe, expect, test } from 'vitest'
import { type Account, type Kit, OWNER } from './kit.ts'

export function testGrantees({ account, asAdmin, forThisTest, open }: Kit): void {
  async function survey(database: string, users: readonly Account[]) {
    const answer = await open({ database }).converge(
      OWNER,
      users.map((user) => user.desired()),
    )
    if ('problem' in answer) throw new Error(answer.problem.message)
    return answer
  }

  async function userWith(grant?: string): Promise<Account> {
    const user = account()
    await user.live()
    if (grant) await asAdmin(`GRANT ${grant} TO ${user.sql}`)
    return user
  }

  describe('a database that the operator cannot find', () => {
    test('has the users with a grant on it, on one of its tables or through a role', async () => {
      await forThisTest('CREATE ROLE sellers', 'DROP ROLE sellers')
      await asAdmin('GRANT SELECT ON sales.* TO sellers')
      const granted = [
        await userWith('SELECT ON sales.*'),
        await userWith('CREATE ON sales.orders'),
        await userWith('sellers'),
      ]
      const others = [await userWith(), await userWith('SELECT ON sales2.*')]
      expect(await survey('sales', [...granted, ...others])).toMatchObject({
        databaseState: 'hidden',
        usersWithGrant: granted.map(({ username }) => username),
      })
    })

    test('does not count a wildcard, which a misspelled name would match too', async () => {
      const users = [await userWith('SELECT ON `later_app`.*'), await userWith('SELECT ON `later%`.*')]
      expect((await survey('later_app', users)).usersWithGrant).toEqual([users[0]?.username])
      expect((await survey('later-app', users)).usersWithGrant).toEqual([])

      await forThisTest('GRANT SHOW VIEW ON laterapp.* TO mintonce', 'REVOKE ALL ON laterapp.* FROM mintonce')
      expect(await survey('laterapp', users)).toMatchObject({ databaseState: 'missing', usersWithGrant: [] })
    })

    test('counts % if the admin user can see that the database exists', async () => {
      await forThisTest(
        'GRANT SHOW DATABASES ON *.* TO mintonce',
        'REVOKE SHOW DATABASES ON *.* FROM mintonce',
      )
      await forThisTest('CREATE DATABASE depot_prod', 'DROP DATABASE depot_prod')
      const user = await userWith('SELECT ON `depot\\_%`.*')
      expect((await survey('depot_prod', [user])).usersWithGrant).toEqual([user.username])
      expect((await survey('depot_prdo', [user])).usersWithGrant).toEqual([])
      const unescaped = [await userWith('SELECT ON `depot_%`.*'), await userWith('SELECT ON `dep_t%`.*')]
      expect((await survey('depot_prod', unescaped)).usersWithGrant).toEqual([unescaped[0]?.username])
    })

    test("does not count the operator's own grant on a misspelled name", async () => {
      await forThisTest(
        'GRANT ALL ON slaes.* TO mintonce WITH GRANT OPTION',
        'REVOKE ALL ON slaes.* FROM mintonce',
      )
      const [own, manual] = [
        account({ privileges: ['SELECT'] }, open({ database: 'slaes' })),
        await userWith('SELECT ON slaes.*'),
      ]
      await own.live()
      expect(await survey('slaes', [own, manual])).toMatchObject({
        databaseState: 'missing',
        usersWithGrant: [manual.username],
      })
    })
  })
}
