/** The curl example, on a cluster that has only what the quick start creates. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { GROUP } from '../support/control-plane/aggregated.ts'
import { registerApiService } from '../support/control-plane/api-service.ts'
import { startMintService } from '../support/control-plane/readme-cluster.ts'
import type { Anything } from '../support/kube.ts'
import type { BlockId } from '../support/pages/code.ts'
import { follow } from '../support/pages/follow.ts'
import type { RunningEntry } from '../support/processes/entry.ts'
import { type QuickStart, startQuickStart } from './quick-start.ts'

const PAGE = 'docs/mint-service/minting-with-curl.md'

let cluster: QuickStart
let entry: RunningEntry
beforeAll(async () => {
  cluster = await startQuickStart()
  entry = await startMintService(cluster.plane)
  await registerApiService(cluster.plane, entry.port, GROUP)
})
afterAll(async () => {
  await entry?.stop()
  await cluster?.stop()
})

/** Returns the status in the last response. */
async function paste(...blocks: readonly BlockId[]): Promise<Anything> {
  const page = await follow(PAGE, cluster.plane, (script) => `unset -f curl\n${script}`)
  onTestFinished(page.remove)
  const printed = await page.run(...blocks)
  return JSON.parse(printed.slice(printed.lastIndexOf('{"apiVersion"'))).status
}

test('curl mints a password for the practice account', async () => {
  expect(
    await paste('#pipelines-account', '#curl-serviceaccount', '#curl-from-laptop', '#curl-mint'),
  ).toMatchObject({
    username: 'web',
    password: expect.stringMatching(/^\w{32}$/),
    applied: false,
  })
})

test('curl mints a password that logs in to the database of the quick start, and revokes only its own', async () => {
  const status = await paste('#curl-team-role', '#curl-from-laptop', '#curl-team-mint')
  expect(await cluster.canLogIn(status)).toBe(true)

  const revoked = await paste('#curl-from-laptop', '#curl-team-mint', '#curl-team-revoke')
  expect([revoked.applied, revoked.password, revoked.username === status.username]).toEqual([
    true,
    undefined,
    false,
  ])
  expect(await cluster.canLogIn(status)).toBe(true)
})
