/** A pool member is one AccountSet's handle on the pool for one host. It acquires clients from the queue, and releases them. */
import type { Endpoint, HostAndPort } from '../../databases/endpoint.ts'
import { ConnectionLimit, NoFreeConnection } from '../../databases/errors.ts'
import { tryEachPassword } from '../../databases/passwords.ts'
import type { Filter, PooledClient } from './clients.ts'
import { createCredentials } from './credentials.ts'
import type { Ticket } from './line.ts'
import type { Pool } from './pool.ts'
import type { Turn } from './queue.ts'
import { createReconnector } from './reconnect.ts'

/**
 * The age after which the next sweep replaces a client, because its hostname may resolve to another server by then. With a
 * resync every 30 seconds, every second resync reconnects.
 */
export const MAX_AGE_MS = 55_000

export const isOld = ({ openedAt }: PooledClient): boolean => performance.now() - openedAt > MAX_AGE_MS

/** Describes the client that a caller of `acquire` needs. */
export interface Need {
  readonly ticket: Ticket
  /** The pool's `lastSerial` when the need arose. A client with a higher `serial` is *new*. */
  readonly after: number
  readonly mustBeNew?: boolean
}

export type PoolMember = ReturnType<typeof joinPool>

export function joinPool(pool: Pool, endpoint: Endpoint, host: HostAndPort) {
  const { clients, queue } = pool
  const key = JSON.stringify([endpoint.engine, host.host, host.port, host.address])
  const { shared, leave } = pool.hosts.join(key)
  const credentials = createCredentials(pool, endpoint, host, shared)
  const { isOwn, listCurrent } = credentials
  const holder = Symbol()
  const ofMember = { host: shared, onQueued: endpoint.onQueued }
  let hasLeft = false

  const takeOrLogIn = tryEachPassword((candidate, _host, ticket: Ticket, accepts: Filter) => {
    credentials.skipIfKnownToFail(candidate)
    return queue.request({ ticket, accepts, ...ofMember, login: credentials.toLogin(candidate) })
  })

  /**
   * Requests an open client after a login has failed, and rejects with `error` if there is none. A full server cannot check
   * the password, so a neighbor's client that logged in with the same password is then acceptable too.
   */
  function borrow(ticket: Ticket, error: unknown): Promise<Turn> {
    const unchecked = error instanceof NoFreeConnection ? listCurrent() : []
    const accepts: Filter = (pooled) =>
      isOwn(pooled) || (unchecked.includes(pooled.identity) && !pooled.isRejected)
    return queue.request({ ticket, accepts, ...ofMember, orElse: { error, identities: unchecked } })
  }

  /** Waits for the exclusive use of a client, and logs in if necessary. If that fails, it may fall back on `borrow`. */
  async function acquire(need: Need): Promise<Turn> {
    const { ticket, after, mustBeNew } = need
    // Only a new client proves that a password works, because an older one stays logged in after the password has changed.
    const isNew: Filter = (pooled) =>
      pooled.serial > after && !isOld(pooled) && !pooled.isRejected && listCurrent().includes(pooled.identity)
    // `isOwn` accepts older clients too, if this AccountSet has already seen their password work.
    const accepts: Filter = (pooled) => isNew(pooled) || (!mustBeNew && isOwn(pooled))

    const turn = await takeOrLogIn(endpoint, host, ticket, accepts).catch((error: unknown) => {
      if (mustBeNew && !(error instanceof ConnectionLimit)) throw error
      return borrow(ticket, error)
    })
    if (isNew(turn.pooled)) credentials.recordProof(turn.pooled)
    if (isNew(turn.pooled) || !mustBeNew) return turn
    // A new client is needed, but the admin user is at its own connection limit, so close the borrowed one to make room.
    // Unlike on a full server, no application can take that room.
    queue.end(turn, 'close')
    return acquire(need)
  }

  /** Returns the client to the pool, and asks the pool to keep an idle client of that identity open. */
  function release(turn: Turn): void {
    const { identity, server } = turn.pooled
    if (queue.end(turn, 'release') && !hasLeft) clients.claim(holder, { identity, server, onLost })
  }

  /** Opens a new client. The old one stays open until then, in case the server is full, unless `acquire` must make room. */
  async function renew(ticket: Ticket): Promise<void> {
    release(await acquire({ ticket, after: clients.lastSerial, mustBeNew: true }))
  }

  const hasOpenClient = (): boolean => clients.list(isOwn).length > 0
  const onLost = createReconnector(
    () => !hasLeft && !hasOpenClient(),
    () => renew({ priority: 'change', namespace: '' }),
  )

  return {
    pool,
    shared,
    endpoint,
    acquire,
    release,
    renew,
    hasOpenClient,
    hasOnlyOldClients: (): boolean => hasOpenClient() && clients.list(isOwn).every(isOld),
    leave(): void {
      hasLeft = true
      clients.claim(holder, undefined)
      queue.dispatchSoon()
      leave()
    },
  }
}
