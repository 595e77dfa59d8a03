/** Sends requests through a running `kubectl proxy`. */

import { request as httpRequest, type IncomingMessage } from 'node:http'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import type { Exchange, PlainResponse } from '../../src/client/exchange.ts'
import { markNeverSent } from '../../src/core/error-code.ts'
import { VERSION } from '../../src/version.ts'
import { EXIT, KubectlError } from './exit-codes.ts'
import { failedBeforeSending } from './response.ts'

export interface KubectlProxy {
  readonly socketPath: string
  /**
   * Sends a request, and rejects if the server's response did not arrive. `wasNeverSent` recognizes the errors that
   * prove that nothing was sent.
   */
  readonly exchange: Exchange
  /** Forwards each line of a watch. Resolves when the watch ends or is rejected. */
  readonly watch: (path: string, onLine: (line: string) => void, signal: AbortSignal) => Promise<void>
}

/** Matches a connection timeout. Such a request is not repeated, because another kubectl would only wait as long again. */
const CONNECT_TIMEOUT = /^(dial .*i\/o timeout|net\/http: TLS handshake timeout)/

export function clientOf(socketPath: string): KubectlProxy {
  const send = (method: string, path: string, body: string, signal: AbortSignal | undefined) =>
    new Promise<IncomingMessage>((resolve, reject) => {
      const headers = {
        'User-Agent': `kubectl-mintonce/${VERSION}`,
        Accept: 'application/json, */*',
        ...(body && { 'Content-Type': 'application/json' }),
      }
      // Each request has a new connection, so if the proxy has died, the connection fails before anything is sent.
      httpRequest({ socketPath, agent: false, method, path, headers, signal }, resolve)
        .on('error', reject)
        .end(body)
    })

  return {
    socketPath,
    async exchange({ method, url, body = '', signal }) {
      const { pathname, search } = new URL(url)
      return readResponse(await send(method, pathname + search, body, signal))
    },
    async watch(path, onLine, signal) {
      const events = await send('GET', path, '', signal)
      if (events.statusCode !== 200) return void events.destroy()
      for await (const line of createInterface(events)) onLine(line)
    },
  }
}

async function readResponse(incoming: IncomingMessage): Promise<PlainResponse> {
  const { statusCode: status = 0, headers } = incoming
  const body = await text(incoming)
  // The proxy reports its own failures in this way. Kubernetes would send a Status.
  const isProxyError = status === 500 && headers['content-type']?.startsWith('text/plain')
  if (isProxyError) throw errorOf(body.trim())
  return { status, headers: headers.warning ? { warning: headers.warning } : {}, text: body }
}

function errorOf(reason: string): Error {
  if (CONNECT_TIMEOUT.test(reason))
    return new KubectlError(EXIT.unavailable, `Unable to connect to the server: ${reason}`)
  const error = new Error('kubectl proxy got no response')
  return failedBeforeSending(reason) ? markNeverSent(error) : error
}
