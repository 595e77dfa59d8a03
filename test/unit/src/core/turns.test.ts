import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { createTurns, type Turn } from '../../../../src/core/turns.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const LEASE_MS = 10_000

/** Each letter of `owners` asks for a turn. */
async function queue(limit: number, owners: string) {
  const { take } = createTurns({ limit, leaseMs: LEASE_MS, now: Date.now })
  const turns: Turn[] = []
  let served = ''
  for (const owner of owners) {
    void take(owner).then((turn) => {
      served += owner
      if (turn) turns.push(turn)
    })
  }
  await vi.advanceTimersByTimeAsync(0)
  return { take, turns, served: () => served }
}

test('an owner gets half of the turns that others have left', async () => {
  const { served } = await queue(8, 'aaaaabbbccdde')
  expect(served()).toBe('aaaabbcd')
})

test('waiting owners are served in rotation', async () => {
  const { turns, served } = await queue(1, 'aaaabbc')
  while (turns.length > 0) {
    turns.pop()?.release()
    await vi.advanceTimersByTimeAsync(0)
  }
  expect(served()).toBe('abcabaa')
})

test('a caller whose signal fires stops waiting, and takes no turn', async () => {
  const { take, turns } = await queue(1, 'a')
  const caller = new AbortController()
  const gone = take('b', caller.signal)
  caller.abort()
  expect(await gone).toBeUndefined()
  turns[0]?.release()
  expect(await take('c')).toBeDefined()
})

test('a turn that is neither renewed nor released becomes free', async () => {
  const { turns, served } = await queue(1, 'ab')
  await vi.advanceTimersByTimeAsync(LEASE_MS / 2)
  turns[0]?.renew()
  await vi.advanceTimersByTimeAsync(LEASE_MS - 1)
  expect(served()).toBe('a')
  await vi.advanceTimersByTimeAsync(1)
  expect(served()).toBe('ab')
})
