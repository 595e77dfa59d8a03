/** Deadlines and records follow the API server's clock, whatever the pod's says. */
import { describe, expect, test } from 'vitest'
import { fullSync } from '../../../../src/platform/full-sync.ts'
import { declare, KEY } from '../../../contract/suite/self-declared.ts'
import { startMintService } from '../../../support/in-memory/running-mint-service.ts'
import { syncCluster, TENANT } from '../../../support/in-memory/sync-cluster.ts'
import type { Anything } from '../../../support/kube.ts'

const WEB = `namespaces/${TENANT}/credentials/web`
const NOW = '2026-10-02T09:14:07Z'
const FIVE_MINUTES = { issuedAt: NOW, expiresAt: '2026-10-02T09:19:07Z' }

async function start() {
  const cluster = await syncCluster()
  await declare({ admin: cluster.admin, namespace: TENANT } as Anything, 'web')
  const { now } = cluster.services.deps
  async function fetch(request: Request) {
    const { body, status } = await cluster.way.fetch(request)
    return new Response(body, { status, headers: { Date: new Date(now()).toUTCString() } })
  }
  async function pod(aheadMs: number) {
    const running = await startMintService(cluster, { fetch, now: () => now() + aheadMs })
    const mint = async () => (await running.call(`${WEB}/mint`, { expirationSeconds: 300 })).status
    return { ...running, mint }
  }
  return { ...cluster, pod }
}

describe.each([600_000, -600_000])('a pod whose clock is %i ms ahead', (aheadMs) => {
  test("writes the API server's times in its first mint, without another call", async () => {
    const { pod, admin } = await start()
    const [wrong, right] = [await pod(aheadMs), await pod(0)]
    expect(await wrong.mint()).toMatchObject(FIVE_MINUTES)
    const events = async () => (await admin.get(`/apis/events.k8s.io/v1/namespaces/${TENANT}/events`)).items
    await expect.poll(events).toMatchObject([{ eventTime: '2026-10-02T09:14:07.000000Z' }])
    expect(wrong.warnings).toEqual([
      { event: 'clock_differs', serverAheadSeconds: -aheadMs / 1000, isFollowed: true },
    ])

    expect(await right.mint()).toMatchObject(FIVE_MINUTES)
    await expect.poll(events).toHaveLength(2)
    expect([right.way.calls().length, right.warnings]).toEqual([wrong.way.calls().length, []])
  })

  test.each(['running', 'new'])(
    'shows and revokes a password by its expiry time, in a %s process',
    async (age) => {
      const { pod, pass } = await start()
      await (await pod(0)).mint()
      const running = await pod(aheadMs)
      const next = async () => (age === 'new' ? pod(aheadMs) : running)
      const isOverdue = async () => (await (await next()).call(WEB)).status.password.overdue
      const expired = async () => (await (await next()).scan()).expired
      pass(299_000)
      expect([await isOverdue(), await expired()]).toEqual([undefined, 0])
      pass(1000)
      expect([await isOverdue(), await expired()]).toEqual([true, 1])
      expect((await running.call(WEB)).status.password).toMatchObject({
        origin: 'Revoked',
        at: FIVE_MINUTES.expiresAt,
      })
    },
  )

  test("reports the API server's time of a scan, which an alert compares with the present", async () => {
    const { scan, scans } = await (await start()).pod(aheadMs)
    await scan()
    expect(scans.at(-1)).toMatchObject({ isComplete: true, at: Date.parse(NOW) })
  })

  test("records a seed at the API server's time, which a sync compares with the release's", async () => {
    const { pod, order, admin } = await start()
    await order('orders', ['web'])
    const { services } = await pod(aheadMs)
    expect(await fullSync(services, { later: () => undefined })).toMatchObject({
      value: { sweep: { created: 1 } },
    })
    const { metadata } = await admin.get(`/api/v1/namespaces/${TENANT}/secrets/postgres-orders.web.account`)
    expect(JSON.parse(metadata.annotations[`${KEY}history`])).toMatchObject([{ at: NOW }])
  })
})
