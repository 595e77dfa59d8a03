import { codeOf, isUntrusted, wasNeverSent } from '../core/error-code.ts'
import type { Silence } from './failure.ts'

/** Replaces the error of `Headers`, which would quote the token. */
export const noToken: Silence = {
  kind: 'silence',
  reason: 'NoAnswer',
  message: 'the token contains characters that an HTTP header cannot carry',
  code: 'NO_CREDENTIALS',
  neverSent: true,
}

/** The token function's error is dropped, because it may quote a token. */
export const noTokenSource: Silence = { ...noToken, message: 'there is no token: its source has failed' }

/** The caller aborted before anything was sent. */
export const aborted: Silence = {
  kind: 'silence',
  reason: 'NoAnswer',
  message: 'AbortError',
  neverSent: true,
}

/** The Fetch standard blocks some ports. */
const badPort: Silence = {
  kind: 'silence',
  reason: 'NoAnswer',
  message: 'the runtime sends nothing to this port',
  code: 'BAD_PORT',
  neverSent: true,
}

/**
 * Describes an error thrown by fetch. Only errors with a known file, network or certificate code keep their message,
 * because any other message may quote a header.
 */
export function silenceOf(error: unknown): Silence {
  const silence = { kind: 'silence', reason: 'NoAnswer' } as const
  if (!(error instanceof Error)) return { ...silence, message: 'unknown' }
  if (error.cause instanceof Error && error.cause.message === 'bad port') return badPort
  const code = codeOf(error)
  const sent = wasNeverSent(error) ? ({ neverSent: true } as const) : {}
  if (code === undefined) return { ...silence, message: nameOf(error), ...sent }
  const words = hasKnownWords(code) ? coded(error, code)?.message : undefined
  return { ...silence, message: words || code, code, ...sent }
}

/** Finds the error with this code in a chain of causes. */
function coded(error: unknown, code: string): Error | undefined {
  if (!(error instanceof Error)) return undefined
  return 'code' in error && error.code === code ? error : coded(error.cause, code)
}

const hasKnownWords = (code: string): boolean => KNOWN.has(code) || isUntrusted(code)

/** Node's error codes, and our own `NO_CREDENTIALS`. */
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
])

const nameOf = ({ name }: Error): string => (/^[A-Za-z]{0,60}Error$/.test(name) ? name : 'Error')
