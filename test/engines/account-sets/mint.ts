/** A mint on a real server. test/unit/controllers/operator/converge/mint.test.ts has the order of its calls. */
import { expect, test } from 'vitest'
import { isAlive } from '../../support/databases/logins.ts'
import { type Kit, OWNER } from './kit.ts'

export function testMint({ account, open }: Kit): void {
  test('reads the Secret once to apply a password, and never sets one that has been superseded', async () => {
    const database = open()
    const user = account({}, database)
    const first = await user.live()
    const session = await user.connect(first)
    let reads = 0
    user.spec = {
      async reread() {
        reads++
        return user.secret.read()
      },
    }

    const second = await user.mint()
    const behind = user.desired()
    expect(await database.converge(OWNER, [behind])).toMatchObject({
      results: [{ state: 'Applied' }],
    })
    expect([reads, await user.admits(first), await user.admits(second)]).toEqual([1, false, true])

    const third = await user.live()
    await database.converge(OWNER, [behind])
    expect([await user.admits(second), await user.admits(third)]).toEqual([false, true])
    expect(await isAlive(session)).toBe(true)
  })
}
