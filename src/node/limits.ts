/**
 * Protects a port of the mint service from overload, for `server.ts`. `createBudget` limits the requests in progress
 * and their memory, and the app rejects a request that does not fit with a 429. `limitConnections` limits the open
 * connections and the size of their headers.
 */
import type { IncomingMessage, Server } from 'node:http'
import type { Socket } from 'node:net'
import { shareOf } from '../core/quota.ts'
import type { CountFor, Reserve } from '../handlers/context.ts'

/** What all callers of one port may use together, authenticated or not. Sized for a container of 256 MiB. */
export interface Limits {
  readonly connections: number
  readonly requests: number
  /** The memory for headers, bodies and parsed bodies, beyond the first `OWN_BYTES` of each request. */
  readonly bytes: number
}

export const MAIN_LIMITS: Limits = { connections: 512, requests: 256, bytes: 16 * 2 ** 20 }
/**
 * The limits of the main port with TLS. They are lower, because a TLS connection takes more memory, and the admission
 * port usually runs in the same process.
 */
export const TLS_LIMITS: Limits = { connections: 512, requests: 200, bytes: 8 * 2 ** 20 }

/**
 * The bytes that each request may use outside the shared budget. An ordinary request fits in this, so it still works
 * when large ones have used up the shared bytes.
 */
const OWN_BYTES = 16 * 1024
/** The memory that a header name or value takes in addition to its text. */
const STRING_BYTES = 100
const PROBE = /^\/(livez|healthz|readyz)(\?|$)/
/**
 * Matches revoke and discovery requests, which may exceed the request limit by `URGENT_REQUESTS`. Revoking is urgent,
 * and failed discovery affects every client of the cluster.
 */
const URGENT = /^\/(apis(\/[^/?]+){0,2}|openapi\/[^?]*|[^?]*\/credentials\/[^/?]+\/revoke)(\?|$)/
const URGENT_REQUESTS = 32

interface Share {
  readonly reserve: Reserve
  readonly countFor: CountFor
  readonly release: () => void
}

const REJECTED: Share = { reserve: () => false, countFor: () => false, release: () => undefined }

/** Gives each request its share of a port's limits. A request above the limits cannot reserve anything. */
export function createBudget(limits: Limits): (incoming: IncomingMessage) => Share {
  const free = { ...limits }
  const users = createUserCounts()
  return ({ url = '', rawHeaders }) => {
    // Probes must pass under load. The connection limit bounds them instead.
    const count = PROBE.test(url) ? 0 : 1
    let [total, shared] = [0, 0]
    const reserve = (bytes: number) => {
      const more = Math.max(0, total + bytes - OWN_BYTES) - shared
      if (more > free.bytes) return false
      total += bytes
      shared += more
      free.bytes -= more
      return true
    }
    const headBytes = rawHeaders.reduce((sum, text) => sum + text.length + STRING_BYTES, url.length)
    const extra = URGENT.test(url) ? URGENT_REQUESTS : 0
    if (count > Math.max(free.requests + extra, 0) || !reserve(headBytes)) return REJECTED
    free.requests -= count
    let owner: string | undefined
    const countFor = (user: string) => {
      if (!users.add(user, limits.requests + extra)) return false
      owner = user
      return true
    }
    const release = () => {
      free.requests += count
      free.bytes += shared
      if (owner !== undefined) users.remove(owner)
    }
    return { reserve, countFor, release }
  }
}

/** Counts the requests in progress of each authenticated user. */
function createUserCounts() {
  const counts = new Map<string, number>()
  let total = 0
  return {
    /**
     * Counts a request of this user. Returns false and counts nothing if the user already holds their share of the
     * limit.
     */
    add(user: string, limit: number): boolean {
      const own = counts.get(user) ?? 0
      if (own >= shareOf(limit, total - own)) return false
      counts.set(user, own + 1)
      total += 1
      return true
    },
    remove(user: string): void {
      const left = (counts.get(user) ?? 1) - 1
      if (left === 0) counts.delete(user)
      else counts.set(user, left)
      total -= 1
    },
  }
}

export interface HeaderLimits {
  readonly bytes: number
  readonly lines: number
}

/**
 * The usual header limits. Node's default of 16 KiB is too small for the identity headers of people in hundreds of
 * groups.
 */
export const MANY_HEADERS: HeaderLimits = { bytes: 128 * 1024, lines: 4000 }
/**
 * The header limits for an untrusted connection that is admitted while more than `CROWD` are open. They are low,
 * because Node buffers incomplete headers where the budget cannot count them.
 */
const FEW_HEADERS: HeaderLimits = { bytes: 16 * 1024, lines: 100 }
const CROWD = 128

