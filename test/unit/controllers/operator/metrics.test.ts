import { expect, test } from 'vitest'
import { createMetricsApp } from '../../../../controllers/operator/metrics.ts'
import { readyWorld } from '../../../support/in-memory/operator-world.ts'

test("counts a removed account until its Login's password is revoked", async () => {
  const world = await readyWorld([{ name: 'web', deliverTo: 'shop/orders' }, { name: 'jane' }])
  const app = createMetricsApp({ sets: () => [world.set()], isReady: () => true })
  async function countRemoved() {
    await world.reconcile()
    const metrics = await (await app.request('/metrics')).text()
    return /^mintonce_accountset_removed_accounts\{namespace="db",accountset="orders"\} (\d+)$/m.exec(
      metrics,
    )?.[1]
  }
  world.mint('web-a')
  world.mint('jane')
  expect(await countRemoved()).toBe('0')
  world.edit({ accounts: [] })
  expect(await countRemoved()).toBe('1')
  world.revoke('web-a')
  expect(await countRemoved()).toBe('0')
})
