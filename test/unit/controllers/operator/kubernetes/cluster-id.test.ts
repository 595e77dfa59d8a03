import { expect, test, vi } from 'vitest'
import { summarizeSet } from '../../../../../controllers/operator/kubernetes/cluster.ts'
import { followClusterId } from '../../../../../controllers/operator/kubernetes/cluster-id.ts'
import { TAKE_OVER } from '../../../../../src/k8s/crds/account-set.ts'
import type { Anything } from '../../../../support/kube.ts'

function startApiServer(status: number) {
  const server = { status, requests: 0, now: 0 }
  async function fetch(): Promise<Response> {
    server.requests++
    return Response.json({ metadata: { uid: 'blue' } }, { status: server.status })
  }
  return { server, getId: followClusterId(fetch, () => server.now) }
}

test('reads the id once for the whole process', async () => {
  const { server, getId } = startApiServer(200)
  expect(await Promise.all([getId(), getId()])).toEqual(['blue', 'blue'])
  server.now += 3600_000
  expect([await getId(), server.requests]).toEqual(['blue', 1])
})

test('after a denial, asks again only every 30 seconds, without waiting for the answer', async () => {
  const { server, getId } = startApiServer(403)
  expect([await getId(), await getId(), server.requests]).toEqual([undefined, undefined, 1])
  Object.assign(server, { status: 500, now: 30_000 })
  expect([await getId(), await getId()]).toEqual([undefined, undefined])
  await vi.waitFor(() => expect(server.requests).toBe(2))
  Object.assign(server, { status: 200, now: 60_000 })
  expect(await getId()).toBeUndefined()
  await vi.waitFor(async () => expect(await getId()).toBe('blue'))
})

test('does not take an outage of the API server for a denial', async () => {
  const { server, getId } = startApiServer(500)
  await expect(getId()).rejects.toThrow('kube-system')
  server.status = 200
  expect(await getId()).toBe('blue')
})

test('keeps the take-over annotation of an AccountSet whose metadata is too large to cache', () => {
  const annotations = { [TAKE_OVER]: 'blue.1', large: 'x'.repeat(5000) }
  const { metadata } = summarizeSet({ metadata: { annotations }, spec: {} } as Anything)
  expect(metadata.annotations).toEqual({ [TAKE_OVER]: 'blue.1' })
})
