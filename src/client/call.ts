import type { Fetch } from '../core/deps.ts'
import { isObject, own, parseJson, textAt } from '../core/json.ts'
import type { ClientFailure } from './failure.ts'
import { silenceOf } from './silence.ts'

/** The result of one request, before retry advice is added. */
export type Received =
  | { readonly ok: true; readonly body: unknown; readonly warnings: readonly string[] }
  | {
      readonly ok: false
      readonly failure: ClientFailure
      readonly retryAfter?: string | null
      readonly warnings: readonly string[]
    }

/** Describes a successful response. `isWhole` checks its required fields. */
export interface Expected {
  readonly apiVersion: string
  readonly kind: string
  readonly isWhole: (body: unknown) => boolean
}

/** Sends a request once. An unexpected body is discarded unless it is a Status. */
export async function send(fetch: Fetch, request: Request, expected: Expected): Promise<Received> {
  let answer: Response
  let text: string
  try {
    answer = await fetch(request)
    text = await answer.text()
  } catch (error) {
    return { ok: false, failure: silenceOf(error), warnings: [] }
  }
  const body = parseJson(text)
  const warnings = warningsOf(answer.headers)
  if (answer.ok && isExpected(body, expected)) return { ok: true, body, warnings }
  const retryAfter = answer.headers.get('Retry-After')
  return { ok: false, failure: failureOf(answer.status, body, text), retryAfter, warnings }
}

const isExpected = (body: unknown, { apiVersion, kind, isWhole }: Expected): boolean =>
  own(body, 'kind') === kind && own(body, 'apiVersion') === apiVersion && isWhole(body)

function failureOf(code: number, body: unknown, text: string): ClientFailure {
  const reason = textAt(body, 'reason')
  const message = textAt(body, 'message')
  const isRefusal = code >= 400 && own(body, 'kind') === 'Status' && own(body, 'code') === code
  if (isRefusal && reason !== undefined && message !== undefined) {
    return { kind: 'status', code, reason, message }
  }
  return code === 503 && UNDELIVERED.test(text)
    ? {
        kind: 'foreign',
        code,
        reason: 'NotReached',
        message: 'the function was not reached',
        undelivered: true,
      }
    : {
        kind: 'foreign',
        code,
        reason: 'NotUnderstood',
        message: isRedirect(code)
          ? `a redirect (code ${code}), which is not followed: baseUrl is not where the API is`
          : `the answer (code ${code}) is not a mintonce response`,
      }
}

/** Browsers report a redirect as 0 (Fetch standard, "opaque-redirect filtered response"). */
const isRedirect = (code: number): boolean => code === 0 || (code >= 300 && code < 400)

/**
 * The aggregation layer's messages for a backend that is missing, unreachable or untrusted. After other errors, such as
 * "EOF", the request may have arrived (k8s.io/kube-aggregator/pkg/apiserver/handler_proxy.go).
 */
const UNDELIVERED =
  /^(service unavailable|error trying to reach service: (dial .*|tls: failed to verify certificate: .*))\s*$/

/** Extracts the texts from `299 - "…"` (RFC 7234, section 5.5). Repeated headers arrive joined by commas. */
const warningsOf = (headers: Headers): readonly string[] =>
  [...(headers.get('Warning') ?? '').matchAll(/299 \S+ "((?:[^"\\]|\\.)*)"/g)].map(([, text = '']) =>
    text.replace(/\\(.)/g, '$1'),
  )

interface Content {
  readonly query?: Readonly<Record<string, string | undefined>>
  /** A request with a body is a POST. */
  readonly body?: object
  readonly signal?: AbortSignal | undefined
  readonly token?: string | undefined
}

/** Builds a request that the runtime will not repeat, as far as that can be controlled. */
export function requestOf(address: string, { query = {}, body, signal, token }: Content): Request {
  const url = new URL(address)
  for (const [name, value] of Object.entries(query)) {
    if (value !== undefined) url.searchParams.set(name, value)
  }
  const headers = new Headers(token === undefined ? {} : { Authorization: `Bearer ${token}` })
  if (body !== undefined) headers.set('Content-Type', 'application/json')
  return new Request(url, {
    method: body === undefined ? 'GET' : 'POST',
    redirect: 'manual',
    headers,
    ...(body === undefined ? {} : sentOnce(JSON.stringify(body), headers)),
    ...(signal === undefined ? {} : { signal }),
  })
}

/**
 * Node's fetch repeats a request after a 421 unless the body is a stream. With an explicit length, a stream looks the same
 * on the wire. Browsers stream only over HTTP/2, if at all, and workerd never repeats.
 */
function sentOnce(json: string, headers: Headers): RequestInit {
  if (!isNode()) return { body: json }
  const bytes = new TextEncoder().encode(json)
  headers.set('Content-Length', String(bytes.byteLength))
  // Without `omit`, a 401 to a streamed body becomes a network error.
  return { body: new Response(bytes).body, duplex: 'half', credentials: 'omit' } as RequestInit
}

/** Node has set `navigator.userAgent` since version 21. */
function isNode(): boolean {
  const navigator: unknown = Reflect.get(globalThis, 'navigator')
  return isObject(navigator) && /^Node\.js\//.test(String(Reflect.get(navigator, 'userAgent')))
}
