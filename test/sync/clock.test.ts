import { expect, test } from 'vitest'
import { noMetrics } from '../../src/core/metrics.ts'
import { parseHttpDate } from '../../src/core/text.ts'
import { createKube } from '../../src/k8s/adapter.ts'
import { sendOver } from '../../src/k8s/send.ts'
import { sweep } from '../../src/sync/sweep.ts'
import { BY, GRACE_MS } from '../helpers/sync-cluster.ts'
import { SECRETS, syncPlace, UNDECLARED_SINCE, users } from '../helpers/sync-place.ts'

test.each([3_600_000, -3_600_000])(
  'a replica whose clock is off by %i ms keeps the grace period',
  async (skew) => {
    const place = await syncPlace()
    const { deps } = place.services
    const now = () => deps.now() + skew
    const send = sendOver(async (request) => {
      const { body, status } = await place.way.fetch(request)
      return new Response(body, { status, headers: { Date: new Date(deps.now()).toUTCString() } })
    })
    const kube = createKube({ send, now, timeoutMs: 5000, reportingInstance: 'test', metrics: noMetrics })
    const swept = () => sweep({ ...place.services, kube, deps: { ...deps, now } }, { by: BY })
    await place.orders(users())
    await place.deployed()
    const { metadata, ...secret } = await place.put('old', { origin: 'NotIssued' })
    const annotations = { ...metadata.annotations, 'credentials.cozystack.io/release-uid': 'gone' }
    await place.admin.create(SECRETS, {
      ...secret,
      metadata: { name: 'postgres-gone.old.account', labels: metadata.labels, annotations },
    })

    expect(await swept()).toMatchObject({ value: { marked: 1, orphansDeleted: 0 } })
    expect((await place.secret('old')).metadata.annotations[UNDECLARED_SINCE]).toBe('2026-10-02T09:14:07Z')
    place.pass(GRACE_MS - 1000)
    expect(await swept()).toMatchObject({ value: { synced: 0, orphansDeleted: 0 } })
    place.pass(1000)
    expect(await swept()).toMatchObject({ value: { deleted: 1, orphansDeleted: 1 } })
  },
)

test.each(['', '2040', 'Invalid Date', 'soon GMT'])('the Date header %j is ignored', (text) => {
  expect(parseHttpDate(text)).toBeUndefined()
})
