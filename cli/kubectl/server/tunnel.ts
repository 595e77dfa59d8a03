/** Reaches a Service name in `--server` from outside the cluster. */
import { codeOf } from '../../../src/core/error-code.ts'
import { toForward } from '../../shared/k8s/node-route.ts'
import { EXIT, KubectlError } from '../exit-codes.ts'
import type { Kubectl } from '../kubectl.ts'
import { TunnelError } from '../tunnel/port-forward.ts'
import { openTunnel, type Tunnel } from '../tunnel/tunnel.ts'
import { ServerError } from './error.ts'
import { findGateway } from './gateway.ts'
import type { ServicePort } from './route.ts'

/** The cluster of the kubeconfig, which carries the tunnel. */
export interface TunnelCluster {
  readonly open: (flags: readonly string[], needsProxy?: boolean) => Promise<Kubectl>
  /** The flags that are passed on to kubectl. */
  readonly flags: readonly string[]
  /** Receives the reason why a later connection has failed. */
  readonly say: (line: string) => void
}

/** Opens a tunnel to the Service, or to the gateway that serves it. Throws a ServerError if that fails. */
export async function openServerTunnel(
  target: ServicePort,
  { open, flags, say }: TunnelCluster,
): Promise<Tunnel> {
  try {
    const kubectl = await open(flags, true)
    const { namespace, name, port } = await findGateway((request) => kubectl.exchange(request), target)
    return await openTunnel(toForward(name, port), { kubectl, namespace, flags }, ({ message }) =>
      say(message),
    )
  } catch (error) {
    const exitCode =
      error instanceof KubectlError && error.exitCode !== EXIT.unknown ? error.exitCode : EXIT.unavailable
    const advice =
      exitCode === EXIT.forbidden
        ? 'The tunnel requires permission to forward ports to the gateway: see "Tunnels to the mint service" in docs/people/connecting-with-kubectl.md. Without it, use an exposed HTTPS address'
        : 'Check --server and your kubeconfig, or use an exposed HTTPS address'
    const service = `${target.namespace}/${target.name}`
    throw new ServerError(
      exitCode,
      `cannot open a tunnel to the Service ${service}: ${describe(error)}. ${advice}`,
    )
  }
}

function describe(error: unknown): string {
  if (error instanceof TunnelError) return error.reason
  if (error instanceof KubectlError) return error.message.replace(/^error: /, '')
  return `the cluster did not respond (${codeOf(error) ?? 'no reason'})`
}
