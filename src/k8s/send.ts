/**
 * `Send`, the lowest layer of the mint service's calls to Kubernetes and the one that differs between runtimes. This
 * file implements it with the Fetch API. `node-in-cluster.ts` and `node-kubeconfig.ts` implement it for Node.
 */
import { readBytes } from '../core/bytes.ts'
import type { Fetch } from '../core/deps.ts'
import { abortable } from '../core/time-limit.ts'

/** A request to the Kubernetes API. The sender adds the address and the credentials. */
export interface KubeRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  /** The absolute path, with its query. */
  readonly path: string
  /** The headers, with lowercase names. */
  readonly headers: Readonly<Record<string, string>>
  readonly body?: string | undefined
  readonly signal: AbortSignal
  /** The limit for the response body. */
  readonly maxBytes: number
  /** Set to receive the body of a 200 response as `chunks`, until `signal` fires. */
  readonly isStream?: true
}

export interface KubeAnswer {
  readonly status: number
  /** Returns the value of a response header, given its lowercase name. */
  readonly header: (name: string) => string | null
  /** The body. Undefined if it is larger than `maxBytes`, or is streamed as `chunks`. */
  readonly bytes: Uint8Array | undefined
  readonly chunks?: AsyncIterable<Uint8Array>
}

/**
 * Sends one request to the Kubernetes API and reads the response, whatever its status. It follows no redirect, which could
 * carry a token to another host. If it rejects, `wasNeverSent` tells whether the request may have left.
 */
export type Send = (request: KubeRequest) => Promise<KubeAnswer>

/** The origin in the URLs of requests to the Kubernetes API. Outside a cluster, the sender maps it to an address. */
export const KUBE_ORIGIN = 'https://kubernetes.default.svc'

/** Sends over the Fetch API, for a worker's binding or the sandbox. */
export const sendOver =
  (fetch: Fetch): Send =>
  async ({ method, path, headers, body, signal: asked, maxBytes, isStream }) => {
    const { signal, abort } = abortable(asked)
    const init = {
      method,
      headers,
      signal,
      redirect: 'manual',
      ...(body === undefined ? {} : { body }),
    } as const
    try {
      const answer = await fetch(new Request(`${KUBE_ORIGIN}${path}`, init))
      const head = { status: answer.status, header: (name: string) => answer.headers.get(name) }
      if (isStream && answer.status === 200 && answer.body)
        return { ...head, bytes: undefined, chunks: chunksOf(answer.body, signal) }
      return { ...head, bytes: await readBytes(answer.body, maxBytes) }
    } finally {
      if (!isStream) abort()
    }
  }

function chunksOf(body: ReadableStream<Uint8Array>, signal: AbortSignal): AsyncIterable<Uint8Array> {
  const reader = body.getReader()
  signal.addEventListener('abort', () => void reader.cancel().catch(() => undefined))
  return {
    [Symbol.asyncIterator]: () => ({ next: () => reader.read() as Promise<IteratorResult<Uint8Array>> }),
  }
}
