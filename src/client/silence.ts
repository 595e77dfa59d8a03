/**
 * Builds the failure for a call that got no response (a `Silence`), for `call.ts`. It sets `neverSent` if the request
 * certainly did not reach the server, from which `advice.ts` concludes that nothing was stored.
 */
import { codeOf, isUntrusted, wasNeverSent } from '../core/error-code.ts'
import type { Silence } from './failure.ts'

const SILENCE = { kind: 'silence', reason: 'NoAnswer' } as const

/** A request that failed before anything was sent. */
export function unsent(message: string, code?: string): Silence {
  return { ...SILENCE, message, ...(code && { code }), neverSent: true }
}

/**
 * Describes an error thrown by fetch. Only errors with a known file, network or certificate code keep their message,
 * because any other message may quote a header.
 */
export function silenceOf(error: unknown): Silence {
  if (!(error instanceof Error)) return { ...SILENCE, message: 'unknown' }
  // The Fetch standard blocks some ports.
  if (error.cause instanceof Error && error.cause.message === 'bad port')
    return unsent('the runtime sends nothing to this port', 'BAD_PORT')
  const code = codeOf(error)
  const sent = wasNeverSent(error) ? ({ neverSent: true } as const) : {}
  if (code === undefined) return { ...SILENCE, message: nameOf(error), ...sent }
  const message = KNOWN.has(code) || isUntrusted(code) ? causeWith(error, code)?.message : undefined
  return { ...SILENCE, message: message || code, code, ...sent }
}

/** Finds the error with this code in a chain of causes. */
function causeWith(error: unknown, code: string): Error | undefined {
  if (!(error instanceof Error)) return undefined
  return 'code' in error && error.code === code ? error : causeWith(error.cause, code)
}

/** Node's error codes, and our own `NO_CREDENTIALS` and `SERVER_UNUSABLE`. */
const KNOWN = new Set([
  'ABORT_ERR',
  'EACCES',
  'EAI_AGAIN',
  'ECONNABORTED',
  'ECONNREFUSED',
  'ECONNRESET',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'ENOENT',
  'ENOTFOUND',
  'EPIPE',
  'EPROTO',
  'ETIMEDOUT',
  'NO_CREDENTIALS',
  'SERVER_UNUSABLE',
])

const nameOf = ({ name }: Error): string => (/^[A-Za-z]{0,60}Error$/.test(name) ? name : 'Error')
