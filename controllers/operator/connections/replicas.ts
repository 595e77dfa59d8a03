/** Finds the servers behind the names in `server.replicas`, and connects to each. */
import { lookup } from 'node:dns/promises'
import { isIPv4 } from 'node:net'
import { unwrap } from '../../core/settle.ts'
import { coalesce } from '../../databases/coalesce.ts'
import type { Connection } from '../../databases/connection.ts'
import type { Endpoint, HostAndPort } from '../../databases/endpoint.ts'
import {
  connectionFailed,
  nameOf,
  notPrepared,
  Outage,
  Rejection,
  withTimeout,
} from '../../databases/errors.ts'
import type { Replica } from '../converge/sessions.ts'
import { withSharedReads } from '../converge/together.ts'
import type { SharedHost } from './hosts.ts'
import { createLeases, type Lease } from './lease.ts'
import type { Ticket } from './line.ts'
import type { Pool } from './pool.ts'
import { joinPool, type PoolMember } from './pool-member.ts'

export type Resolve = (host: string) => Promise<readonly string[]>

/**
 * Returns the IPv4 addresses of a host, or else its IPv6 addresses. Each address is treated as a replica, and a server that
 * has both kinds may listen on only one of them.
 */
export async function resolveHost(host: string): Promise<readonly string[]> {
  const addresses = (await lookup(host, { all: true })).map(({ address }) => address)
  return addresses.some(isIPv4) ? addresses.filter(isIPv4) : addresses
}

/** How long a sweep waits to resolve or to reach a replica. It is short after an outage, so as not to delay a revocation. */
export const REPLICA_WAIT_MS = { usual: 5000, afterOutage: 250 }

export type Replicas = ReturnType<typeof createReplicas>

export function createReplicas(pool: Pool, endpoint: Endpoint, resolve: Resolve) {
  const names = endpoint.replicas.map((host) => {
    const { shared, leave } = pool.hosts.join(nameOf(host))
    const waitFor = createBoundedWait<readonly string[]>(host, shared)
    return {
      host,
      resolve: () => waitFor(() => addressesOf(host, resolve)),
      withLastSeen: rememberReadOnly(),
      leave,
    }
  })
  const servers = new Map<string, ReturnType<typeof createServer>>()

  async function reach(host: HostAndPort, sweep: Lease): Promise<Replica> {
    const server = servers.getOrInsertComputed(nameOf(host), () =>
      createServer(host, joinPool(pool, endpoint, host)),
    )
    return server.reach(sweep)
  }

  function closeExcept(replicas: readonly Replica[]): void {
    for (const [name, server] of servers) {
      if (replicas.some((replica) => replica.name === name)) continue
      server.close()
      servers.delete(name)
    }
  }

  /**
   * Connects to the replicas for a sweep, given its lease on the primary. The result includes unreachable replicas. A server
   * that answers appears once, whichever names lead to it, and is left out if it is the primary.
   */
  async function find(primaryId: string, sweep: Lease): Promise<readonly Replica[]> {
    const reaching = names.map(({ host, resolve, withLastSeen }) =>
      resolve()
        .then(
          (addresses) => Promise.all(addresses.map((address) => reach({ ...host, address }, sweep))),
          (error: unknown) => [unreachable(host, error)],
        )
        .then(withLastSeen),
    )
    const replicas = (await Promise.all(reaching)).flat()
    closeExcept(replicas)
    const isFirst = (id: string, index: number) =>
      replicas.findIndex(({ serverId }) => serverId === id) === index
    return replicas.filter(
      ({ serverId: id }, index) => id === undefined || (id !== primaryId && isFirst(id, index)),
    )
  }

  function close(): void {
    closeExcept([])
    for (const { leave } of names) leave()
  }

  return { find, close }
}

/** Returns a function for the servers behind one name, which gives an unreachable server its last known `isReadOnly`. */
function rememberReadOnly(): (replicas: readonly Replica[]) => readonly Replica[] {
  const lastSeen = new Map<string, boolean | undefined>()
  return (replicas) => {
    const reached = replicas.filter(({ outage }) => outage === undefined)
    if (reached.length === replicas.length) lastSeen.clear()
    for (const { name, isReadOnly } of reached) lastSeen.set(name, isReadOnly)
    // The name of a pod that is down may resolve to nothing, or to a new address. If the name has only one result, that
    // result therefore counts as read-only if all servers last seen behind the name were.
    const isOnlyServer = replicas.length === 1 && lastSeen.size > 0
    const ofName = isOnlyServer ? [...lastSeen.values()].every(Boolean) : undefined
    return replicas.map((replica) => ({ ...replica, isReadOnly: lastSeen.get(replica.name) ?? ofName }))
  }
}

