import { expect, test, vi } from 'vitest'
import { failed, json, kubeOver, scripted, secret, unreachable } from './scripted-fetch.ts'

const timedOut = failed({ reason: 'kube_timeout', call: 'update Secret' })
const never = () => new Promise<never>(() => undefined)

test('a response may have 4 MiB, or 32 MiB for a list', async () => {
  const answering = (object: object, bytes: number) =>
    scripted(new Response(JSON.stringify(object).padEnd(bytes))).kube
  const list = { kind: 'SecretList', items: [] }
  for (const excess of [0, 1]) {
    expect((await answering(secret, 4 * 2 ** 20 + excess).getSecret('a', 's')).ok).toBe(excess === 0)
    expect((await answering(list, 32 * 2 ** 20 + excess).listSecrets('a', {})).ok).toBe(excess === 0)
  }
})

test('a response must be UTF-8', async () => {
  const bytes = Buffer.from(JSON.stringify({ ...secret, data: { x: 'é' } }), 'latin1')
  expect((await scripted(new Response(bytes)).kube.getSecret('a', 's')).ok).toBe(false)
})

test("a request's signal fires when the call is over, so that undici releases the request", async () => {
  const fetch = vi.fn(async (_: Request) => json(secret))
  expect(await kubeOver(fetch).getSecret('a', 's')).toMatchObject({ ok: true })
  expect(fetch.mock.lastCall?.[0].signal.aborted).toBe(true)
})

test('the time limit holds even if fetch ignores its signal', async () => {
  for (const fetch of [never, async () => new Response(new ReadableStream({ pull: never }))])
    expect(await kubeOver(fetch, 1).updateSecret(secret)).toEqual(timedOut)
})

test('when the caller disconnects, a pending call is aborted and no new one is sent', async () => {
  const fetch = vi.fn(never)
  const caller = new AbortController()
  const update = () => kubeOver(fetch, 600_000).updateSecret(secret, { signal: caller.signal })
  const pending = update()
  caller.abort()
  expect([await pending, await update()]).toEqual([timedOut, timedOut])
  expect(fetch).toHaveBeenCalledOnce()
})

test.each([
  [new TypeError('secret', { cause: Object.assign(new Error(), { code: 'ENOTFOUND' }) }), 'ENOTFOUND', false],
  [Object.assign(new Error('secret'), { code: 'a secret' }), 'no answer', true],
  ['secret', 'no answer', true],
])('only the code of an error is reported (row %#)', async (error, why, sent) => {
  expect(await kubeOver(() => Promise.reject(error)).updateSecret(secret)).toEqual(unreachable(why, sent))
})