/**
 * How long a connection may be silent before it is closed to make room. Until then, it is probably about to send a
 * request.
 */
const GRACE_MS = 2000
/** The maximum number of queued connections. A queued connection is not read, so it takes almost no memory. */
const MAX_QUEUED = 2048

export interface Connections {
  /** Records whether a connection has a request in progress. */
  readonly setBusy: (socket: Socket, isBusy: boolean) => void
  /** Whether connections are queueing, so that others should close after their response. */
  readonly isCrowded: () => boolean
  /** Closes the connections that have had a request, and have none in progress. */
  readonly closeUsed: () => void
  /** Closes all connections without a request in progress, including new and queued ones. */
  readonly closeQuiet: () => void
  readonly headerLimitsOf: (socket: Socket) => HeaderLimits
}

/**
 * Serves at most `most` connections, and queues the rest. While any queue, silent ones are closed after a grace period.
 * The newest is served first, so that a crowd of idle connections cannot lock out a probe.
 */
export function limitConnections(server: Server, most: number): Connections {
  /** The admitted connections without a request in progress, by peer, oldest first. */
  const quiet = new Map<
    string,
    { readonly socket: Socket; readonly since: number; readonly isNew: boolean }
  >()
  const queue: Socket[] = []
  const limits = new WeakMap<Socket, HeaderLimits>()
  // Node's own listener starts to read, and for HTTPS the handshake.
  const listeners = server.listeners('connection')
  const pauseNew = (pauseOnConnect: boolean) => Object.assign(server, { pauseOnConnect })
  let open = 0
  let timer: NodeJS.Timeout | undefined

  function setQuiet(socket: Socket, isNew: boolean): void {
    if (!socket.destroyed) quiet.set(peerOf(socket), { socket, since: performance.now(), isNew })
  }
  function setBusy(socket: Socket, isBusy: boolean): void {
    if (isBusy) quiet.delete(peerOf(socket))
    else setQuiet(socket, false)
  }
  function admit(): void {
    const socket = open < most ? queue.pop() : undefined
    if (socket === undefined) return
    const peer = peerOf(socket)
    open += 1
    socket.once('close', () => {
      open -= 1
      quiet.delete(peer)
      admit()
    })
    setQuiet(socket, true)
    limitHeaders(socket)
    // Otherwise the TLS socket on top of this one would start paused too.
    pauseNew(false)
    for (const listener of listeners) listener.call(server, socket)
    pauseNew(true)
    socket.resume()
  }
  function makeRoom(): void {
    for (const { socket, since } of [...quiet.values()].slice(0, queue.length))
      if (performance.now() - since > GRACE_MS) socket.destroy()
    timer = queue.length > 0 ? setTimeout(makeRoom, 100) : undefined
  }
  pauseNew(true)
  server.removeAllListeners('connection').on('connection', (socket: Socket) => {
    if (queue.push(socket) > MAX_QUEUED) queue.shift()?.destroy()
    admit()
    if (queue.length > 0 && timer === undefined) makeRoom()
  })

  const limitHeaders = (socket: Socket) => {
    const isKnown = 'authorized' in socket && socket.authorized === true
    const allowed = isKnown || open <= CROWD ? MANY_HEADERS : FEW_HEADERS
    limits.set(socket, allowed)
    // Node reads both right after this call. Some versions silently drop lines above the count, so allow one
    // more, which lets `screenRequest` see that there were too many.
    Object.assign(server, { maxHeaderSize: allowed.bytes, maxHeadersCount: allowed.lines + 1 })
  }
  server.prependListener('secureConnection', limitHeaders)
  return {
    setBusy,
    isCrowded: () => queue.length > 0,
    closeUsed() {
      for (const { socket, isNew } of quiet.values()) if (!isNew) socket.destroy()
    },
    closeQuiet() {
      for (const socket of queue.splice(0)) socket.destroy()
      for (const { socket } of quiet.values()) socket.destroy()
    },
    headerLimitsOf: (socket) => limits.get(socket) ?? MANY_HEADERS,
  }
}

/**
 * Closes a connection that pipelines too much. Node still parses what it has read, and would keep thousands of requests for each
 * connection until the end of the event loop's turn. No public API prevents that, so this detaches the parser's callback.
 */
export function cutOff(socket: Socket & { parser?: { onIncoming: () => number } | null }): void {
  if (socket.parser) socket.parser.onIncoming = () => 0
  socket.destroy()
}

/** Identifies a connection: a TCP socket and the TLS socket on top of it have the same peer. */
const peerOf = ({ remoteAddress, remotePort }: Socket): string => `${remoteAddress} ${remotePort}`
