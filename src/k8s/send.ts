import { readBytes } from '../core/bytes.ts'
import type { Fetch } from '../core/deps.ts'
import { releasable } from '../core/time-limit.ts'

/** A request to the Kubernetes API as plain values. Whoever sends it knows the address, and adds who asks. */
export interface KubeRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  /** Absolute, with its query. */
  readonly path: string
  /** By names in lower case. */
  readonly headers: Readonly<Record<string, string>>
  readonly body?: string | undefined
  readonly signal: AbortSignal
  /** Of the answer: a longer one is not read to its end. */
  readonly maxBytes: number
  /** Return the body of a 200 as `chunks`, until `signal` fires. */
  readonly isStream?: true
}

export interface KubeAnswer {
  readonly status: number
  /** By a name in lower case; null when there is none. */
  readonly header: (name: string) => string | null
  /** All of its body; undefined when there is more than `maxBytes`. */
  readonly bytes: Uint8Array | undefined
  readonly chunks?: AsyncIterable<Uint8Array>
}

/**
 * The seam to the Kubernetes API: sends a request once and reads its answer, whatever the status. Follows no redirect: that
 * would carry the body, a token review's token for example, to another host. Rejects when no whole answer came, with an
 * error of which `wasNeverSent` can tell whether the request may have left.
 */
export type Send = (request: KubeRequest) => Promise<KubeAnswer>

/** In the cluster this is the API server's name; elsewhere whoever sends maps it to an address. */
const KUBE_ORIGIN = 'https://kubernetes.default.svc'

/** Over the Fetch API, for what speaks that: a worker's binding, a sandbox. */
export const sendOver =
  (fetch: Fetch): Send =>
  async ({ method, path, headers, body, signal: asked, maxBytes, isStream }) => {
    const { signal, release } = releasable(asked)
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
      if (!isStream) release()
    }
  }

function chunksOf(body: ReadableStream<Uint8Array>, signal: AbortSignal): AsyncIterable<Uint8Array> {
  const reader = body.getReader()
  signal.addEventListener('abort', () => void reader.cancel().catch(() => undefined))
  return {
    [Symbol.asyncIterator]: () => ({ next: () => reader.read() as Promise<IteratorResult<Uint8Array>> }),
  }
}
