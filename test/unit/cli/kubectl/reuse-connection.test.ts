import { PassThrough } from 'node:stream'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { reuseConnection } from '../../../../cli/kubectl/tunnel/reuse-connection.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

function tunnel() {
  const [spare, fresh] = [new PassThrough(), new PassThrough()]
  const [trial, client] = [new AbortController(), new AbortController()]
  const connect = reuseConnection(async () => fresh, spare, trial)
  return { spare, fresh, trial, client, connect: () => connect(client.signal) }
}

test('only the first client gets the spare connection, and keeps it until it disconnects', async () => {
  const { spare, fresh, trial, client, connect } = tunnel()
  expect(await connect()).toBe(spare)
  expect(await connect()).toBe(fresh)
  vi.runAllTimers()
  expect(trial.signal.aborted).toBe(false)
  client.abort()
  expect(trial.signal.aborted).toBe(true)
})

test("a spare connection closes before the server's authentication timeout", async () => {
  const { fresh, trial, connect } = tunnel()
  vi.advanceTimersByTime(5000)
  expect(trial.signal.aborted).toBe(true)
  expect(await connect()).toBe(fresh)
})
