/**
 * The HTTP GET with which the mint service fetches documents from an OIDC issuer, such as its signing keys. A worker
 * uses `getOver`, and Node uses `src/k8s/node-issuer.ts`.
 */
import { readBytes } from './bytes.ts'
import type { Fetch } from './deps.ts'
import { abortable } from './time-limit.ts'

/**
 * Fetches JSON, without retries. Follows no redirect, which would extend trust to an address that nobody configured.
 * Rejects if the response is incomplete.
 */
export type Get = (url: string, options: GetOptions) => Promise<GetResult>

interface GetOptions {
  readonly signal: AbortSignal
  /** The size limit of the body. A longer one is not read to its end. */
  readonly maxBytes: number
}

interface GetResult {
  readonly status: number
  /** The body. Undefined above `maxBytes`, and for any status but 200. */
  readonly bytes: Uint8Array | undefined
}

/** Implements `Get` with the Fetch API. */
export const getOver =
  (fetch: Fetch): Get =>
  async (url, { signal: asked, maxBytes }) => {
    const { signal, abort } = abortable(asked)
    try {
      // workerd does not support `redirect: 'error'`.
      const init = { headers: { Accept: 'application/json' }, redirect: 'manual', signal } as const
      const { status, body } = await fetch(new Request(url, init))
      if (status === 200) return { status, bytes: await readBytes(body, maxBytes) }
      await body?.cancel()
      return { status, bytes: undefined }
    } finally {
      abort()
    }
  }
