/** How a sweep treats blocked users and slow answers, with a server in memory and a clock that the test moves. */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import type { Peer } from '../../../../../controllers/databases/connection.ts'
import type { ReconcileOptions } from '../../../../../controllers/databases/database.ts'
import { Blocked } from '../../../../../controllers/databases/errors.ts'
import { openDatabase } from '../../../../../controllers/operator/connections/open-database.ts'
import { terminateOnHost } from '../../../../../controllers/operator/converge/sessions.ts'
import { sleep } from '../../../../../src/core/time-limit.ts'
import { OWNER, poolOf, serverInMemory } from '../server.ts'

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] }))
afterEach(() => void vi.useRealTimers())

/** Moves the clock until the work has ended. */
async function finish<T>(work: Promise<T>): Promise<T> {
  const onSettled = vi.fn()
  work.then(onSettled, onSettled)
  while (onSettled.mock.calls.length === 0) await vi.advanceTimersByTimeAsync(50)
  return work
}

describe('users whose markers another transaction holds', () => {
  /** The first sweep has tried to revoke a, b and c. */
  async function block() {
    const server = serverInMemory(['a', 'b', 'c', 'jane'])
    const held = new Set(['a', 'b', 'c'])
    const { change } = server.connect()
    const tried: string[] = []
    server.overrides.change = async (username, step) => {
      if (step.do === 'removePassword') tried.push(username)
      if (step.do === 'lock' || !held.has(username)) return change(username, step)
      await sleep(2000)
      throw new Blocked('Pending', 'is held')
    }
    const endpoint = {
      engine: 'mariadb',
      host: 'db',
      port: 3306,
      username: 'mintonce',
      replicas: [],
    } as const
    const { converge } = openDatabase(
      { ...endpoint, tls: { mode: 'disable' } },
      { pool: poolOf(server.connect) },
    )

    /** `revocations` has the id for each username. */
    async function sweep(revocations: Record<string, string>, options?: ReconcileOptions) {
      const users = Object.entries(revocations).map(([username, id]) => {
        const secret = { password: { is: 'revoked', id }, secretVersion: id } as const
        return { username, ...secret, countsSessions: false, reread: async () => secret }
      })
      const answer = await finish(converge(OWNER, users, [], options))
      return { tried: tried.splice(0), results: 'results' in answer ? answer.results : [] }
    }
    const revoked = { a: '1', b: '1', c: '1' }
    return { held, revoked, sweep, first: await sweep(revoked) }
  }

  test('come after a new revocation, and keep their results while they wait', async () => {
    const { sweep, revoked, first } = await block()
    const { tried, results } = await sweep({ ...revoked, jane: '1' })
    // The sweep that confirms the revocation tries the next one.
    expect(tried).toEqual(['jane', 'a', 'b'])
    expect(results).toMatchObject([...first.results, { state: 'Applied' }])
  })

  test('are all retried if nobody is waiting', async () => {
    const { sweep, revoked, held } = await block()
    held.delete('c')
    expect((await sweep(revoked)).results).toMatchObject([
      { state: 'Pending' },
      { state: 'Pending' },
      { state: 'Applied' },
    ])
  })

  test('take turns if somebody is always waiting', async () => {
    const { sweep, revoked } = await block()
    for (const name of ['a', 'b', 'c', 'a'])
      expect((await sweep(revoked, { outdated: AbortSignal.abort() })).tried).toEqual([name])
  })

  test('go first once they are revoked again', async () => {
    const { sweep, revoked } = await block()
    expect((await sweep({ ...revoked, c: '2' })).tried).toEqual(['c', 'a'])
  })
})

describe('a connection that is logging in, while the answers wait behind slow commits', () => {
  const starting: Peer = { id: 7, is: 'starting' }

  /** The server runs each query at once, but its answer takes a minute. Returns the ids that are terminated. */
  async function revoke(loginMs: number): Promise<readonly number[]> {
    const terminated: number[] = []
    let firstAt: number | undefined
    async function findPeers(): Promise<readonly Peer[]> {
      firstAt ??= performance.now()
      const isStarting = performance.now() - firstAt < loginMs && terminated.length === 0
      await sleep(60_000)
      return isStarting ? [starting] : []
    }
    const terminateSessions = async (ids: readonly number[]) => void terminated.push(...ids)
    await finish(terminateOnHost({ ...serverInMemory().connect(), findPeers, terminateSessions }, 'jane', {}))
    return terminated
  }

  test('is left alone if it finishes', async () => expect(await revoke(10)).toEqual([]))

  test('is terminated if it has stalled', async () =>
    expect(await revoke(Number.POSITIVE_INFINITY)).toEqual([starting.id]))
})