async function addressesOf(host: HostAndPort, resolve: Resolve): Promise<readonly string[]> {
  try {
    return [...new Set(await resolve(host.host))].sort()
  } catch (error) {
    throw connectionFailed(host, error, '')
  }
}

type Seen = Pick<Replica, 'serverId' | 'certificates' | 'isReadOnly'>

/** Manages the connection to one address of a replica. `reach` reports an outage in its result instead of throwing it. */
function createServer(host: HostAndPort, member: PoolMember) {
  const waitFor = createBoundedWait<Seen>(host, member.shared)
  const withConnection = createLeases(member)

  async function check(ticket: Ticket): Promise<Seen> {
    // If a new connection fails, the old one can still terminate sessions.
    if (member.hasOnlyOldClients()) await member.renew(ticket).catch(() => undefined)
    return withConnection(ticket, async (connection) => {
      await connection.checkAdminUser()
      const { serverId, certificates } = connection
      return { serverId, certificates, isReadOnly: await connection.isReadOnly?.() }
    })
  }

  async function reach(sweep: Lease): Promise<Replica> {
    const ticket = sweep.ticket()
    let seen: Seen
    try {
      seen = await waitFor(() => check(ticket))
    } catch (error) {
      return unreachable(host, error)
    }
    // Remembers an outage, so that the sweep waits for the timeout of a failed replica only once.
    let outage: Outage | undefined
    // The users that a sweep processes together share one lease.
    const runAll = coalesce(async (all: readonly Work[]) => {
      if (outage !== undefined) throw outage
      try {
        // The work stops if the sweep is preempted, because the sweep then loses the users' mutexes.
        return await withConnection(ticket, (connection) => runTogether(connection, all), {
          signal: sweep.signal,
        })
      } catch (error) {
        if (error instanceof Outage) outage = error
        throw error
      }
    })
    const use: Replica['use'] = async <T>(work: (connection: Connection) => Promise<T>) =>
      unwrap((await runAll(work)).get(work) as PromiseSettledResult<T>)
    return { name: nameOf(host), ...seen, setbacks: member.shared, use }
  }

  return { reach, close: member.leave }
}

type Work = (connection: Connection) => Promise<unknown>

/** Returns the outcome of each work. Only a `Rejection` is private to its work: any other error concerns the connection. */
async function runTogether(connection: Connection, all: readonly Work[]) {
  // This lease may have got a new connection, which learns how to terminate sessions only in `checkAdminUser`.
  await connection.checkAdminUser()
  const shared = withSharedReads(connection)
  const outcomes = await Promise.allSettled(all.map((work) => work(shared)))
  for (const outcome of outcomes)
    if (outcome.status === 'rejected' && !(outcome.reason instanceof Rejection)) throw outcome.reason
  return new Map(all.map((work, index) => [work, outcomes[index]]))
}

function unreachable(host: HostAndPort, error: unknown): Replica {
  const outage = error instanceof Rejection ? notPrepared(host, error.message) : error
  if (!(outage instanceof Outage)) throw error
  return { name: nameOf(host), outage, setbacks: {}, use: () => Promise.reject(outage) }
}

/**
 * Returns a function that waits a limited time for a call. A slow call continues, and the next caller waits for it instead
 * of starting another. The wait is short if the last call failed, or if another AccountSet has given up on this host.
 */
function createBoundedWait<T>(host: HostAndPort, shared: SharedHost): (call: () => Promise<T>) => Promise<T> {
  let running: Promise<T> | undefined
  let failure: unknown

  async function run(call: () => Promise<T>): Promise<T> {
    try {
      const result = await call()
      failure = undefined
      shared.silence = undefined
      return result
    } catch (error) {
      failure = error
      throw error
    } finally {
      running = undefined
    }
  }

  return async (call) => {
    failure ??= shared.silence
    const waitMs = failure === undefined ? REPLICA_WAIT_MS.usual : REPLICA_WAIT_MS.afterOutage
    running ??= run(call)
    try {
      return await withTimeout(host, waitMs, running)
    } catch (error) {
      if (failure === undefined && error instanceof Outage) shared.silence = error
      failure ??= error
      throw failure
    }
  }
}
