/**
 * Builds the HTTP responses of the mint service. An error is a Kubernetes `Status`, whose content `status.ts` chooses.
 */
import type { Context } from 'hono'
import type { Failure } from '../core/failure.ts'
import { toWarningHeader } from '../core/warning-header.ts'
import type { Env } from './context.ts'
import { internal, type StatusAnswer, toStatus } from './status.ts'

/** The headers that forbid caching and content sniffing. */
export const HEADERS = { 'Cache-Control': 'no-store', 'X-Content-Type-Options': 'nosniff' } as const
export const JSON_HEADERS = { ...HEADERS, 'Content-Type': 'application/json' } as const

export const json = (body: unknown, status = 200, headers: Readonly<Record<string, string>> = {}): Response =>
  new Response(`${JSON.stringify(body)}\n`, { status, headers: { ...JSON_HEADERS, ...headers } })

export const text = (body: string, status = 200): Response =>
  new Response(body, { status, headers: { ...HEADERS, 'Content-Type': 'text/plain; charset=utf-8' } })

/** Responds with the public part of a failure, and keeps all of it for the log. */
export function reject(c: Context<Env>, given: Failure): Response {
  // A caller who hangs up cancels the calls of its read, and the Kubernetes API is not to blame for that.
  const isAbandoned = given.reason === 'kube_timeout' && c.req.method === 'GET' && c.req.raw.signal.aborted
  const failure: Failure = isAbandoned ? { reason: 'caller_gone' } : given
  c.set('failure', failure)
  return statusResponse(toStatus(failure, c.get('group')))
}

export const statusResponse = (status: StatusAnswer): Response =>
  json(statusBody(status), status.code, status.headers)

/**
 * Builds a `metav1.Status`. The failure code is the reason of its first cause, because client-go drops headers and
 * unknown fields. Causes about fields already have a code, and get no further cause: callers and kubectl show each one
 * as a problem.
 */
export const statusBody = ({ message, reason, failureCode = reason, details, code }: StatusAnswer) => ({
  kind: 'Status',
  apiVersion: 'v1',
  metadata: {},
  status: 'Failure',
  message,
  reason,
  details: { causes: [{ reason: failureCode, message }], ...details },
  code,
})

/** The response to an unexpected error. */
export const crashResponse = (): Response => statusResponse(internal('internal error'))

export const warningHeaders = (warnings: readonly string[]): Readonly<Record<string, string>> =>
  warnings.length === 0 ? {} : { Warning: warnings.map(toWarningHeader).join(', ') }
