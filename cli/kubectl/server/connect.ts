/** Calls the mint service at `--server` with the caller's token. The credentials of a kubeconfig never go there. */

import type { IncomingMessage } from 'node:http'
import { text as readText } from 'node:stream/consumers'
import { isRedirect } from '../../../src/client/advice.ts'
import { JSON_BODY, type PlainRequest, type PlainResponse } from '../../../src/client/exchange.ts'
import { codeOf, isUntrusted, wasNeverSent } from '../../../src/core/error-code.ts'
import { parseJson, textAt } from '../../../src/core/json.ts'
import { timeLimit } from '../../../src/core/time-limit.ts'
import type { Env } from '../../../src/k8s/node-files.ts'
import { createHttpsClient, type HeaderLists, type TlsOptions } from '../../../src/k8s/node-https.ts'
import { VERSION } from '../../../src/version.ts'
import { BY_STATUS, EXIT } from '../exit-codes.ts'
import { ServerError } from './error.ts'
import { openTokenFile, readCaFile } from './files.ts'
import type { ServerOptions } from './options.ts'
import { findTunnelTarget } from './route.ts'
import { explainRejection, identifyToken, type TokenSource } from './token.ts'
import type { TunnelCluster } from './tunnel.ts'

export interface Server {
  readonly options: ServerOptions
  /**
   * Sends a request to the server, ignoring the origin of its URL. Rejects with a ServerError if it is certain that
   * nothing was changed.
   */
  readonly exchange: (request: PlainRequest, timeoutMs?: number) => Promise<PlainResponse>
  /** A digest of the identity in the token. */
  readonly identify: () => string
  /** Lets the next run of a token command use the terminal, if there is one. */
  readonly allowSignIn: () => void
  /**
   * Whether requests pass through a tunnel into the cluster of the kubeconfig, which means that the server belongs to
   * it.
   */
  readonly isTunneled: boolean
  readonly close: () => void
}

interface Context {
  readonly env: Env
  readonly cluster: TunnelCluster
  /** The impersonation headers. */
  readonly headers?: HeaderLists
  /** Forbids a token command to use the terminal. */
  readonly isUnattended?: boolean | undefined
}

/** The default request timeout. It covers a cold start on Knative, followed by the mint service's own timeout. */
const DEFAULT_TIMEOUT_MS = 60_000

/** Gets the first token and opens any tunnel, but sends no request. Throws a ServerError. */
export async function connectToServer(options: ServerOptions, context: Context): Promise<Server> {
  const url = new URL(options.url)
  const target = await findTunnelTarget(url, context.env)
  const tls = await readTls(url, options)
  const tokens = await openTokens(options, context)
  const identity = identifyToken(await tokens.get())
  const tunnel = target && (await (await import('./tunnel.ts')).openServerTunnel(target, context.cluster))
  const address = tunnel ? `${url.protocol}//${tunnel.host}:${tunnel.port}${url.pathname}` : url.href
  const client = createHttpsClient(address, tls)

  async function send(request: PlainRequest, token: string, timeoutMs: number): Promise<PlainResponse> {
    const { method, body = '' } = request
    const headers = {
      'user-agent': `kubectl-mintonce/${VERSION}`,
      ...request.headers,
      ...context.headers,
      // A gateway routes by this header, also at the end of a tunnel.
      host: url.host,
      authorization: `Bearer ${token}`,
    }
    const { signal, clear } = timeLimit(timeoutMs, request.signal)
    const response = await client
      .open(request.url, { method, headers, body, signal })
      .then(readResponse, (error: unknown) => {
        throw wasNeverSent(error) ? explainUnsent(error, options) : error
      })
      .finally(clear)
    if (response.status >= 300 && response.status < 500) checkRejection(response, url)
    return response
  }

  /**
   * Sends a request with the current token. If `--token-command` provides a new one, it retries once, but only after
   * the mint service's own 401, which proves that nothing was changed.
   */
  async function exchange(request: PlainRequest, timeoutMs = DEFAULT_TIMEOUT_MS): Promise<PlainResponse> {
    let token = await tokens.get()
    let response = await send(request, token, timeoutMs)
    if (response.status !== 401) return response
    let reason = readStatusMessage(response)
    const next = reason === undefined ? token : ((await tokens.replace?.(token)) ?? token)
    if (next !== token) {
      token = next
      response = await send(request, token, timeoutMs)
      if (response.status !== 401) return response
      reason = readStatusMessage(response)
    }
    const message = explainRejection(token, tokens, reason)
    const text = JSON.stringify({ kind: 'Status', code: 401, reason: 'Unauthorized', message })
    return { status: 401, headers: JSON_BODY, text }
  }

  return {
    options,
    exchange,
    identify: () => identity,
    allowSignIn: () => tokens.allowSignIn?.(),
    isTunneled: tunnel !== undefined,
    close() {
      client.close()
      tunnel?.close()
    },
  }
}

