/**
 * The HTTPS client for the webhooks that an ApplicationDefinition declares (`webhook.ts`). As with a Kubernetes
 * admission webhook, it posts a review with a random `request.uid`, which the server must repeat in `response.uid`.
 */
import { readBytes } from '../core/bytes.ts'
import type { Deps, Fetch } from '../core/deps.ts'
import { codeOf } from '../core/error-code.ts'
import { isObject, own, parseJson } from '../core/json.ts'
import { fromUtf8 } from '../core/text.ts'
import { timeLimit, whenAborted } from '../core/time-limit.ts'
import { USER_AGENT } from '../version.ts'
import type { Reply, Webhook, WebhookReview, Webhooks } from './webhook.ts'
import type { WebhookHosts } from './webhook-hosts.ts'

const API_VERSION = 'credentials.cozystack.io/v1alpha1'
const MAX_ANSWER_BYTES = 64 * 1024
const JSON_TYPE = /^application\/json *(;|$)/i

/** Opens a connection for one request, verified against the webhook's CA and host. */
export type WebhookFetch = (webhook: Webhook) => { readonly fetch: Fetch; readonly close: () => void }

interface Options extends Pick<Deps, 'randomBytes'> {
  readonly hosts: WebhookHosts
  /**
   * Opens the connection to a webhook. Undefined in a runtime that cannot set trusted CAs, and so cannot call webhooks.
   */
  readonly connect: WebhookFetch | undefined
}

const UNABLE =
  'this runtime cannot call webhooks: it cannot check a caBundle or the address that a name resolves to'

/** Calls webhooks without retries or redirects. Errors never quote the response. */
export const createWebhooks = ({ hosts, connect, randomBytes }: Options): Webhooks => ({
  hosts,
  ...(connect === undefined ? { unable: UNABLE } : {}),
  ask: async (webhook, review, signal) => {
    if (connect === undefined) return failed(UNABLE)
    const { fetch, close } = connect(webhook)
    const question = { ...review, uid: uidFrom(randomBytes(16)) }
    const limit = timeLimit(webhook.timeoutMs, signal)
    try {
      limit.signal.throwIfAborted()
      return await Promise.race([exchange(fetch, webhook, question, limit.signal), whenAborted(limit.signal)])
    } catch (error) {
      if (signal?.aborted) return failed('the caller has gone')
      if (limit.signal.aborted) return failed(`no complete answer within ${webhook.timeoutMs / 1000} s`)
      return failed(`no answer (${codeOf(error) ?? 'the connection broke'})`)
    } finally {
      limit.abort()
      close()
    }
  },
})

const failed = (why: string): Reply => ({ ok: false, why })

async function exchange(
  fetch: Fetch,
  { url }: Webhook,
  { kind, request, uid }: WebhookReview & { readonly uid: string },
  signal: AbortSignal,
): Promise<Reply> {
  const response = await fetch(
    new Request(url, {
      method: 'POST',
      redirect: 'manual',
      signal,
      headers: { Accept: 'application/json', 'Content-Type': 'application/json', 'User-Agent': USER_AGENT },
      body: JSON.stringify({ apiVersion: API_VERSION, kind, request: { uid, ...request } }),
    }),
  )
  const problem = findResponseProblem(response)
  if (problem !== undefined) {
    // The body is not needed, so do not wait for it.
    void response.body?.cancel().catch(() => undefined)
    return failed(problem)
  }
  const bytes = await readBytes(response.body, MAX_ANSWER_BYTES, signal)
  if (bytes === undefined) return failed(`answered more than ${MAX_ANSWER_BYTES} bytes`)
  return answerIn(parseJson(fromUtf8(bytes) ?? ''), kind, uid)
}

function findResponseProblem({ status, headers }: Response): string | undefined {
  if (status >= 300 && status < 400) return `answered ${status}: redirects are not followed`
  if (status !== 200) return `answered ${status}`
  return JSON_TYPE.test(headers.get('Content-Type') ?? '') ? undefined : 'did not return application/json'
}

function answerIn(review: unknown, kind: string, uid: string): Reply {
  if (!isObject(review)) return failed('answered no JSON object')
  if (own(review, 'apiVersion') !== API_VERSION || own(review, 'kind') !== kind) {
    return failed(`returned no ${kind} of ${API_VERSION}`)
  }
  const response: unknown = own(review, 'response')
  if (!isObject(response)) return failed('answered without a response')
  return own(response, 'uid') === uid ? { ok: true, response } : failed('returned a different uid')
}

function withVersionAndVariant(byte: number, at: number): number {
  if (at === 6) return (byte & 0x0f) | 0x40
  if (at === 8) return (byte & 0x3f) | 0x80
  return byte
}

/** A random UUID (RFC 9562, section 5.4). */
function uidFrom(bytes: Uint8Array): string {
  const hex = Uint8Array.from(bytes, withVersionAndVariant).toHex()
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, '$1-$2-$3-$4-$5')
}
