/** The steps of docs/getting-started/quick-start.md. account-sets.test.ts calls them, because that file has the example's database. */
import { expect } from 'vitest'
import { retry } from '../../support/node/cluster.ts'
import type { Followed } from '../../support/pages/follow.ts'
import { expectSample } from '../samples.ts'

/** Expects the example to be running, with no person in its team yet. `hasSession` says whether Jane is logged in. */
export async function followTutorialForPeople(page: Followed, hasSession: () => Promise<boolean>) {
  expectSample(await page.run('#tutorial-install'), '#tutorial-install-output')
  // The example is already deployed. Repeating the commands must not replace the admin password.
  await expect(page.run('#tutorial-deploy')).rejects.toThrow('"orders-admin" already exists')
  expectSample(await page.run('#tutorial-start'), '#tutorial-start-output')
  await retry(async () => expectSample(await page.run('#tutorial-list'), '#tutorial-list-output'))

  expectSample(await page.run('#tutorial-mint'), '#tutorial-mint-output')
  expectSample(await page.run('#tutorial-verifier'), '#tutorial-verifier-output')
  expectSample(await page.run('#tutorial-psql'), '#tutorial-psql-output')
  expectSample(await page.run('#tutorial-history'), '#tutorial-history-output')

  expectSample(await page.run('#tutorial-role'), '#tutorial-role-output')
  expectSample(await retry(() => page.run('#tutorial-as-jane')), '#tutorial-as-jane-output')
  expectSample(await page.run('#tutorial-refused').catch(String), '#tutorial-refused-output')

  const session = page.run('#tutorial-session').catch(String)
  await retry(async () => expect(await hasSession()).toBe(true))
  expectSample(await page.run('#tutorial-revoke'), '#tutorial-revoke-output')
  expectSample(await session, '#tutorial-session-output')
}

export async function followTutorialRotation(page: Followed): Promise<void> {
  expectSample(await page.run('#tutorial-rotate'), '#tutorial-rotate-output')
}
