/** Tracks the open clients (admin connections) of all AccountSets, and decides which ones stay open while idle. */
import type { AdminClient } from '../../databases/connection.ts'
import { isRejectedLogin } from '../../databases/passwords.ts'
import type { ScanResults } from '../../databases/scans.ts'
import type { LoginRequest } from './logins.ts'

/**
 * How long a *spare* client stays open, so that the checks of one resync can reuse it. A spare is an idle client in addition
 * to those that the pool keeps for claims.
 */
export const SPARE_MS = 3000
/** Spare clients are kept only while a server has fewer than this many that are spare or in use. */
const MAX_SPARES = 4

export interface PooledClient {
  readonly client: AdminClient
  /** A digest of the login settings and the password. See `createIdentities`. */
  readonly identity: string
  /** Equal for all hostnames of one server. */
  readonly server: string
  /** Logins are numbered in the order in which they begin. */
  readonly serial: number
  readonly openedAt: number
  /** Cached results of costly queries, which the clients of one identity and server share. */
  readonly scanResults: ScanResults
  /** The server has rejected this client's password in a later login. */
  isRejected?: boolean
}

export type Filter = (pooled: PooledClient) => boolean

/** An AccountSet's request that the pool keep an idle client of this identity open. Unrelated to the claim of a Login. */
interface Claim extends Pick<PooledClient, 'identity' | 'server'> {
  /** Called for one claim when the last client of that identity is lost. */
  readonly onLost: (lost: PooledClient) => void
}

/** How many identities may keep an idle client on a server. The others have to log in when they have work. */
export const idleLimitOf = ({ maxConnections }: AdminClient): number =>
  Math.max(1, Math.floor(maxConnections / 4))

export class Clients {
  readonly #leased = new Set<PooledClient>()
  /** The idle clients. The value is the timer that closes a spare client. */
  readonly #idle = new Map<PooledClient, NodeJS.Timeout | undefined>()
  /** Leased clients that the server has closed, or whose hostname has moved to another server. */
  readonly #unusable = new WeakSet<PooledClient>()
  /** The claim of each member. If the idle limit does not allow a client for every claim, the earliest claims get one. */
  readonly #claims = new Map<symbol, Claim>()
  /** The servers that may have idle clients to close. */
  readonly #toTrim = new Set<string>()
  #lastSerial = 0

  get lastSerial(): number {
    return this.#lastSerial
  }

