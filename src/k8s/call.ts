/**
 * Makes one JSON call to the Kubernetes API over a `Send`, with limits on its time and size. Network errors, timeouts
 * and error responses all become a `KubeFailure`. Every method of `Kube` that calls the API goes through this file.
 */
import type { Deps, Log } from '../core/deps.ts'
import { secondsBetween } from '../core/deps.ts'
import { codeOf, wasNeverSent } from '../core/error-code.ts'
import type { KubeFailure } from '../core/failure.ts'
import { isObject, type Json, parseJson } from '../core/json.ts'
import { fail, ok, type Result } from '../core/result.ts'
import { fromUtf8 } from '../core/text.ts'
import { timeLimit, whenAborted } from '../core/time-limit.ts'
import type { Secret } from './objects.ts'
import { redactedReason } from './redact.ts'
import { parseRejection } from './rejection.ts'
import type { KubeRequest, Send } from './send.ts'

/** One request to the Kubernetes API. */
export interface Call {
  readonly method: KubeRequest['method']
  /** The absolute path, built with `joinPath`. */
  readonly path: string
  readonly query?: Readonly<Record<string, string | undefined>>
  readonly body?: Json | readonly unknown[]
  /** The media type of the body. Defaults to application/json. */
  readonly contentType?: string
  readonly signal?: AbortSignal | undefined
  /** The name of the call in messages and metrics, such as `get Secret`. It never contains an object's name. */
  readonly what: string
  /** The size limit for the response body. A longer response is a failure. */
  readonly maxBytes?: number
  /**
   * Every Secret that a rejection message could quote. Without this list, only the name of the webhook or policy is
   * logged.
   */
  readonly secrets?: readonly Secret[] | undefined
}

export type KubeResult<T> = Result<T, KubeFailure>
export type KubeCall = (call: Call) => Promise<KubeResult<Json>>

/** The media type of a JSON patch (RFC 6902, section 6). */
export const JSON_PATCH = 'application/json-patch+json'

/**
 * The default size limit for a response. etcd limits an object to 1.5 MiB, but base64, managed fields and escapes make
 * it longer on the wire.
 */
const MAX_OBJECT_BYTES = 4 * 1024 * 1024
export const MAX_LIST_BYTES = 32 * 1024 * 1024

/**
 * Returns a function that sends a call once and parses the response. `timeoutMs` holds even if `send` ignores its
 * signal.
 */
export function createKubeCall(send: Send, timeoutMs: number, log?: Log): KubeCall {
  return async (call) => {
    const { signal, clear } = timeLimit(timeoutMs, call.signal)
    try {
      signal.throwIfAborted()
      return await Promise.race([exchange(send, call, signal, log), whenAborted(signal)])
    } catch (error) {
      return fail(lostCall(error, signal, call.what))
    } finally {
      clear()
    }
  }
}

/** Counts and times each call. */
export function measured(call: KubeCall, { now, metrics }: Pick<Deps, 'now' | 'metrics'>): KubeCall {
  return async (each) => {
    const startedAt = now()
    const answer = await call(each)
    const outcome = answer.ok ? 'ok' : answer.failure.reason
    metrics.kubeCall({ call: each.what, outcome }, secondsBetween(startedAt, now()))
    return answer
  }
}

async function exchange(send: Send, call: Call, signal: AbortSignal, log?: Log): Promise<KubeResult<Json>> {
  const { status, header, bytes } = await send(buildRequest(call, signal))
  const text = bytes === undefined ? undefined : fromUtf8(bytes)
  const answer = text === undefined ? undefined : parseJson(text)
  if (status >= 200 && status < 300)
    return isObject(answer) ? ok(answer) : fail(unexpectedResponse(call.what, status))
  const failure = parseRejection(call, status, answer, header('retry-after'))
  const message = UNEXPLAINED.includes(failure.reason) && redactedReason(answer, call.secrets)
  if (message) log?.('warn', 'kube_refused', { call: call.what, path: call.path, code: status, message })
  return fail(failure)
}

/** Failures whose reason alone does not tell an administrator what to fix. */
const UNEXPLAINED: readonly KubeFailure['reason'][] = ['kube_forbidden', 'kube_invalid', 'kube_error']

/** The failure for a successful response with an unexpected body. */
export const unexpectedResponse = (what: string, code = 200): KubeFailure => ({
  reason: 'kube_error',
  call: what,
  code,
})

function buildRequest(
  { method, path, query = {}, body, contentType = 'application/json', maxBytes = MAX_OBJECT_BYTES }: Call,
  signal: AbortSignal,
): KubeRequest {
  const given = Object.entries(query).filter((pair): pair is [string, string] => pair[1] !== undefined)
  const search = given.length === 0 ? '' : `?${new URLSearchParams(given)}`
  const common = { method, path: `${path}${search}`, signal, maxBytes }
  if (body === undefined) return { ...common, headers: { accept: 'application/json' } }
  const headers = { accept: 'application/json', 'content-type': contentType }
  return { ...common, headers, body: JSON.stringify(body) }
}

/**
 * Returns the failure for a call that timed out or got no complete response. It keeps only the error's code, because
 * proxies and servers may quote the request in their messages.
 */
function lostCall(error: unknown, signal: AbortSignal, what: string): KubeFailure {
  if (signal.aborted) return { reason: 'kube_timeout', call: what }
  const why = codeOf(error) ?? 'no answer'
  return { reason: 'kube_unreachable', call: what, why, sent: !wasNeverSent(error) }
}
