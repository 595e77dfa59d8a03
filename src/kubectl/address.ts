/** What the plugins do with an account's address and tunnel. */
import type { Issued, Tunnel } from '../client/client.ts'
import { parseServerAddress, type ServerAddress } from '../core/server-address.ts'
import type { Calls } from './calls.ts'
import type { Forward, Issue } from './command-line.ts'
import { KubectlError } from './exit-codes.ts'

/** How to reach the server of an account. Both a Credential spec and a mint response have these fields. */
export type Location = Pick<Issued['status'], 'address' | 'tls' | 'tunnel'>

/** The target of a tunnel. */
export interface Route {
  readonly forward: Forward
  readonly namespace: string
}

/** A dry run shows the location to everyone who may mint. Throws a KubectlError if minting would fail. */
export async function askForLocation(
  { force, expirationSeconds, timeoutMs }: Issue,
  calls: Calls,
): Promise<Location> {
  const trial = await calls.issue('mint', { dryRun: true, force, expirationSeconds }, timeoutMs)
  if (!trial.ok) throw new KubectlError(trial.code, trial.lines.join('\n'))
  return trial.value.status
}

/** NAME.NAMESPACE.svc, with or without the cluster's domain. */
const SERVICE_HOST = /^([a-z0-9][-a-z0-9]*)\.([a-z0-9][-a-z0-9]*)\.svc(\.|$)/

/** Undefined in a pod, which connects directly. */
export function routeToService(namespace: string, { service, port }: Tunnel): Route | undefined {
  if (process.env.KUBERNETES_SERVICE_HOST !== undefined) return undefined
  const resource = `svc/${service}`
  return { forward: { text: `${resource}:${port}`, resource, localPort: 0, port: String(port) }, namespace }
}

function routeToAddress(address: ServerAddress | undefined): Route | undefined {
  const [, service, namespace] = SERVICE_HOST.exec(address?.host ?? '') ?? []
  if (!service || !namespace || !address?.port) return undefined
  return routeToService(namespace, { service, port: address.port })
}

/** The route through the account's tunnel, or else to the Service in its address. `namespace` is the Credential's. */
export const findRoute = ({ address, tunnel }: Location, namespace: string): Route | undefined =>
  tunnel ? routeToService(namespace, tunnel) : routeToAddress(parseServerAddress(address))

/** The name of a Service or a workload, or of one pod of a StatefulSet with that name. */
function isNamedAfter({ resource }: Forward, service: string): boolean {
  const name = resource.split('/').at(-1) ?? ''
  return name === service || name.replace(/-\d+$/, '') === service
}

/**
 * Updates a mint response with the address and TLS settings that apply at the end of `route`. The account's tunnel
 * bypasses a pooler, whereas `--forward` may lead to that pooler.
 */
export function atEndOfRoute(minted: Issued, route: Route | undefined): Issued {
  const { tunnel } = minted.status
  if (!tunnel || !route || !isNamedAfter(route.forward, tunnel.service)) return minted
  const { address, tls } = tunnel
  return { ...minted, status: { ...minted.status, ...(address && { address }), ...(tls && { tls }) } }
}
