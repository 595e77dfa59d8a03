/** `--forward`: listens on a local port, and forwards each connection to a pod. */
import { once } from 'node:events'
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { codeOf } from '../../../src/core/error-code.ts'
import type { Forward } from '../../shared/k8s/node-route.ts'
import { EXIT, KubectlError } from '../exit-codes.ts'
import type { Transport } from '../transport.ts'
import { findPod } from './find-pod.ts'
import { connectThroughKubectl, HOST, SOCKET, startPortForward, TunnelError } from './port-forward.ts'
import { type Connect, reuseConnection } from './reuse-connection.ts'
import { connectOverWebSocket } from './websocket.ts'

const NO_ENDPOINT =
  'the Service has no selector, and either its EndpointSlices name no ready pod, or you may not list endpointslices.discovery.k8s.io'

export interface Tunnel {
  readonly host: string
  readonly port: number
  readonly wasUsed: () => boolean
  /** Calls the listener whenever a client connects. */
  readonly onConnection: (listener: () => void) => void
  readonly close: () => void
}

interface Cluster {
  readonly kubectl: Transport
  readonly namespace: string
  /** The flags that are passed on to kubectl. */
  readonly flags: readonly string[]
}

/** Checks that the pod can be reached, and then listens on the local port. Throws a KubectlError if either fails. */
export async function openTunnel(
  forward: Forward,
  cluster: Cluster,
  onFailedConnection: (error: KubectlError) => void,
): Promise<Tunnel> {
  const trial = new AbortController()
  const connect = await chooseRoute(forward, cluster, trial)
  const clients = new Set<Socket>()
  let wasUsed = false

  async function serve(client: Socket) {
    const closed = new AbortController()
    wasUsed = true
    clients.add(client)
    client.on('error', () => undefined).on('close', () => closed.abort())
    try {
      const pod = await connect(closed.signal)
      await Promise.all([pipeline(client, pod), pipeline(pod, client)])
    } catch (error) {
      if (error instanceof KubectlError && !client.destroyed) onFailedConnection(error)
      client.destroy()
    }
    clients.delete(client)
  }

  const listener = createServer(SOCKET, (client) => void serve(client))
  const port = await listen(listener, forward).catch((error: unknown) => {
    trial.abort()
    throw error
  })
  return {
    host: HOST,
    port,
    wasUsed: () => wasUsed,
    onConnection: (hear) => void listener.on('connection', () => hear()),
    close() {
      trial.abort()
      listener.close()
      for (const client of clients) client.destroy()
    },
  }
}

async function listen(listener: Server, { localPort }: Forward): Promise<number> {
  await once(listener.listen(localPort, HOST), 'listening').catch((error: unknown) => {
    const code = codeOf(error)
    const problem = code === 'EADDRINUSE' ? 'is already in use' : `cannot be opened (${code})`
    const advice = 'Choose another local port, or leave it out to get a free one'
    throw new KubectlError(
      EXIT.failed,
      `error: ${HOST}:${localPort} ${problem}. ${advice}. Nothing was minted`,
    )
  })
  return (listener.address() as AddressInfo).port
}

/**
 * Tests the route to the pod, and returns the function that opens each connection. It prefers a WebSocket through the
 * shared proxy, which needs no further process. Where that fails, `kubectl port-forward` takes over: it knows more
 * protocols and kinds of targets, waits for a pod, and explains what is wrong.
 */
async function chooseRoute(forward: Forward, cluster: Cluster, trial: AbortController): Promise<Connect> {
  const flags = [`--namespace=${cluster.namespace}`, ...cluster.flags]
  const throughKubectl: Connect = (signal) =>
    withTarget(forward, cluster, signal, (target) => connectThroughKubectl(target, flags, signal))
  const throughProxy = (signal: AbortSignal) =>
    connectThroughProxy(forward, cluster, signal).catch(() => undefined)
  const throughEither: Connect = async (signal) => (await throughProxy(signal)) ?? throughKubectl(signal)

  const opened = await throughProxy(trial.signal)
  if (opened) return reuseConnection(throughEither, opened, trial)
  const start = (target: Forward) => startPortForward(target, flags, trial.signal)
  await withTarget(forward, cluster, trial.signal, start).finally(() => trial.abort())
  return throughKubectl
}

/**
 * Calls `open` with the target. If `kubectl port-forward` rejects it as a Service without a selector, this calls `open`
 * again with the pod.
 */
async function withTarget<T>(
  forward: Forward,
  { kubectl, namespace }: Cluster,
  signal: AbortSignal,
  open: (target: Forward) => Promise<T>,
): Promise<T> {
  try {
    return await open(forward)
  } catch (error) {
    if (!(error instanceof TunnelError && error.reason.includes('without a selector'))) throw error
    const pod = await findPod(kubectl, namespace, forward, signal)
    if (pod) return open({ ...forward, resource: `pod/${pod.name}`, port: String(pod.port) })
    throw new TunnelError(error.exitCode, forward.text, NO_ENDPOINT)
  }
}

async function connectThroughProxy(
  forward: Forward,
  { kubectl, namespace }: Cluster,
  signal: AbortSignal,
): Promise<Duplex | undefined> {
  if (!kubectl.proxySocket) return undefined
  // Each connection looks for the pod again. That follows a failover, and renews expired credentials.
  const pod = await findPod(kubectl, namespace, forward, signal)
  const socketPath = pod && (await kubectl.proxySocket(signal))
  if (!pod || !socketPath) return undefined
  const path = `/api/v1/namespaces/${namespace}/pods/${pod.name}/portforward?ports=${pod.port}`
  return connectOverWebSocket(socketPath, path, signal)
}
