/** What the operator does while the API server rejects its watch on Secrets. The clock is not real. */
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { startOperator } from '../../../../controllers/operator/operator.ts'
import { JANE, readyWorld } from '../../../support/in-memory/operator-world.ts'

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] }))
afterEach(() => void vi.useRealTimers())

const RESYNC_SECONDS = 5
const wait = (seconds: number) => vi.advanceTimersByTimeAsync(seconds * 1000)

/** Starts the operator with a pending revocation. The informer of Secrets is answered with `api.status`. */
async function start(status: number) {
  const world = await readyWorld([JANE])
  world.revoke('jane')
  const api = { status }
  const listSecrets = vi.spyOn(world.services.cluster, 'listSecrets')

  async function fetch({ url }: Request): Promise<Response> {
    const isSecrets = url.includes('/secrets?')
    if (isSecrets && api.status !== 200) return Response.json({}, api)
    if (url.includes('watch=')) return new Response('')
    const secrets = [...world.secrets.values()].filter(({ metadata }) => metadata.name !== 'admin')
    return Response.json({ metadata: {}, items: isSecrets ? secrets : [world.set()] })
  }
  const stop = new AbortController()
  onTestFinished(() => stop.abort())
  const resyncMs = RESYNC_SECONDS * 1000
  const operator = startOperator({ ...world.services, resyncMs, fetch, namespaces: [], signal: stop.signal })
  await wait(0.1)
  return { world, api, listSecrets, operator, stop }
}

test('waits for the watches instead of listing Secrets on an overloaded API server', async () => {
  const { world, api, listSecrets } = await start(429)
  await wait(5)
  api.status = 200
  await wait(15)
  expect(world.held()).toEqual({ jane: 'revoked' })
  expect(listSecrets).not.toHaveBeenCalled()
})

test('lists Secrets after 30 seconds if the watches have not started', async () => {
  const { world, listSecrets } = await start(429)
  await wait(29)
  expect(listSecrets).not.toHaveBeenCalled()
  await wait(1)
  expect(world.held()).toEqual({ jane: 'revoked' })
})

test('does not wait for a watch that is forbidden', async () => {
  const { world } = await start(403)
  expect(world.held()).toEqual({ jane: 'revoked' })
})

test('does not wait again when a watch breaks later', async () => {
  const { world, api, operator } = await start(200)
  api.status = 429
  world.mint('jane')
  await wait(RESYNC_SECONDS)
  expect([operator.isReady(), world.held()]).toEqual([false, { jane: 'live' }])
  world.revoke('jane')
  await wait(RESYNC_SECONDS)
  expect(world.held()).toEqual({ jane: 'revoked' })
})

test('shuts down immediately during the wait', async () => {
  const { listSecrets, operator, stop } = await start(429)
  stop.abort()
  await operator.finish()
  expect(listSecrets).not.toHaveBeenCalled()
})
