/**
 * The HTTP client on Node, for the Kubernetes API, token issuers, webhooks and the mint service. Unlike the global
 * `fetch`, it takes TLS options, can repeat a header, and reports whether a failed request may have been sent.
 */
import {
  type ClientRequest,
  Agent as HttpAgent,
  request as httpRequest,
  type IncomingMessage,
} from 'node:http'
import { type AgentOptions, Agent as HttpsAgent, request as httpsRequest } from 'node:https'
import { isIP } from 'node:net'
import { checkServerIdentity, createSecureContext, TLSSocket } from 'node:tls'
import { urlToHttpOptions } from 'node:url'
import type { Fetch } from '../core/deps.ts'
import { markNeverSent } from '../core/error-code.ts'

/** The TLS, DNS and proxy options of a connection. `servername` is the hostname or IP address that the certificate must have. */
export type TlsOptions = Pick<
  AgentOptions,
  'ca' | 'cert' | 'key' | 'passphrase' | 'pfx' | 'servername' | 'rejectUnauthorized' | 'lookup' | 'proxyEnv'
>

export interface HttpsClient {
  /**
   * Sends a request. `more` overrides its headers, and each list item there becomes its own header line, which
   * `Headers` cannot express.
   */
  readonly fetch: (request: Request, more?: PlainRequest['headers']) => ReturnType<Fetch>
  /** Sends a request like `fetch`, without the cost of the Fetch API's objects. `to` is a URL or a path on the server. */
  readonly open: (to: string, request: PlainRequest) => Promise<IncomingMessage>
  /** Closes idle connections now, and busy ones after their response. */
  readonly close: () => void
}

/** The values of each header, by its lowercase name. */
export type HeaderLists = Readonly<Record<string, string[]>>

/**
 * A request without the Fetch API's objects. The body is buffered, so that a failing stream cannot send half a request.
 */
interface PlainRequest {
  readonly method: string
  /** The headers, with lowercase names. */
  readonly headers: Readonly<Record<string, string | string[]>>
  readonly body: string | Uint8Array
  readonly signal: AbortSignal
}

type Address = Pick<ReturnType<typeof urlToHttpOptions>, 'protocol' | 'hostname' | 'port' | 'auth'> & {
  readonly path: string
}

/**
 * How long an unused connection is kept by default. It is shorter than the idle timeouts of servers, so that a server
 * does not close a connection just as a request is sent.
 */
const IDLE_MS = 30_000
const BODILESS = new Set([204, 205, 304])

/**
 * A keep-alive HTTP client that never follows a redirect or repeats a request. If `server` is given, every request goes
 * there, below its path. Read or cancel each response to free its connection. Errors from before the connection was
 * established are marked as never sent. A connection that has been unused for `idleMs` is closed.
 */
export function createHttpsClient(
  server: string | undefined,
  tls: TlsOptions = {},
  idleMs = IDLE_MS,
): HttpsClient {
  const options = { keepAlive: true, timeout: idleMs, scheduling: 'lifo' as const }
  const plain = new HttpAgent(options)
  let secure: HttpsAgent | undefined
  const agentFor = ({ protocol }: Address): HttpAgent => {
    if (protocol !== 'https:') return plain
    secure ??= new HttpsAgent({ ...options, ...withContext(tls) })
    return secure
  }
  const base = server === undefined ? undefined : addressOf(server)
  /** Keeps pending requests reachable: a garbage-collected Request no longer forwards aborts. */
  const alive = new Set<Request>()
  const open: HttpsClient['open'] = async (url, request) => {
    const to = base === undefined ? addressOf(url) : below(base, url)
    return send(request, to, agentFor)
  }
  return {
    open,
    fetch: async (request, more = {}) => {
      const body = new Uint8Array(await request.arrayBuffer())
      const { method, signal, url } = request
      const headers = { ...Object.fromEntries(request.headers), ...more }
      alive.add(request)
      const over = () => alive.delete(request)
      const answer = await open(url, { method, headers, body, signal }).catch((error: unknown) => {
        over()
        throw error
      })
      return toResponse(answer.once('close', over), method)
    },
    close: () => {
      if (secure !== undefined) retire(secure)
      retire(plain)
    },
  }
}

/**
 * Replaces the certificates and keys in the options with a secure context, so that the PEM is parsed only once. This
 * also keeps it out of the pool key that the agent builds for each request.
 */
export function withContext({ ca, cert, key, passphrase, pfx, ...rest }: TlsOptions): AgentOptions {
  // As in Go, a CA that is named may be an intermediate.
  const allowPartialTrustChain = ca !== undefined
  return {
    ...rest,
    ...withoutAddressInSni(rest),
    secureContext: createSecureContext({ ca, cert, key, passphrase, pfx, allowPartialTrustChain }),
  }
}

/** SNI cannot carry an IP address (RFC 6066, section 3), but the certificate must still be valid for that address. */
function withoutAddressInSni({ servername = '' }: TlsOptions): AgentOptions {
  const address = servername.replace(/^\[(.*)\]$/, '$1')
  if (!isIP(address)) return {}
  return {
    servername: '',
    checkServerIdentity: (_, certificate) => checkServerIdentity(address, certificate),
  }
}

