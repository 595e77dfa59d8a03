/**
 * Shares one `kubectl proxy` among the requests of a command, because each kubectl process runs the credential plugin
 * again. An ordinary kubectl sends the first request if authentication may be interactive, because it has the terminal.
 * It also takes over whenever the proxy fails: it explains a wrong kubeconfig, and renews an expired token.
 */
import type { PlainRequest } from '../../src/client/exchange.ts'
import { wasNeverSent } from '../../src/core/error-code.ts'
import { whenAborted } from '../../src/core/time-limit.ts'
import { EXIT, KubectlError } from './exit-codes.ts'
import type { KubectlProxy } from './proxy-client.ts'
import type { Transport } from './transport.ts'

/**
 * Returns a transport that prefers a shared proxy and falls back to `ordinary`. `start` resolves to undefined if a
 * proxy does not work here. It is then not called again. `first` may return a proxy that can authenticate by itself for
 * a request with this timeout, and therefore gets the first request too.
 */
export function shareProxy(
  ordinary: Required<Pick<Transport, 'exchange' | 'watch'>>,
  start: () => Promise<KubectlProxy | undefined>,
  first: (timeoutMs?: number) => Promise<KubectlProxy | undefined> | undefined,
): Required<Transport> {
  let isFirst = true
  let isLoggedIn = false
  let shared: Promise<KubectlProxy | undefined> | undefined
  const retired = new Set<KubectlProxy>()

  async function currentProxy(signal?: AbortSignal, timeoutMs?: number): Promise<KubectlProxy | undefined> {
    if (isFirst) {
      isFirst = false
      shared = first(timeoutMs)
      isLoggedIn = shared !== undefined
    }
    if (!isLoggedIn || signal?.aborted) return undefined
    shared ??= start()
    return signal ? Promise.race([shared, whenAborted(signal)]) : shared
  }

  /**
   * Stops using a proxy for new requests. Its process keeps running, because a tunnel may have open connections through
   * it.
   */
  function retire(proxy: KubectlProxy): void {
    if (retired.has(proxy)) return
    retired.add(proxy)
    isLoggedIn = false
    shared = undefined
  }

  /**
   * Sends a request through the proxy. Returns undefined if an ordinary kubectl should send it instead, which applies
   * to a write only if it was never sent.
   */
  async function tryProxy(proxy: KubectlProxy, request: PlainRequest, timeoutMs: number | undefined) {
    const isRead = request.method === 'GET'
    const signal = timeoutMs ? AbortSignal.timeout(timeoutMs) : request.signal
    try {
      const response = await proxy.exchange({ ...request, signal })
      if (response.status !== 401) return response
      retire(proxy)
      return isRead ? undefined : response
    } catch (error) {
      if (request.signal?.aborted) throw error
      retire(proxy)
      if (signal?.aborted) throw new KubectlError(EXIT.unknown, 'error: no response within --request-timeout')
      requireRepeatable(error, isRead)
      return undefined
    }
  }

  return {
    async exchange(request, timeoutMs) {
      const proxy = await currentProxy(request.signal, timeoutMs)
      const proxied = proxy && (await tryProxy(proxy, request, timeoutMs))
      if (proxied) return proxied
      const response = await ordinary.exchange(request, timeoutMs)
      isLoggedIn ||= response.status !== 401 && response.status < 500
      return response
    },
    watch: async (path, onLine, signal) =>
      ((await currentProxy(signal)) ?? ordinary).watch(path, onLine, signal),
    proxySocket: async (signal) => (await currentProxy(signal))?.socketPath,
  }
}

/** Throws a KubectlError unless an ordinary kubectl should repeat the request that has failed in the proxy. */
function requireRepeatable(error: unknown, isRead: boolean): void {
  if (error instanceof KubectlError) throw error
  if (isRead || wasNeverSent(error)) return
  throw new KubectlError(EXIT.unknown, 'error: the connection broke before the response arrived')
}
