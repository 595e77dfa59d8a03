/**
 * The Kubernetes client of the controllers and the commands. Every failure becomes a `RequestError`, which has the
 * server's reason and never a value of a Secret.
 */
import type { Fetch } from '../../src/core/deps.ts'
import { parseJson, textAt } from '../../src/core/json.ts'
import { timeLimit } from '../../src/core/time-limit.ts'
import { redactedReason, type SecretValues } from '../../src/k8s/redact.ts'
import { KUBE_ORIGIN } from '../../src/k8s/send.ts'
import { VERSION } from '../../src/version.ts'
import { CallError, RequestError } from './call-error.ts'
import { readObject } from './responses.ts'

export const TIMEOUT_MS = 30_000
/** Values for `accept` that request only the metadata of an object, or of the objects in a list. */

const SECRETS_PATH = /^\/api\/v1\/namespaces\/[^/]+\/secrets\b/

export interface ApiRequest {
  /** What the request does, worded to complete "could not …" in an error message. */
  readonly what: string
  /** The HTTP method. Defaults to GET. The body of a PATCH is a JSON merge patch. */
  readonly method?: 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  readonly path: string
  readonly query?: Readonly<Record<string, string>>
  readonly body?: object
  readonly accept?: string
  readonly signal?: AbortSignal
  /** The Secret that the request changes or deletes. Without it, an error only names the policy that rejected it. */
  readonly stored?: SecretValues | undefined
}

/** Sends a request once, and passes a successful response to `read`. The time limit includes reading. */
export async function send<T>(
  fetch: Fetch,
  request: ApiRequest,
  read: (response: Response) => Promise<T>,
): Promise<T> {
  const { signal, abort } = timeLimit(TIMEOUT_MS, request.signal)
  try {
    const response = await fetch(toRequest(request, signal))
    if (response.ok) return await read(response)
    const status = parseJson(await readObject(response))
    const missingName = response.status === 404 ? textAt(status, 'details', 'name') : undefined
    throw new CallError(describeRejection(request, status) || 'rejected', response.status, missingName)
  } catch (error) {
    throw new RequestError(request.what, error)
  } finally {
    abort()
  }
}

/** Returns the object in the response. Its times are strings, even where the Kubernetes types declare a Date. */
export const requestObject = <T>(fetch: Fetch, request: ApiRequest): Promise<T> =>
  send(fetch, request, async (response) => {
    const object = parseJson(await readObject(response))
    if (!object) throw new CallError('the response is not JSON')
    return object as T
  })

function toRequest(request: ApiRequest, signal: AbortSignal): Request {
  const { method = 'GET', path, query, body, accept = 'application/json' } = request
  const url = `${KUBE_ORIGIN}${path}${query ? `?${new URLSearchParams(query)}` : ''}`
  const contentType = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json'
  const headers = { Accept: accept, ...(body && { 'Content-Type': contentType }) }
  return new Request(url, { method, headers, signal, body: body ? JSON.stringify(body) : null })
}

/**
 * Returns the server's reason for a rejection. It is redacted for a write to a Secret, because an admission webhook or
 * policy sees both the new and the stored Secret, and may quote either.
 */
function describeRejection({ method, path, body = {}, stored }: ApiRequest, status: unknown) {
  if (method === undefined || !SECRETS_PATH.test(path)) return textAt(status, 'message')
  return redactedReason(status, method === 'POST' ? [body] : stored && [body, stored])
}

/** Adds a User-Agent header to each request, which identifies the program in the audit log of the API server. */
export const withUserAgent =
  (fetch: Fetch, program: string): Fetch =>
  (request) => {
    request.headers.set('User-Agent', `${program}/${VERSION}`)
    return fetch(request)
  }
