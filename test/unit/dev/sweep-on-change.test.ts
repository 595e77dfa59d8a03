import { expect, test, vi } from 'vitest'
import { createSweepOnChange } from '../../../dev/sweep-on-change.ts'

test('sweeps once per change, and only while the cluster has the development CRD', async () => {
  let labels = {}
  let resourceVersion = '1'
  const kube = async ({ url }: Request) =>
    Response.json(
      url.includes('/customresourcedefinitions/')
        ? { metadata: { labels } }
        : { items: [{ metadata: { resourceVersion } }] },
    )
  const sweep = vi.fn(async () => true)
  const poll = createSweepOnChange(kube, sweep)
  await poll()
  expect(sweep).not.toHaveBeenCalled()

  labels = { 'credentials.cozystack.io/development': 'true' }
  await poll()
  await poll()
  expect(sweep).toHaveBeenCalledOnce()

  labels = {}
  resourceVersion = '2'
  await poll()
  expect(sweep).toHaveBeenCalledOnce()
})
