import { expect, test, vi } from 'vitest'
import type { KubeRequest } from '../../../../src/k8s/send.ts'
import { createServerClock } from '../../../../src/k8s/server-clock.ts'

const START = Date.parse('2026-10-02T09:14:07Z')
const TEN_MINUTES = 600_000

/** A pod whose clock is `aheadMs` ahead of the server's. */
function start(aheadMs: number) {
  const time = { server: START, aheadMs }
  const log = vi.fn()
  const clock = createServerClock(() => time.server + time.aheadMs, log)
  /** The server writes its header at once, and the response takes `takesMs`. Returns the error of the corrected clock. */
  async function call({
    takesMs = 0,
    status = 200,
    date = new Date(time.server).toUTCString() as string | null,
  } = {}) {
    const send = clock.following(async () => {
      time.server += takesMs
      return { status, header: () => date, bytes: undefined }
    })
    await send({} as KubeRequest)
    return time.aheadMs + clock.offsetMs()
  }
  return { time, call, log }
}

test('a correct clock is used unchanged, at any fraction of a second and with slow responses', async () => {
  const { call, log } = start(0)
  for (let takesMs = 0; takesMs < 5000; takesMs += 37) expect(await call({ takesMs })).toBe(0)
  expect(log).not.toHaveBeenCalled()
})

test("follows the responses of a controller's client too", async () => {
  const clock = createServerClock(() => START + TEN_MINUTES)
  const headers = { date: new Date(START).toUTCString() }
  await clock.followingFetch(async () => new Response('', { headers }))(new Request('http://kube.invalid'))
  expect(clock.offsetMs()).toBe(-TEN_MINUTES)
})

test('a header that the server has kept for a moment does not move a correct clock', async () => {
  const { call, time } = start(0)
  time.server += 1900
  expect(await call({ date: new Date(START).toUTCString() })).toBe(0)
})

test.each([TEN_MINUTES, -TEN_MINUTES, 86_400_000])(
  'a clock that is %i ms ahead is corrected to within a second, and never runs early',
  async (aheadMs) => {
    const { call, time, log } = start(aheadMs)
    time.server += 730
    expect(await call()).toBe(-730)
    for (let takesMs = 0; takesMs < 5000; takesMs += 37) {
      const error = await call({ takesMs })
      expect(error).toBeLessThanOrEqual(0)
      expect(error).toBeGreaterThanOrEqual(-730)
    }
    expect(log).toHaveBeenCalledOnce()
  },
)

test.each([
  { date: null },
  { date: 'soon GMT' },
  { date: 'Thu, 01 Jan 1970 00:00:00 GMT' },
  { date: 'Sat, 02 Oct 2027 09:14:07 GMT' },
  { date: 'Fri, 02 Oct 2026 10:00:00 GMT', status: 502 },
])('the response %j changes nothing', async (response) => {
  expect(await start(0).call(response)).toBe(0)
  const { call } = start(TEN_MINUTES)
  await call()
  expect(await call(response)).toBe(0)
})

test.each([0, -TEN_MINUTES, 2 * TEN_MINUTES])(
  'the next response compensates for a jump to %i ms ahead',
  async (aheadMs) => {
    const { call, time } = start(TEN_MINUTES)
    await call()
    time.aheadMs = aheadMs
    expect(await call()).toBe(0)
  },
)
