/** Finds an account's address and the route of the tunnel that leads to it. */

import { lookup } from 'node:dns/promises'
import type { Issued } from '../../src/client/client.ts'
import { isOk } from '../../src/client/exchange.ts'
import { own } from '../../src/core/json.ts'
import { parseServerAddress } from '../../src/core/server-address.ts'
import { parseServiceHost } from '../../src/core/service-host.ts'
import { type Forward, type Route, routeToService } from '../shared/k8s/node-route.ts'
import type { Calls } from './calls.ts'
import type { Issue } from './command-line.ts'
import { BASE_URL, type Kubectl } from './kubectl.ts'
import { tryMinting } from './trial.ts'

/** How to reach the server of an account. Both a Credential spec and a mint response have these fields. */
export type Location = Pick<Issued['status'], 'address' | 'tls' | 'tunnel'>

/** Gets the location from a dry run. Throws a KubectlError if minting would fail. */
export const askForLocation = (command: Issue, calls: Calls): Promise<Location> => tryMinting(command, calls)

/**
 * Returns the route through the account's tunnel, or else to the Service in its address. Returns undefined to connect
 * directly. `namespace` is that of the Credential.
 */
export async function findRoute(
  { address, tunnel }: Location,
  namespace: string,
  kubectl: Pick<Kubectl, 'exchange'>,
  resolve: (host: string) => Promise<unknown> = lookup,
): Promise<Route | undefined> {
  if (tunnel) return routeToService(namespace, tunnel)
  const { host = '', port } = parseServerAddress(address) ?? {}
  const service = parseServiceHost(host)
  if (!service || service.pod || !port) return undefined
  const route = routeToService(service.namespace ?? namespace, { service: service.name, port })
  if (!route || service.isQualified) return route

  if (!(await mayLeadToPods(kubectl, route.namespace, service.name).catch(() => false))) return undefined
  // A hostname that this machine resolves needs no tunnel.
  return resolve(host).then(
    () => undefined,
    () => ({ ...route, isInferred: true }),
  )
}

const READ_SERVICE_MS = 10_000

async function mayLeadToPods(
  { exchange }: Pick<Kubectl, 'exchange'>,
  namespace: string,
  service: string,
): Promise<boolean> {
  const url = `${BASE_URL}/api/v1/namespaces/${namespace}/services/${service}`
  const response = await exchange({ method: 'GET', url, signal: AbortSignal.timeout(READ_SERVICE_MS) })
  // Opening the tunnel then reports the missing permission.
  if (response.status === 403) return true
  return isOk(response) && own(own(JSON.parse(response.text), 'spec'), 'type') !== 'ExternalName'
}

/** Whether the target of a tunnel has the name `service`, or is a pod of a StatefulSet with that name. */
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
