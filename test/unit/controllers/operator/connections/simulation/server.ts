/** A server in memory whose calls take time, and whose logins, sessions and connections can go wrong. It needs fake timers. */

import { QUERY_MS } from '../../../../../../controllers/databases/driver.ts'
import type { Endpoint } from '../../../../../../controllers/databases/endpoint.ts'
import { NoFreeConnection, Outage, WrongPassword } from '../../../../../../controllers/databases/errors.ts'
import { sleep } from '../../../../../../src/core/time-limit.ts'
import type { Anything } from '../../../../../support/kube.ts'
import { type MemoryConnection, poolOf, serverInMemory } from '../../server.ts'

/** The replica is far away, so that a sweep that uses it is slow enough to be preempted. */
const REPLICA_CALL_MS = 40
export const REJECTION_MS = 5000

interface Socket {
  state: 'open' | 'closed' | 'silent'
  lastCallAt: number
  readonly mutexes: Set<string>
  readonly close: () => void
}

export function createSimulatedServer() {
  const [catalog, replica] = [serverInMemory(), serverInMemory()]
  const sockets = new Set<Socket>()
  let loginsInProgress = 0
  const server = {
    catalog,
    /** By admin username. */
    passwords: new Map<string, string>(),
    /** How long a call and an accepted login take. */
    delays: { callMs: 2, loginMs: 20 },
    rejectionMs: REJECTION_MS,
    /** Applications take every connection that becomes free. */
    isFull: false,
    /** The users whose sessions ignore attempts to terminate them. */
    stuckUsers: new Set<string>(),
    onLock: (_username: string): void => undefined,
    logins: 0,
    peakConnections: 0,
    countConnections: () => sockets.size + loginsInProgress,
    listMutexes: () => [...sockets].flatMap(({ mutexes }) => [...mutexes]),
    closeConnections() {
      for (const socket of [...sockets]) socket.close()
    },
    /** The server forgets them, and the operator is not told. */
    dropIdleConnections() {
      for (const socket of [...sockets].filter(({ lastCallAt }) => performance.now() - lastCallAt > 1000)) {
        socket.state = 'silent'
        sockets.delete(socket)
      }
    },
    pool: poolOf((endpoint, { host }) => (host === 'replica' ? connectToReplica() : logIn(endpoint))),
  }

  async function logIn({ username, password }: Endpoint): Promise<MemoryConnection> {
    server.logins += 1
    if (server.isFull) {
      await sleep(server.delays.loginMs)
      throw new NoFreeConnection('Unreachable', 'too many clients')
    }
    const isRight = server.passwords.get(username) === password
    loginsInProgress += 1
    server.peakConnections = Math.max(server.peakConnections, server.countConnections())
    await sleep(isRight ? server.delays.loginMs : server.rejectionMs)
    loginsInProgress -= 1
    if (!isRight) throw new WrongPassword('LoginRefused', 'wrong password')
    return connect()
  }

  function connectToReplica(): MemoryConnection {
    const connection = { ...replica.connect(), findUsers: async () => catalog.users }
    const slowly =
      (call: Anything) =>
      (...args: unknown[]) =>
        sleep(REPLICA_CALL_MS).then(() => call(...args))
    return mapCalls(connection, slowly)
  }

  function connect(): MemoryConnection {
    const closed = Promise.withResolvers<void>()
    function close(): void {
      socket.state = 'closed'
      sockets.delete(socket)
      closed.resolve()
    }
    const socket: Socket = { state: 'open', lastCallAt: performance.now(), mutexes: new Set(), close }
    sockets.add(socket)
    const connection = mapCalls(callsOf(socket), (call) => overNetwork(socket, call, server))
    return { ...connection, close, closed: closed.promise }
  }

  function callsOf({ mutexes }: Socket): MemoryConnection {
    const connection = catalog.connect()
    const isStuck = (id: number) =>
      catalog.sessions.some((session) => session.id === id && server.stuckUsers.has(session.username))
    return {
      ...connection,
      terminateSessions: (ids) => connection.terminateSessions(ids.filter((id) => !isStuck(id))),
      async change(username, change) {
        if (change.do !== 'lock' && !mutexes.has(username)) throw new Error('a write without the mutex')
        await connection.change(username, change)
        if (change.do === 'lock') server.onLock(username)
      },
      async tryMutex(name) {
        if (server.listMutexes().includes(name)) throw new Error('a mutex has not been released')
        mutexes.add(name)
        return { is: 'taken' }
      },
      releaseMutex: async (name) => void mutexes.delete(name),
    }
  }
  return server
}

const mapCalls = (connection: MemoryConnection, wrap: (call: Anything) => unknown): Anything =>
  Object.fromEntries(
    Object.entries(connection).map(([name, value]) => [
      name,
      typeof value === 'function' ? wrap(value) : value,
    ]),
  )

const overNetwork =
  (socket: Socket, call: Anything, server: { readonly delays: { readonly callMs: number } }) =>
  async (...args: unknown[]) => {
    socket.lastCallAt = performance.now()
    if (socket.state === 'silent') {
      await sleep(QUERY_MS)
      throw new Outage('TimedOut', 'no answer')
    }
    await sleep(server.delays.callMs)
    if (socket.state === 'closed') throw new Outage('Unreachable', 'connection lost')
    return call(...args)
  }
