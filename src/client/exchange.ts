/**
 * One request and its response as plain objects, with adapters to and from the Fetch API. The kubectl plugins use only
 * these, because Node takes as long to load `Request` and `Response` as it takes to start.
 */
import type { Fetch } from '../core/deps.ts'
import { isObject } from '../core/json.ts'

/** The value of each header, by its lowercase name. */
export type PlainHeaders = Readonly<Record<string, string>>

export interface PlainRequest {
  readonly method: string
  readonly url: string
  readonly headers?: PlainHeaders
  readonly body?: string | undefined
  readonly signal?: AbortSignal | undefined
}

export interface PlainResponse {
  readonly status: number
  readonly headers: PlainHeaders
  readonly text: string
}

/** Sends a request once, and reads the whole response. It follows no redirect. */
export type Exchange = (request: PlainRequest) => Promise<PlainResponse>

export const JSON_BODY: PlainHeaders = { 'content-type': 'application/json' }

export const isOk = ({ status }: Pick<PlainResponse, 'status'>): boolean => status >= 200 && status < 300

export const toExchange =
  (fetch: Fetch): Exchange =>
  async (plain) => {
    const request = requestOf(plain)
    const response = await fetch(request)
    const { status, headers } = response
    return { status, headers: Object.fromEntries(headers), text: await response.text() }
  }

export const toFetch =
  (exchange: Exchange): Fetch =>
  async (request) => {
    const { method, url, signal } = request
    const body = request.body ? await request.text() : undefined
    const { status, headers, text } = await exchange({
      method,
      url,
      headers: Object.fromEntries(request.headers),
      body,
      signal,
    })
    // Using the Request here keeps it reachable. Once it is garbage-collected, its signal no longer fires.
    return new Response(request.method === 'HEAD' ? null : text || null, { status, headers })
  }

/** Builds a request that the runtime will not repeat, as far as that can be controlled. */
function requestOf({ method, url, body, signal, ...request }: PlainRequest): Request {
  const headers = new Headers(request.headers)
  return new Request(url, {
    method,
    redirect: 'manual',
    headers,
    ...(body === undefined ? {} : sentOnce(body, headers)),
    ...(signal === undefined ? {} : { signal }),
  })
}

/**
 * Returns the request options for a JSON body that must be sent only once. In Node, it also sets Content-Length. Node's
 * fetch repeats a request after a 421 unless the body is a stream. With an explicit length, a stream looks the same on
 * the wire. Browsers stream only over HTTP/2, if at all, and workerd never repeats.
 */
function sentOnce(json: string, headers: Headers): RequestInit {
  if (!isNode()) return { body: json }
  const bytes = new TextEncoder().encode(json)
  headers.set('Content-Length', String(bytes.byteLength))
  // Without `omit`, a 401 to a streamed body becomes a network error.
  return { body: new Response(bytes).body, duplex: 'half', credentials: 'omit' } as RequestInit
}

/** Whether the runtime is Node, which has set `navigator.userAgent` since version 21. */
function isNode(): boolean {
  const navigator: unknown = Reflect.get(globalThis, 'navigator')
  return isObject(navigator) && /^Node\.js\//.test(String(Reflect.get(navigator, 'userAgent')))
}
