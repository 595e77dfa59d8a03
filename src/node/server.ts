/**
 * The HTTP or HTTPS server that runs an app on Node, for the main port, the admission port and the local commands such
 * as `mintonce dev`. It applies the limits of `limits.ts`, provides the `Bindings` of `handlers/context.ts`, runs the
 * work that follows a response, and shuts down gracefully.
 */
import { setMaxListeners } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { type AddressInfo, type Socket, Server as TcpServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { getRequestListener, type HttpBindings, RequestError } from '@hono/node-server'
import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response'
import type { Log } from '../core/deps.ts'
import { describeCrash } from '../core/error-code.ts'
import { linesOf } from '../core/headers.ts'
import { crashResponse, statusResponse } from '../handlers/answer.ts'
import type { Bindings } from '../handlers/context.ts'
import type { StatusAnswer } from '../handlers/status.ts'
import { LingeringResponse, receiveBody } from './body.ts'
import {
  type Connections,
  createBudget,
  cutOff,
  type Limits,
  limitConnections,
  MAIN_LIMITS,
  TLS_LIMITS,
} from './limits.ts'
import { malformedAnswer, rejectBytes, screenRequest } from './rejections.ts'
import type { Tls } from './tls.ts'
import { isWebSocketWatch, sendOverWebSocket, UpgradeResponse } from './websocket.ts'

/** A Hono app, or a wrapper around one. */
export interface App {
  readonly fetch: (request: Request, bindings: Bindings) => Response | Promise<Response>
}

interface ServeOptions {
  readonly app: App
  readonly port: number
  /** The address to listen on. Undefined means all interfaces. */
  readonly address: string | undefined
  readonly group: string
  /** How long to keep accepting connections after `stop`, because proxies notice late. */
  readonly drainMs: number
  readonly limits?: Limits
  readonly log: Log
  /** The TLS setup of the port. Undefined for plain HTTP. */
  readonly tls?: Tls | undefined
  /** The log event that announces the port. */
  readonly event?: 'admission_listening'
}

export interface Serving {
  readonly address: string
  readonly port: number
  /** Stops the server. A server from `serve` first finishes its requests and their follow-up work, such as Events. */
  readonly stop: () => Promise<void>
}

/**
 * How long an idle connection stays open. It is longer than a proxy keeps one (Go's default transport: 90 s), so that
 * the proxy never reuses a closed connection.
 */
const KEEP_ALIVE_MS = 120_000
const RECEIVE_MS = 30_000
/** How long an unread response may delay the work that follows it. */
const UNREAD_MS = 1000
/** How long callers get to read their responses at shutdown. */
const FLUSH_MS = 5000
/** How long a new or just released connection gets to send a request after the drain. */
const UNUSED_MS = 1000
/** The most requests that one connection may pipeline. Node would parse hundreds, and keep each unread response in memory. */
const MAX_PIPELINED = 10

const SETTINGS = {
  shouldUpgradeCallback: isWebSocketWatch,
  ServerResponse: LingeringResponse,
  keepAliveTimeout: KEEP_ALIVE_MS,
  headersTimeout: RECEIVE_MS,
  requestTimeout: RECEIVE_MS,
  // The listener checks this instead, and responds with a Status.
  requireHostHeader: false,
} as const

/** Serves the app over HTTP/1.1. Rejects when the address cannot be listened on. */
export async function serve(options: ServeOptions): Promise<Serving> {
  const { log, group, tls, limits = tls === undefined ? MAIN_LIMITS : TLS_LIMITS } = options
  const unanswered = new Set<ServerResponse>()
  const later = createLater(unanswered)
  const server = tls === undefined ? createServer(SETTINGS) : tls.createServer(SETTINGS)
  const connections = limitConnections(server, limits.connections)
  const { setBusy, isCrowded, headerLimitsOf } = connections
  const stopping = new AbortController()
  setMaxListeners(0, stopping.signal)
  const listener = createListener({ ...options, stopping: stopping.signal }, limits, headerLimitsOf, later)
  const pipelined = new WeakMap<Socket, number>()
  const handle = (incoming: IncomingMessage, outgoing: ServerResponse) => {
    const { socket } = incoming
    setBusy(socket, true)
    if (isCrowded()) outgoing.setHeader('Connection', 'close')
    const waiting = (pipelined.get(socket) ?? 0) + 1
    // Unread responses stay in memory, so a busy port allows no pipelining.
    const allowed = unanswered.size < limits.requests ? MAX_PIPELINED : 1
    if (waiting > allowed || socket.destroyed) return cutOff(socket)
    pipelined.set(socket, waiting)
    unanswered.add(outgoing)
    outgoing.once('close', () => {
      unanswered.delete(outgoing)
      const left = (pipelined.get(socket) ?? 1) - 1
      pipelined.set(socket, left)
      setBusy(socket, left > 0)
    })
    listener(incoming, outgoing).catch(() => outgoing.destroy())
  }
  server.on('request', handle)
  server.on('upgrade', (incoming: IncomingMessage, socket: Socket) =>
    // An earlier response still owns the socket.
    pipelined.get(socket) ? socket.destroy() : handle(incoming, new UpgradeResponse(incoming, socket)),
  )
  server.on('checkContinue', (incoming: IncomingMessage, outgoing: ServerResponse) => {
    // kube-apiserver mistakes a 100 for the final response, and its caller would see 200 whatever follows.
    if (tls?.certificateOf(incoming.socket) === undefined) outgoing.writeContinue()
    server.emit('request', incoming, outgoing)
  })
  server.on('clientError', (error: NodeJS.ErrnoException, socket) => {
    // Send no error if another response is due or has started. The client could mistake it for the result of a mint
    // request in progress.
    const waits = [...unanswered].some(
      ({ req, headersSent }) => req.socket === socket && (req.complete || headersSent),
    )
    if (waits) socket.destroy()
    else rejectBytes(error, socket as Socket, { group, limits: headerLimitsOf(socket as Socket) })
  })
  await listen(server, options)
  const { address, port } = server.address() as AddressInfo
  log('info', options.event ?? 'listening', { address, port })
  return {
    address,
    port,
    stop: () => stop({ server, unanswered, connections, stopping, later }, options),
  }
}

/** Passes each request to the app, with the bindings that only Node can provide. */
function createListener(
  { app, tls, group, log, stopping }: ServeOptions & { readonly stopping: AbortSignal },
  limits: Limits,
  headerLimitsOf: Connections['headerLimitsOf'],
  later: ReturnType<typeof createLater>,
) {
  const shareFor = createBudget(limits)
  const respond = async (request: Request, { incoming, outgoing }: HttpBindings): Promise<Response> => {
    const rejection = screenRequest(incoming, headerLimitsOf(incoming.socket), group)
    if (rejection !== undefined) return rejectAndClose(rejection)
    const clientCertificate = tls?.certificateOf(incoming.socket)
    // A certificate is verified during the handshake. If its CA has become trusted since, the client must reconnect.
    if (clientCertificate === undefined && tls?.hasCertificate(incoming.socket)) {
      outgoing.setHeader('Connection', 'close')
    }
    const { reserve, countFor, release } = shareFor(incoming)
    const body = receiveBody(incoming, reserve)
    const afterwards: Promise<unknown>[] = []
    try {
      const response = await app.fetch(request, {
        rawTarget: incoming.url,
        headerLines: linesOf(incoming.rawHeaders),
        clientCertificate,
        readBody: body.read,
        reserve,
        countFor,
        stopping,
        disconnect: () => void outgoing.destroy(),
        afterResponse: (work) => void afterwards.push(later.after(outgoing, work)),
      })
      if (!(outgoing instanceof UpgradeResponse && response.ok && response.body)) return response
      await sendOverWebSocket(incoming, response.body)
      return RESPONSE_ALREADY_SENT
    } finally {
      body.discard()
      later.answered(outgoing)
      // A request counts until its work ends, even if the caller has hung up.
      void Promise.all(afterwards).then(release)
    }
  }
  return getRequestListener((request, bindings) => respond(request, bindings as HttpBindings), {
    // `receiveBody` and `LingeringResponse` deal with unread bodies.
    autoCleanupIncoming: false,
    errorHandler: (error) => {
      if (error instanceof RequestError)
        return rejectAndClose(malformedAnswer('the path or the header host is missing or malformed'))
      log('error', 'crashed', describeCrash(error))
      return crashResponse()
    },
  })
}

const rejectAndClose = (status: StatusAnswer): Response =>
  statusResponse({ ...status, headers: { ...status.headers, Connection: 'close' } })

/** Tracks work that starts once a response has been sent or its connection has closed. */
function createLater(unanswered: ReadonlySet<ServerResponse>) {
  const pending = new Set<Promise<unknown>>()
  const waiting = new WeakMap<ServerResponse, PromiseWithResolvers<void>>()
  const goneFrom = (outgoing: ServerResponse): Promise<void> => {
    const gone = waiting.get(outgoing) ?? Promise.withResolvers<void>()
    if (!unanswered.has(outgoing)) gone.resolve()
    else if (!waiting.has(outgoing)) outgoing.once('close', gone.resolve)
    waiting.set(outgoing, gone)
    return gone.promise
  }
  return {
    pending,
    hasWork: (outgoing: ServerResponse): boolean => waiting.has(outgoing),
    after: (outgoing: ServerResponse, work: () => Promise<unknown>): Promise<unknown> => {
      const done = goneFrom(outgoing)
        .then(work)
        .catch(() => undefined)
      pending.add(done)
      return done.then(() => pending.delete(done))
    },
    /**
     * Starts the waiting work after `UNREAD_MS` at the latest. Call this when the response is ready. A caller must not
     * be able to suppress the Event for a minted password by not reading the response.
     */
    answered: (outgoing: ServerResponse): void => {
      const gone = waiting.get(outgoing)
      if (gone !== undefined) setTimeout(gone.resolve, UNREAD_MS).unref()
    },
  }
}

const listen = (server: Server, { port, address }: ServeOptions): Promise<void> =>
  new Promise((resolve, reject) => {
    server.once('error', reject)
    server.listen({ port, ...(address === undefined ? {} : { host: address }) }, () => {
      server.off('error', reject)
      resolve()
    })
  })

/** Waits for responses to be read. Node treats a connection as idle once its response has ended, even if unread. */
const flushed = (unanswered: ReadonlySet<ServerResponse>): Promise<unknown> => {
  const ended = [...unanswered].filter(({ writableEnded }) => writableEnded)
  const gone = ended.map((outgoing) => new Promise<void>((resolve) => outgoing.once('close', resolve)))
  return Promise.race([Promise.all(gone), sleep(FLUSH_MS, undefined, { ref: false })])
}

interface Running {
  readonly server: Server
  readonly stopping: AbortController
  readonly unanswered: ReadonlySet<ServerResponse>
  readonly connections: Connections
  readonly later: ReturnType<typeof createLater>
}

/** Keeps serving for `drainMs`, then ends watches and waits, closes the port, and waits for the remaining work. */
async function stop(
  { server, unanswered, connections, stopping, later }: Running,
  { drainMs, log }: ServeOptions,
): Promise<void> {
  log('info', 'draining', { drainMs })
  // This header stops clients from reusing a connection that is about to close.
  const announceEnd = (outgoing: ServerResponse) => {
    if (!outgoing.headersSent) outgoing.setHeader('Connection', 'close')
  }
  for (const outgoing of unanswered) announceEnd(outgoing)
  server.prependListener('request', (_incoming, outgoing) => announceEnd(outgoing))
  await sleep(drainMs)
  // Closes watches and completes mint requests that are waiting for an engine.
  stopping.abort()
  // A streamed response may never end by itself, unless it belongs to work that the process waits for, as a list does.
  for (const outgoing of unanswered) if (outgoing.chunkedEncoding && !later.hasWork(outgoing)) outgoing.end()
  await flushed(unanswered)
  // The HTTP server's own `close` would also cut off new connections, whose first request may be on its way.
  const closed = new Promise((resolve) => TcpServer.prototype.close.call(server, resolve))
  connections.closeUsed()
  await Promise.race([closed, sleep(UNUSED_MS, undefined, { ref: false })])
  connections.closeQuiet()
  // A list that began before the drain could not announce the end, so a proxy may reuse its connection at once.
  for (const outgoing of unanswered)
    outgoing.once('close', () => setTimeout(() => server.closeIdleConnections(), UNUSED_MS).unref())
  await closed
  await Promise.allSettled(later.pending)
}
