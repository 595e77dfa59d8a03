/** "Using an install file or the Helm chart" in docs/platform/installing-on-a-platform.md. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { apply, kubectl, retry, secretValue, TENANT } from '../support/node/cluster.ts'
import { declareAccounts, openRelease, prepareApiService } from '../support/node/install.ts'
import { deployed, order } from '../support/node/platform.ts'
import type { Followed } from '../support/pages/follow.ts'

let page: Followed
let steps: Followed

beforeAll(async () => {
  page = await openRelease()
  steps = await prepareApiService()
})
afterAll(() => Promise.all([page?.remove(), steps?.remove()]))

test('pods that never start block nothing by default, and failing closed is optional and reversible', async () => {
  onTestFinished(async () => {
    await kubectl('delete --ignore-not-found -f', `${page.folder}/release/install-platform.yaml`)
    await order('Postgres', 'orders', ['web'])
  })
  const impatient = await openRelease((block) => block.replace('--timeout=3m', '--timeout=1s'))
  onTestFinished(impatient.remove)
  await apply([{ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'mintonce' } }])
  await kubectl('-n mintonce create quota no-pods --hard=pods=0')
  await impatient.run('#release-on-platform')
  await kubectl('create namespace tenant-leaving')
  await order('Postgres', 'orders', ['web', 'open'])
  await Promise.all([deployed('postgres-orders'), kubectl('delete namespace tenant-leaving --timeout=3m')])
  await expect(page.run('#release-failing-closed')).rejects.toThrow()

  await kubectl('-n mintonce delete quota,replicasets --all')
  await page.run('#release-on-platform')
  await retry(() => page.run('#release-failing-closed'))
  await declareAccounts(steps)
  await retry(() => order('Postgres', 'orders', ['web', 'seeded']))
  expect(await secretValue('postgres-orders.seeded.account')).toMatch(/^SCRAM/)

  await kubectl('-n mintonce delete deployment mintonce-apiserver --cascade=foreground')
  await expect(order('Postgres', 'orders', ['web'])).rejects.toThrow('failed calling webhook')
  await page.run('#apiservice-outage')
  await retry(() => order('Postgres', 'orders', ['web']))
  await kubectl(
    `-n ${TENANT} delete secret --ignore-not-found postgres-orders.seeded.account postgres-orders.open.account`,
  )
})