function addressOf(url: string): Address {
  const { protocol, hostname, port, auth, path } = urlToHttpOptions(new URL(url))
  return {
    protocol: protocol ?? null,
    hostname: hostname ?? null,
    path: path ?? '/',
    ...(port === undefined ? {} : { port }),
    ...(auth === undefined ? {} : { auth }),
  }
}

/**
 * Appends the path and query of `asked`, a URL or a path, to the path of `base`. A Request's URL is normalized, so its
 * path starts at the first slash after the authority.
 */
function below(base: Address, asked: string): Address {
  const from = asked.startsWith('/') ? 0 : asked.indexOf('/', asked.indexOf('//') + 2)
  const [path = ''] = asked.slice(from).split('#', 1)
  return { ...base, path: `${base.path.replace(/\/+$/, '')}${path}` }
}

/** Closes the idle connections of an agent, and keeps it from pooling those that are still busy. */
function retire(agent: HttpAgent): void {
  agent.maxFreeSockets = 0
  for (const sockets of Object.values(agent.freeSockets)) {
    for (const socket of sockets ?? []) socket.destroy()
  }
}

function send(
  request: PlainRequest,
  to: Address,
  agentFor: (to: Address) => HttpAgent,
): Promise<IncomingMessage> {
  const { method, signal, body } = request
  // Always send a length: `node:http` does not frame the body of a DELETE.
  const headers = { ...request.headers, 'content-length': String(Buffer.byteLength(body)) }
  const start = to.protocol === 'https:' ? httpsRequest : httpRequest
  return new Promise((resolve, reject) => {
    let isAnswered = false
    const answered = (answer: IncomingMessage) => {
      isAnswered = true
      resolve(answer)
    }
    const outgoing = begin(() => start({ ...to, method, headers, agent: agentFor(to) }, answered))
    const mayHaveLeft = watchConnection(outgoing)
    // Cheaper than the `signal` option of `node:http`, with the same error.
    const abort = () => {
      // If the response is complete but unread, Node removes its own listener before the socket emits this error.
      outgoing.socket?.once('error', () => undefined)
      outgoing.destroy(Object.assign(new Error('aborted', { cause: signal.reason }), { code: 'ABORT_ERR' }))
    }
    if (signal.aborted) abort()
    else signal.addEventListener('abort', abort, { once: true })
    outgoing
      .once('error', (error) => reject(mayHaveLeft() ? error : markNeverSent(error)))
      .once('close', () => {
        signal.removeEventListener('abort', abort)
        // A 101 response closes the request without an error.
        if (!isAnswered) reject(new Error('no answer'))
      })
      .end(body)
  })
}

/**
 * Starts a request, and marks an error from that as never sent. An invalid header or certificate throws here, before
 * any connection exists.
 */
function begin(start: () => ClientRequest): ClientRequest {
  try {
    return start()
  } catch (error) {
    throw markNeverSent(error)
  }
}

/** Tracks whether bytes may have been sent: at once on a reused connection, and after the handshake on a new one. */
function watchConnection(outgoing: ClientRequest): () => boolean {
  let isOpen = false
  const opened = () => {
    isOpen = true
  }
  outgoing.once('socket', (socket) => {
    if (outgoing.reusedSocket || !socket.connecting) opened()
    else socket.once(socket instanceof TLSSocket ? 'secureConnect' : 'connect', opened)
  })
  return () => isOpen
}

function toResponse(answer: IncomingMessage, method: string): Response {
  const { statusCode: status = 0, rawHeaders } = answer
  const headers = new Headers()
  for (let at = 0; at < rawHeaders.length; at += 2)
    headers.append(rawHeaders[at] ?? '', rawHeaders[at + 1] ?? '')
  const hasBody = !BODILESS.has(status) && method !== 'HEAD'
  if (!hasBody) answer.resume()
  try {
    return new Response(hasBody ? streamOf(answer) : null, { status, headers })
  } catch (error) {
    // `Response` rejects a status outside 200 to 599.
    answer.destroy()
    throw error
  }
}

/** Converts a response body to a web stream. This is much cheaper than `Readable.toWeb`. */
function streamOf(answer: IncomingMessage): ReadableStream<Uint8Array> {
  let isOver = false
  return new ReadableStream({
    start(controller) {
      const over = (finish: () => void) => () => {
        if (!isOver) finish()
        isOver = true
      }
      answer
        .on('data', (chunk: Buffer) => {
          if (isOver) return
          controller.enqueue(chunk)
          answer.pause()
        })
        .once(
          'end',
          over(() => controller.close()),
        )
        .once('error', (error) => over(() => controller.error(error))())
        .once(
          'close',
          over(() => controller.error(new Error('the answer broke off'))),
        )
    },
    pull: () => void answer.resume(),
    cancel: () => {
      isOver = true
      answer.destroy()
    },
  })
}
