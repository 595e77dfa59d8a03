import type { PlainRequest, PlainResponse } from '../../src/client/exchange.ts'

/** How the plugins send requests to the API server. */
export interface Transport {
  /**
   * Sends a request, using only its method, path, query, body and signal. `timeoutMs` is for a request without a
   * signal, and starts after authentication. Rejects with a KubectlError or a network error.
   */
  readonly exchange: (request: PlainRequest, timeoutMs?: number) => Promise<PlainResponse>
  /** Passes on each line of a watch. Resolves when the watch ends or the server rejects it. */
  readonly watch?: (path: string, onLine: (line: string) => void, signal: AbortSignal) => Promise<unknown>
  /** The Unix socket of a `kubectl proxy` that is logged in, and can carry a WebSocket to the server. */
  readonly proxySocket?: (signal: AbortSignal) => Promise<string | undefined>
}
