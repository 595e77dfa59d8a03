/**
 * Rejects malformed, ambiguous or oversized HTTP requests before they reach the app, for `server.ts`. Like every error
 * of the API, the response is a Kubernetes `Status`.
 */
import { type IncomingMessage, STATUS_CODES } from 'node:http'
import type { Socket } from 'node:net'
import { JSON_HEADERS, statusBody } from '../handlers/answer.ts'
import type { StatusAnswer } from '../handlers/status.ts'
import { toStatus } from '../handlers/status.ts'
import { type HeaderLimits, MANY_HEADERS } from './limits.ts'

/**
 * Matches a valid Host header: a name or an address, with an optional port. This server ignores the host, but a proxy
 * may not, so an ambiguous one is rejected.
 */
const HOST = /^([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(:\d{1,5})?$/

/** Finds ambiguous requests: Node keeps the first of two Authorization headers, and joins others. */
function problemOf(incoming: IncomingMessage): string | undefined {
  const seen = new Map<string, number>()
  for (let i = 0; i < incoming.rawHeaders.length; i += 2) {
    const name = incoming.rawHeaders[i]?.toLowerCase() ?? ''
    seen.set(name, (seen.get(name) ?? 0) + 1)
  }
  const repeated = ['authorization', 'host', 'content-type'].find((name) => (seen.get(name) ?? 0) > 1)
  if (repeated !== undefined) return `the header ${repeated} may be given once only`
  if (!HOST.test(incoming.headers.host ?? '')) return 'the header host is malformed'
  if (!incoming.url?.startsWith('/')) return 'the request target must be an absolute path'
  return undefined
}

/** Returns the rejection for a request that must not reach the app, and otherwise undefined. */
export function screenRequest(
  incoming: IncomingMessage,
  limits: HeaderLimits,
  group: string,
): StatusAnswer | undefined {
  if (incoming.rawHeaders.length > 2 * limits.lines) return tooManyHeaders(limits, group)
  const problem = problemOf(incoming)
  return problem === undefined ? undefined : malformedAnswer(problem)
}

export const malformedAnswer = (message: string, code = 400): StatusAnswer => ({
  code,
  reason: 'BadRequest',
  message,
})

/**
 * Returns the response to headers that exceed the limits. If load has lowered the limits, it reports overload instead
 * of 431, because the same request can succeed later.
 */
const tooManyHeaders = (limits: HeaderLimits, group: string): StatusAnswer =>
  limits === MANY_HEADERS
    ? malformedAnswer(`the headers are larger than ${limits.bytes} bytes or ${limits.lines} lines`, 431)
    : toStatus({ reason: 'overloaded' }, group)

/** Answers a request that Node could not parse. It has no ServerResponse. */
export function rejectBytes(
  error: NodeJS.ErrnoException,
  socket: Socket,
  { group, limits }: { readonly group: string; readonly limits: HeaderLimits },
): void {
  if (!socket.writable || error.code === 'ECONNRESET') return void socket.destroy()
  const status =
    error.code === 'HPE_HEADER_OVERFLOW'
      ? tooManyHeaders(limits, group)
      : malformedAnswer(
          'this is not a valid HTTP/1.1 request',
          error.code === 'ERR_HTTP_REQUEST_TIMEOUT' ? 408 : 400,
        )
  const body = `${JSON.stringify(statusBody(status))}\n`
  const fields = {
    ...JSON_HEADERS,
    ...status.headers,
    'Content-Length': Buffer.byteLength(body),
    Connection: 'close',
  }
  const lines = Object.entries(fields).map(([name, value]) => `${name}: ${value}\r\n`)
  socket.end(`HTTP/1.1 ${status.code} ${STATUS_CODES[status.code]}\r\n${lines.join('')}\r\n${body}`)
}
