/** What an AccountSet's status records and says about the TLS of its clients. */

import type { AccountSet, AccountSetStatus } from '../../../src/k8s/crds/account-set.ts'
import type { Converged } from '../../databases/results.ts'

export type TlsStatus = Pick<AccountSetStatus, 'inheritedClientTLS' | 'needsClientTLS'>

export const pickTlsStatus = ({ inheritedClientTLS, needsClientTLS }: TlsStatus = {}): TlsStatus => ({
  ...(inheritedClientTLS && { inheritedClientTLS }),
  ...(needsClientTLS && { needsClientTLS }),
})

/** The sentences about the clients' TLS for the condition Ready. Empty if there is nothing to say. */
export function describeClientTls(
  { spec }: AccountSet,
  status: TlsStatus & Pick<Converged, 'lacksClientHost'>,
): string {
  if (status.needsClientTLS)
    return '. Clients are not told to use TLS, because the users already had passwords without it. Set spec.server.clientTLS: see docs/databases/tls-for-clients.md#enabling-tls-for-a-running-application'
  const { clientHost } = spec.server
  const addName = status.lacksClientHost
    ? " If it leads to the server itself, add that name to the server's certificate, which lacks it."
    : ''
  return status.inheritedClientTLS && clientHost
    ? `. Clients inherit the TLS mode ${status.inheritedClientTLS}, but the operator has not verified their address ${clientHost}.${addName} If it needs another mode or CA, set spec.server.clientTLS`
    : ''
}
