/**
 * The settings that users need to verify the server at the end of `spec.server.tunnel`. The tunnel leads to the server
 * itself, whereas `clientHost` and `clientTLS` may describe a pooler, which has another name and another CA.
 */
import { checksCertificate, type PublicCa, type TlsMode, toPublicCa } from '../../../src/core/client-tls.ts'
import type { AccountSet, ServerSpec } from '../../../src/k8s/crds/account-set.ts'
import { toAddress } from '../../databases/admin-secret/endpoint.ts'
import type { Endpoint } from '../../databases/endpoint.ts'
import { explicitTlsMode, operatorTlsMode } from '../../k8s/client-tls.ts'

export interface TunnelEnd {
  /** The server's own address. Undefined if it is the same as the account's address. */
  readonly address: string | undefined
  /** Empty if the tunnel needs no CA of its own. */
  readonly ca: PublicCa
}

/**
 * Returns the TLS mode for connections through the tunnel, which is the operator's own mode. Undefined without a tunnel, or
 * if `clientTLS` has a mode without `clientHost`, because it then describes the server itself and applies to the tunnel too.
 */
export function tunnelTlsMode(server: ServerSpec): TlsMode | undefined {
  if (!server.tunnel || (explicitTlsMode(server) && !server.clientHost)) return undefined
  return operatorTlsMode(server)
}

/**
 * Returns the address and the CA of the server behind the tunnel. A CA that cannot be published is returned as a `problem`,
 * because throwing would block revocations.
 */
export function describeTunnelEnd(set: AccountSet, endpoint: Endpoint): TunnelEnd {
  const { clientHost, ...server } = set.spec.server
  const bypassesClientHost = server.tunnel !== undefined && clientHost !== undefined
  const address = bypassesClientHost ? toAddress({ ...set, spec: { server } }, endpoint) : undefined

  const mode = tunnelTlsMode(set.spec.server)
  if (!mode || !checksCertificate(mode) || !endpoint.tls.ca) return { address, ca: {} }
  const ca = toPublicCa(endpoint.tls.ca)
  if (!ca.problem) return { address, ca }
  const secret = server.tls?.caSecret ?? server.adminSecret
  return { address, ca: { problem: `for spec.server.tunnel, ca.crt in Secret "${secret}" ${ca.problem}` } }
}
