import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import type { Answer, Failure } from '../../../../src/client/client.ts'
import { LIST_PACE, type Live, OBJECT_PACE, type Pace, startPolling } from '../../../../src/ui/poll.ts'

const START = 1_000_000
beforeEach(() => void vi.useFakeTimers({ now: START }))
afterEach(() => void vi.useRealTimers())
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms)

/** Polls a server whose value is the number of the read. */
async function poll(pace: Pace) {
  const world = { delayMs: 0, code: 200, isHidden: false, reads: 0, shown: { warnings: [] } as Live<number> }
  async function read(): Promise<Answer<number>> {
    const { delayMs, code } = world
    const value = ++world.reads
    if (delayMs > 0) await new Promise((resolve) => setTimeout(resolve, delayMs))
    const failure = { kind: 'status', code } as Failure
    return code === 200 ? { ok: true, value, warnings: [] } : { ok: false, failure, warnings: [] }
  }
  const show = (live: Live<number>) => void Object.assign(world, { shown: live })
  const started = startPolling(read, pace, { now: () => Date.now(), isHidden: () => world.isHidden, show })
  onTestFinished(started.stop)
  await pass(0)
  return { world, ...started }
}

test.each([OBJECT_PACE, LIST_PACE])('one slow read does not delay the next one (%j)', async (pace) => {
  const { world } = await poll(pace)
  world.delayMs = 3000
  await pass(pace.pauseMs)
  world.delayMs = 0
  await pass(3000 + pace.pauseMs)
  expect(world.shown).toMatchObject({ value: 3, staleSince: undefined })
})

test('a list that is always slow is read less often, and is marked as old in between', async () => {
  const { world } = await poll(LIST_PACE)
  world.delayMs = 2000
  await pass(50_000)
  expect(world.shown).toMatchObject({ value: 3, staleSince: START + 12_000 })
  expect(world.reads).toBe(3)
})

test('the value is marked as old while a read hangs, and a late response replaces no newer one', async () => {
  const { world, refresh } = await poll(OBJECT_PACE)
  world.delayMs = 10_000
  await pass(5500)
  expect(world.shown.staleSince).toBeUndefined()
  await pass(500)
  expect(world.shown).toMatchObject({ value: 1, staleSince: START })
  world.delayMs = 0
  refresh()
  await pass(6500)
  expect(world.shown).toMatchObject({ value: world.reads, staleSince: undefined })
})

test('a response that took too long is old when it arrives', async () => {
  const { world } = await poll(OBJECT_PACE)
  world.delayMs = 10_000
  await pass(12_000)
  expect(world.shown).toMatchObject({ value: 2, staleSince: START + 2000 })
})

test('a failed read marks the value as old at once, and a denial removes it', async () => {
  const { world } = await poll(OBJECT_PACE)
  world.code = 503
  await pass(2000)
  expect(world.shown).toMatchObject({ value: 1, staleSince: START })
  world.code = 403
  await pass(2000)
  expect(world.shown).toMatchObject({ value: undefined, staleSince: undefined })
})

test.each([3_600_000, -3_600_000])(
  'a hidden tab reads nothing, and shows its value as old when it returns %d ms later',
  async (jumpMs) => {
    const { world, refresh } = await poll(OBJECT_PACE)
    world.isHidden = true
    await pass(4000)
    vi.setSystemTime(START + jumpMs)
    world.isHidden = false
    refresh()
    expect(world.shown).toMatchObject({ value: 1, staleSince: START })
    await pass(0)
    expect(world.shown).toMatchObject({ value: 2, staleSince: undefined })
  },
)

test('the value from before a write is soon marked as old', async () => {
  const { world, invalidate } = await poll(OBJECT_PACE)
  world.delayMs = 3000
  invalidate()
  await pass(1000)
  expect(world.shown.staleSince).toBe(START)
})

test('optional data is not requested again after a denial', async () => {
  const { world } = await poll({ ...LIST_PACE, endsOnDenial: true })
  world.code = 403
  await pass(60_000)
  expect(world.reads).toBe(2)
})
