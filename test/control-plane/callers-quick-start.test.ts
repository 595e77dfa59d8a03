/** The curl example, on a cluster that has only what the README's quick start creates. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { GROUP } from '../support/control-plane/aggregated.ts'
import { registerApiService } from '../support/control-plane/api-service.ts'
import { startFunction } from '../support/control-plane/readme-cluster.ts'
import type { Anything } from '../support/kube.ts'
import type { BlockId } from '../support/pages/code.ts'
import { follow } from '../support/pages/follow.ts'
import type { RunningEntry } from '../support/processes/entry.ts'
import { type QuickStart, startQuickStart } from './quick-start.ts'

const PAGE = 'docs/applications/minting-from-pipelines-and-code.md'

let cluster: QuickStart
let entry: RunningEntry
beforeAll(async () => {
  cluster = await startQuickStart()
  entry = await startFunction(cluster.plane)
  await registerApiService(cluster.plane, entry.port, GROUP)
})
afterAll(async () => {
  await entry?.stop()
  await cluster?.stop()
})

async function mintAfter(setup: readonly BlockId[], edit = (script: string) => script): Promise<Anything> {
  const page = await follow(PAGE, cluster.plane, (script) => `unset -f curl\n${edit(script)}`)
  onTestFinished(page.remove)
  await page.run(...setup)
  return JSON.parse(await page.run('#curl-from-laptop', '#curl-mint')).status
}

test('curl mints a password for the practice account', async () => {
  expect(await mintAfter(['#pipelines-account', '#curl-serviceaccount'])).toMatchObject({
    username: 'web',
    password: expect.stringMatching(/^\w{32}$/),
    applied: false,
  })
})

test('with the names of the quick start, the password logs in to its database', async () => {
  const status = await mintAfter(['#curl-serviceaccount'], (script) =>
    script.replaceAll('default', 'db').replaceAll('orders.web', 'orders.analysts'),
  )
  await expect.poll(() => cluster.canLogIn(status)).toBe(true)
})