async function openTokens(options: ServerOptions, context: Context): Promise<TokenSource> {
  if (options.tokenCommand !== undefined)
    return (await import('./token-command.ts')).openTokenCommand(options.tokenCommand, context)
  const read = await openTokenFile(options.tokenFile)
  let token = await read()
  async function get(): Promise<string> {
    // A file that is being rewritten, or was deleted by the user's command, must not prevent a revocation.
    token = await read().catch(() => token)
    return token
  }
  return { flag: '--token-file', get }
}

async function readResponse(incoming: IncomingMessage): Promise<PlainResponse> {
  const headers = Object.entries(incoming.headers).map(([name, value]) => [name, String(value)])
  return {
    status: incoming.statusCode ?? 0,
    headers: Object.fromEntries(headers),
    text: await readText(incoming),
  }
}

/** Returns the message of a Status, or undefined if the response is not a Status, as when a gateway has sent it. */
function readStatusMessage({ text }: PlainResponse): string | undefined {
  const body = parseJson(text)
  return textAt(body, 'kind') === 'Status' ? (textAt(body, 'message') ?? '') : undefined
}

async function readTls({ hostname }: URL, { caFile }: ServerOptions): Promise<TlsOptions> {
  // The certificate must match the URL, not the local end of a tunnel.
  return { servername: hostname, ...(caFile !== undefined && { ca: await readCaFile(caFile) }) }
}

/** Explains an error that occurred before the request had a connection. */
function explainUnsent(error: unknown, { url, caFile }: ServerOptions): ServerError {
  const code = codeOf(error) ?? 'no reason'
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return new ServerError(EXIT.failed, `the certificate of ${url} is for another hostname. Check --server`)
  if (code === 'CERT_HAS_EXPIRED')
    return new ServerError(
      EXIT.failed,
      `the certificate of ${url} has expired. Ask its administrator to renew it`,
    )
  if (isUntrusted(code)) {
    const advice = caFile ? `Check that ${caFile} has the CA that signed it` : 'Give its CA with --ca-file'
    return new ServerError(EXIT.failed, `the certificate of ${url} is not trusted (${code}). ${advice}`)
  }
  if (/^(EPROTO$|ERR_SSL_)/.test(code))
    return new ServerError(
      EXIT.failed,
      `the TLS handshake with ${url} failed (${code}). Check that this port serves HTTPS`,
    )
  const reason = code === 'ABORT_ERR' ? 'timed out' : code
  return new ServerError(
    EXIT.unavailable,
    `cannot connect to ${url} (${reason}). Check --server, and that the server is running`,
  )
}

/** Accepts a rejection by the mint service, and any 401. Throws a ServerError if something else has responded. */
function checkRejection({ status, headers, text }: PlainResponse, url: URL): void {
  if (isRedirect(status)) {
    // The rest of the address may hold a secret of a sign-in page.
    const origin = URL.parse(headers.location ?? '', url.href)?.origin
    const where = origin && origin !== url.origin ? ` to ${origin}` : ''
    throw new ServerError(
      EXIT.failed,
      `${url.origin} responded with a redirect (${status})${where}, and a token never follows one. Set --server to the address of the mint service itself`,
    )
  }
  if (status === 401 || textAt(parseJson(text), 'kind') === 'Status') return
  const advice =
    status === 431
      ? 'The headers are too large for it, so check the length of the token'
      : 'Check --server, and any gateway in front of the service'
  throw new ServerError(
    BY_STATUS[status] ?? EXIT.failed,
    `${url.origin} responded with ${status}, but not as a mint service does. ${advice}`,
  )
}
