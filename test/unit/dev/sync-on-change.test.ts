import { expect, test, vi } from 'vitest'
import { createSyncOnChange } from '../../../dev/sync-on-change.ts'

test('syncs once per change, and only while the cluster has the development CRD', async () => {
  let labels = {}
  let resourceVersion = '1'
  const kube = async ({ url }: Request) =>
    Response.json(
      url.includes('/customresourcedefinitions/')
        ? { metadata: { labels } }
        : { items: [{ metadata: { resourceVersion } }] },
    )
  const sync = vi.fn(async () => true)
  const poll = createSyncOnChange(kube, sync)
  await poll()
  expect(sync).not.toHaveBeenCalled()

  labels = { 'credentials.cozystack.io/development': 'true' }
  await poll()
  await poll()
  expect(sync).toHaveBeenCalledOnce()

  labels = {}
  resourceVersion = '2'
  await poll()
  expect(sync).toHaveBeenCalledOnce()
})