  /**
   * Logs in and adds an idle client, which replaces the idle ones of its identity. The newest of those stays open until the
   * login has succeeded.
   */
  async open({ identity, host, connect }: LoginRequest): Promise<void> {
    const serial = ++this.#lastSerial
    const isSibling: Filter = (each) => each.identity === identity
    const [replaced, ...spares] = this.#listIdle(isSibling)
    for (const spare of spares) this.close(spare)

    const client = await connect().catch((error: unknown) => {
      if (isRejectedLogin(error)) for (const sibling of this.list(isSibling)) sibling.isRejected = true
      throw error
    })
    const { server } = host
    const siblings = this.list(isSibling)
    for (const sibling of siblings) {
      const hasMoved = sibling.server !== server
      if (hasMoved) this.#unusable.add(sibling)
      if (this.#idle.has(sibling) && (hasMoved || sibling === replaced)) this.close(sibling)
    }
    const scanResults = siblings.find((each) => each.server === server)?.scanResults ?? new Map()
    const pooled = { client, identity, server, serial, openedAt: performance.now(), scanResults }
    void client.closed.then(() => {
      if (this.#idle.has(pooled)) this.lose(pooled)
      else this.#unusable.add(pooled)
    })
    this.release(pooled)
  }

  list(filter: Filter): readonly PooledClient[] {
    return [...this.#leased, ...this.#idle.keys()].filter(filter)
  }

  /** Leases the newest idle client that is acceptable. */
  take(accepts: Filter): PooledClient | undefined {
    const [pooled] = this.#listIdle(accepts)
    if (pooled === undefined) return undefined
    clearTimeout(this.#idle.get(pooled))
    this.#idle.delete(pooled)
    this.#leased.add(pooled)
    return pooled
  }

  release(pooled: PooledClient): void {
    this.#leased.delete(pooled)
    this.#idle.set(pooled, undefined)
    this.#toTrim.add(pooled.server)
    if (this.#unusable.has(pooled)) this.lose(pooled)
  }

  close(pooled: PooledClient): void {
    clearTimeout(this.#idle.get(pooled))
    this.#idle.delete(pooled)
    this.#leased.delete(pooled)
    this.#toTrim.add(pooled.server)
    pooled.client.close()
  }

  /** Closes a lost client. If it was the last of an identity that is claimed within the idle limit, a claim reopens it. */
  lose(pooled: PooledClient): void {
    this.close(pooled)
    const { client, identity, server } = pooled
    const isKept = this.#listClaimed(server).slice(0, idleLimitOf(client)).includes(identity)
    if (!isKept || this.list((each) => each.identity === identity).length > 0) return
    const claim = [...this.#claims.values()].find((each) => each.identity === identity)
    claim?.onLost(pooled)
  }

  /** Sets the holder's claim, replacing any earlier one. An undefined claim withdraws it. */
  claim(holder: symbol, claim: Claim | undefined): void {
    const before = this.#claims.get(holder)
    if (before?.identity === claim?.identity && before?.server === claim?.server) return
    if (claim) this.#claims.set(holder, claim)
    else this.#claims.delete(holder)
    for (const { server } of this.#listIdle((each) => each.identity === before?.identity))
      this.#toTrim.add(server)
  }

  /** Whether some identity on this client's server has to do without an idle client. */
  exceedsIdleLimit({ client, identity, server }: PooledClient): boolean {
    return new Set([...this.#listClaimed(server), identity]).size > idleLimitOf(client)
  }

  /** Closes the idle clients that are not needed, unless work is waiting for them. */
  trim(isAwaited: Filter): void {
    for (const server of [...this.#toTrim]) {
      this.#trimServer(server, isAwaited)
      if (!this.#listIdle((each) => each.server === server).some(isAwaited)) this.#toTrim.delete(server)
    }
  }

  /** Keeps one idle client for each claimed identity within the limit, and a few spare ones briefly. */
  #trimServer(server: string, isAwaited: Filter): void {
    const claimed = this.#listClaimed(server)
    const kept = new Set<string>()
    let room = MAX_SPARES - [...this.#leased].filter((each) => each.server === server).length
    for (const pooled of this.#listIdle((each) => each.server === server)) {
      const position = claimed.indexOf(pooled.identity)
      const timer = this.#idle.get(pooled)
      if (position >= 0 && position < idleLimitOf(pooled.client) && !kept.has(pooled.identity)) {
        kept.add(pooled.identity)
        clearTimeout(timer)
        this.#idle.set(pooled, undefined)
      } else if (position >= 0 && room > 0) {
        room -= 1
        this.#idle.set(pooled, timer ?? setTimeout(() => this.close(pooled), SPARE_MS).unref())
      } else if (!isAwaited(pooled)) {
        this.close(pooled)
      }
    }
  }

  /** Lists the identities that are claimed on a server, the earliest claim first. */
  #listClaimed(server: string): readonly string[] {
    // After a failover, a claim names the previous server until its holder's next lease, so open clients count too.
    const connected = new Set(this.list((each) => each.server === server).map(({ identity }) => identity))
    const claims = [...this.#claims.values()].filter(
      (each) => each.server === server || connected.has(each.identity),
    )
    return [...new Set(claims.map(({ identity }) => identity))]
  }

  /** Lists the matching idle clients, the newest first. */
  #listIdle(filter: Filter): readonly PooledClient[] {
    return [...this.#idle.keys()].filter(filter).sort((a, b) => b.serial - a.serial)
  }
}
