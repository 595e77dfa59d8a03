/** All connections to the Kubernetes API go silent at once, as when a load balancer fails. The clock is not real. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { TIMEOUT_MS } from '../../../../controllers/k8s/client.ts'
import type { OperatorCluster } from '../../../../controllers/operator/kubernetes/cluster.ts'
import { startOperator } from '../../../../controllers/operator/operator.ts'
import { IDLE_CONNECTION_MS, WATCH_SECONDS } from '../../../../controllers/runtime/watch.ts'
import { sleep, timeLimit, whenAborted } from '../../../../src/core/time-limit.ts'
import { sampled } from '../../../sizes.ts'
import { JANE, readyWorld, type World } from '../../../support/in-memory/operator-world.ts'
import type { Anything } from '../../../support/kube.ts'
import { removeTeam, withJaneAndJoe } from './reconcile/teams/place.ts'

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] }))
afterEach(() => void vi.useRealTimers())

const wait = (seconds: number) => vi.advanceTimersByTimeAsync(seconds * 1000)

const ROUND_TRIP_MS = 20

interface Connection {
  isSilent: boolean
  idleSince: number | undefined
}

/** A pool as Node's: a call takes the connection that was used last, or opens a new one. */
function createPool() {
  const all: Connection[] = []
  const isUsable = ({ idleSince }: Connection) =>
    idleSince !== undefined && Date.now() - idleSince < IDLE_CONNECTION_MS

  /** On a silent connection, this only rejects, when the caller gives up. */
  async function take(signal: AbortSignal): Promise<Connection> {
    const connection = all.findLast(isUsable) ?? { isSilent: false, idleSince: undefined }
    if (!all.includes(connection)) all.push(connection)
    connection.idleSince = undefined
    await (connection.isSilent ? whenAborted(signal) : sleep(ROUND_TRIP_MS))
    return connection
  }
  function release(connection: Connection): void {
    connection.idleSince = Date.now()
    all.push(...all.splice(all.indexOf(connection), 1))
  }
  /** Some call, such as a mint's or another AccountSet's, has just left its connection in the pool. */
  function silence(): void {
    all.push({ isSilent: false, idleSince: Date.now() })
    for (const connection of all) connection.isSilent = true
  }
  return { take, release, silence }
}

/** The watches report no event, because every change in these tests comes after the silence. */
function startOver(pool: ReturnType<typeof createPool>, world: Pick<World, 'services' | 'secrets' | 'set'>) {
  async function fetch({ url, signal }: Request): Promise<Response> {
    const connection = await pool.take(signal)
    if (url.includes('watch=')) return new Response(watchOn(connection, signal))
    pool.release(connection)
    const secrets = [...world.secrets.values()].filter(({ metadata }) => metadata.name !== 'admin')
    return Response.json({ metadata: {}, items: url.includes('/secrets?') ? secrets : [world.set()] })
  }

  const watchOn = (connection: Connection, signal: AbortSignal) =>
    new ReadableStream({
      start(body) {
        signal.addEventListener('abort', () => body.error(signal.reason))
        setTimeout(() => {
          if (connection.isSilent || signal.aborted) return
          pool.release(connection)
          body.close()
        }, WATCH_SECONDS * 1000)
      },
    })

  const overPool =
    (method: keyof OperatorCluster) =>
    async (...args: Anything[]) => {
      // The id is read once and then remembered, so it takes no connection.
      if (method === 'getId') return world.services.cluster.getId()
      const { signal, abort } = timeLimit(TIMEOUT_MS)
      pool.release(await pool.take(signal).finally(abort))
      return Reflect.apply(world.services.cluster[method], undefined, args)
    }
  const cluster: Anything = new Proxy({}, { get: (_, method: keyof OperatorCluster) => overPool(method) })

  const stop = new AbortController()
  startOperator({ ...world.services, cluster, fetch, namespaces: [], signal: stop.signal })
  return () => stop.abort()
}

async function withAccount() {
  const world = await readyWorld([JANE])
  world.mint('jane')
  return world
}

/** Each one has a world, a change to make there, and a way to see whether the database has it. */
const CHANGES = {
  async 'a revocation'() {
    const world = await withAccount()
    return { world, make: () => world.revoke('jane'), isApplied: () => world.held().jane === 'revoked' }
  },
  async 'a removed account'() {
    const world = await withAccount()
    return {
      world,
      make: () => world.edit({ accounts: [] }),
      isApplied: () => world.held().jane === 'revoked',
    }
  },
  async "an account's new level"() {
    const world = await withAccount()
    const make = () => world.edit({ accounts: [{ name: 'jane', access: 'read' }] })
    return { world, make, isApplied: () => world.server.asked[0]?.access === 'read' }
  },
  async "a person's revoke"() {
    const { world, jane } = await withJaneAndJoe()
    return { world, make: jane.revoke, isApplied: () => !jane.canLogIn() }
  },
  async 'a removed team'() {
    const { world, jane, joe } = await withJaneAndJoe()
    return { world, make: () => removeTeam(world), isApplied: () => !jane.canLogIn() && !joe.canLogIn() }
  },
  async "a team's new privileges"() {
    const { world, jane } = await withJaneAndJoe()
    const make = () => world.setTeam({ memberOf: ['writers'] })
    return { world, make, isApplied: () => !JSON.stringify(jane.user()?.privileges).includes('readers') }
  },
}

/** The watches and the passes have different periods, so the delay depends on the second in which the silence begins. */
const BEGINNINGS = Array.from({ length: 20 }, (_, index) => 2 + 3 * index)

test.each(Object.entries(CHANGES))('%s reaches the database in under 45 seconds', async (_, arrange) => {
  const delays: number[] = []
  for (const beginning of sampled(BEGINNINGS)) {
    const { world, make, isApplied } = await arrange()
    const pool = createPool()
    const stop = startOver(pool, world)
    await wait(beginning)
    pool.silence()
    make()
    let seconds = 0
    for (; !isApplied() && seconds < 120; seconds++) await wait(1)
    stop()
    delays.push(seconds)
  }
  expect(Math.min(...delays)).toBeGreaterThan(0)
  expect(Math.max(...delays)).toBeLessThan(45)
})
