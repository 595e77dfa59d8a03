/**
 * Reaches a cluster by running the user's kubectl, so that authentication works as in any other kubectl command. An
 * *ordinary* request starts its own kubectl process with `--raw`. Where possible, requests share one `kubectl proxy`
 * instead (`share-proxy.ts`). A *plugin* in this file is a credential plugin of the kubeconfig.
 */
import { isHttpOnLoopback } from '../../src/core/loopback.ts'
import { findNamespace, type Kubeconfig, readKubeconfig } from './kubeconfig.ts'
import { type StartedProxy, startProxy } from './proxy.ts'
import { findMissingPrefix, sendRaw } from './raw-request.ts'
import { runKubectl, type Show } from './run-kubectl.ts'
import { shareProxy } from './share-proxy.ts'
import type { Transport } from './transport.ts'

/** A cluster, reached through kubectl: it reads the kubeconfig, logs in and sends. */
export interface Kubectl extends Transport {
  /** The namespace of the context, or of the pod. */
  readonly namespace: string
  /** The URL of the API server. Empty in a pod without a kubeconfig. */
  readonly server?: string
  /** Whether authentication is known to proceed without the terminal. */
  readonly isUnattended?: boolean
}

/**
 * A placeholder for the base URL that the client requires. It is never contacted, because the transport chooses the
 * server.
 */
export const BASE_URL = 'https://kubectl.invalid'

/**
 * Opens a cluster through kubectl, and checks the kubeconfig without sending anything. `flags` are passed to every run
 * of kubectl. Returns undefined if kubectl is missing, or would omit the token for a plain HTTP server on loopback. With
 * `needsProxy`, the proxy starts at once instead of at the second request.
 */
export async function openKubectl(
  flags: readonly string[],
  show?: Show,
  needsProxy = false,
): Promise<Kubectl | undefined> {
  // The two processes start in parallel.
  const readingKubeconfig = readKubeconfig(flags)
  const earlyProxy = needsProxy ? startProxy(flags) : undefined

  const kubeconfig = await readingKubeconfig
  if (!kubeconfig || wouldOmitToken(kubeconfig)) return undefined

  const { server } = kubeconfig
  const namespace = await findNamespace(kubeconfig)
  const prefix = await findMissingPrefix(server, flags)
  const { exchange, watch, proxySocket } = createTransport({ flags, show, prefix, kubeconfig, earlyProxy })
  const kubectl = { namespace, server, isUnattended: !kubeconfig.isInteractive, exchange, watch }
  return hasHttpProxy(kubeconfig) ? kubectl : { ...kubectl, proxySocket }
}

/**
 * Whether kubectl would omit the user's token for a loopback server. It sends no token over plain HTTP, but
 * `mintonce dev` needs one.
 */
const wouldOmitToken = ({ server, hasToken, hasProxyUrl }: Kubeconfig): boolean =>
  hasToken && isHttpOnLoopback(server) && !hasProxyUrl

/**
 * Whether the kubeconfig or the environment sets an HTTP proxy. For a WebSocket, `kubectl proxy` would ignore these
 * settings and connect directly.
 */
const hasHttpProxy = ({ hasProxyUrl }: Kubeconfig): boolean =>
  hasProxyUrl || Boolean(process.env.HTTPS_PROXY || process.env.https_proxy)

interface TransportOptions {
  readonly flags: readonly string[]
  readonly show: Show
  readonly prefix: string
  readonly kubeconfig: Kubeconfig
  /** A proxy that was started before the kubeconfig was known. */
  readonly earlyProxy: Promise<StartedProxy | undefined> | undefined
}

/** Sends requests through a shared `kubectl proxy` where possible, and otherwise through one kubectl process each. */
function createTransport({
  flags,
  show,
  prefix,
  kubeconfig: { hasPlugin, isInteractive },
  earlyProxy,
}: TransportOptions): Required<Transport> {
  const ordinary: Required<Pick<Transport, 'exchange' | 'watch'>> = {
    exchange: (request, timeoutMs) => sendRaw(request, { prefix, flags, show, hasPlugin, timeoutMs }),
    watch: (path, onLine, signal) =>
      runKubectl(['get', `--raw=${prefix}${path}`, ...flags], { signal, onLine }),
  }

  let idleProxy = earlyProxy
  async function takeProxy(): Promise<StartedProxy | undefined> {
    const starting = idleProxy ?? startProxy(flags)
    idleProxy = undefined
    const proxy = await starting
    if (hasPlugin) proxy?.showLogin(show)
    return proxy
  }

  // The proxy cannot give a credential plugin the terminal, or exclude its run from a timeout.
  const needsOrdinaryLogin = (timeoutMs?: number) => isInteractive || (hasPlugin && timeoutMs !== undefined)
  return shareProxy(
    ordinary,
    async () => (await takeProxy())?.logIn(),
    (timeoutMs) => (idleProxy && !needsOrdinaryLogin(timeoutMs) ? takeProxy() : undefined),
  )
}
