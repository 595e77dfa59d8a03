/**
 * Sends one API request, and turns the response or the network error into an `Answer`. Every method of `client.ts` uses
 * this. The plugins, the web UI and `mintonce doctor` also import it directly.
 */

import { isBearerToken } from '../core/headers.ts'
import { at, filledAt, own, parseJson, textAt } from '../core/json.ts'
import { type CallKind, decideOutcome, isRedirect, UNDELIVERED } from './advice.ts'
import { type Exchange, isOk, JSON_BODY, type PlainHeaders, type PlainRequest } from './exchange.ts'
import type { Answer, ClientFailure, FailureCode, Silence } from './failure.ts'
import { silenceOf, unsent } from './silence.ts'

export interface ApiCall {
  readonly url: string
  /** The kind of call, which determines the outcome and retry advice after a failure. Defaults to `read`. */
  readonly verb?: CallKind
  readonly query?: Readonly<Record<string, string | number | undefined>>
  /** The JSON body. A request with a body is a POST. */
  readonly body?: object
  readonly signal?: AbortSignal | undefined
  /** The type of a successful response, and a check of its required fields. */
  readonly apiVersion: string
  readonly kind: string
  readonly isComplete?: (body: unknown) => boolean
}

type TokenSource = string | (() => string | Promise<string>) | undefined

/** Sends a request once. An unexpected body is discarded unless it is a Status. */
export async function send<T>(
  exchange: Exchange,
  tokenSource: TokenSource,
  call: ApiCall,
): Promise<Answer<T>> {
  const { verb = 'read', signal, apiVersion, kind, isComplete = () => true } = call
  const failed = (failure: ClientFailure, headers: PlainHeaders = {}): Answer<T> => ({
    ok: false,
    failure: { ...failure, ...decideOutcome(failure, { verb, retryAfter: headers['retry-after'] ?? null }) },
    warnings: warningsOf(headers),
  })
  const token = await unlessAborted(() => tokenOf(tokenSource), signal)
  if (signal?.aborted) return failed(unsent('AbortError'))
  if (typeof token === 'object') return failed(token)
  const request = requestOf(call, token)
  try {
    const response = await exchange(request)
    const { status, headers, text } = response
    const body = parseJson(text)
    const isExpected = own(body, 'kind') === kind && own(body, 'apiVersion') === apiVersion
    return isOk(response) && isExpected && isComplete(body)
      ? { ok: true, value: body as T, warnings: warningsOf(headers) }
      : failed(failureOf(status, body, text), headers)
  } catch (error) {
    return failed(silenceOf(error))
  }
}

/**
 * Gets the token from its source and checks that a header can carry it. A failure is returned with a fixed message,
 * because the errors of the source and of `Headers` may quote the token.
 */
async function tokenOf(source: TokenSource): Promise<string | undefined | Silence> {
  if (source === undefined) return undefined
  try {
    const token = typeof source === 'string' ? source : await source()
    if (isBearerToken(token)) return token
    return unsent('the token contains characters that an HTTP header cannot carry', 'NO_CREDENTIALS')
  } catch {
    return unsent('there is no token: its source has failed', 'NO_CREDENTIALS')
  }
}

/** Runs `work` and returns its result, or undefined if the signal aborts before the work finishes. */
function unlessAborted<T>(work: () => Promise<T>, signal: AbortSignal | undefined): Promise<T | undefined> {
  if (signal === undefined) return work()
  return new Promise((resolve, reject) => {
    const stop = () => resolve(undefined)
    if (signal.aborted) return stop()
    signal.addEventListener('abort', stop)
    const over = () => signal.removeEventListener('abort', stop)
    work().then(resolve, reject).finally(over)
  })
}

/** Describes an unexpected response: as `status` if it is a Kubernetes Status with an error, otherwise as `foreign`. */
function failureOf(code: number, body: unknown, text: string): ClientFailure {
  const reason = textAt(body, 'reason')
  const message = textAt(body, 'message')
  const isRejection = code >= 400 && own(body, 'kind') === 'Status' && own(body, 'code') === code
  if (isRejection && reason !== undefined && message !== undefined) {
    const [cause] = [at(body, 'details', 'causes')].flat()
    const failureCode = filledAt(cause, 'reason') as FailureCode | undefined
    return { kind: 'status', code, reason, message, ...(failureCode && { failureCode }) }
  }
  const foreign = { kind: 'foreign', code } as const
  if (code === 503 && UNDELIVERED.test(text)) {
    return {
      ...foreign,
      reason: 'NotReached',
      message: 'the mint service was not reached',
      undelivered: true,
    }
  }
  const what = isRedirect(code)
    ? `a redirect (code ${code}), which is not followed: baseUrl is not where the API is`
    : `the answer (code ${code}) is not a mintonce response`
  return { ...foreign, reason: 'NotUnderstood', message: what }
}

/** Extracts the texts from `299 - "…"` (RFC 7234, section 5.5). Repeated headers arrive joined by commas. */
const warningsOf = (headers: PlainHeaders): readonly string[] =>
  [...(headers.warning ?? '').matchAll(/299 \S+ "((?:[^"\\]|\\.)*)"/g)].map(([, text = '']) =>
    text.replace(/\\(.)/g, '$1'),
  )

function requestOf(
  { url: address, query = {}, body, signal }: ApiCall,
  token: string | undefined,
): PlainRequest {
  const url = new URL(address)
  for (const [name, value] of Object.entries(query)) {
    if (value !== undefined) url.searchParams.set(name, String(value))
  }
  const headers: PlainHeaders = token === undefined ? {} : { authorization: `Bearer ${token}` }
  return body === undefined
    ? { method: 'GET', url: url.href, headers, signal }
    : {
        method: 'POST',
        url: url.href,
        headers: { ...headers, ...JSON_BODY },
        body: JSON.stringify(body),
        signal,
      }
}
