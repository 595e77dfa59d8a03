/** The CA that the operator gives to an AccountSet's clients. */
import { CA_KEY, checksCertificate, type PublicCa, toPublicCa } from '../../../src/core/client-tls.ts'
import type { AccountSet, ServerSpec } from '../../../src/k8s/crds/account-set.ts'
import type { Secret } from '../../../src/k8s/objects.ts'
import { readPem } from '../../databases/admin-secret/decode.ts'
import { readClientHost } from '../../databases/admin-secret/endpoint.ts'
import type { ClientTrust } from '../../databases/database.ts'
import type { Endpoint } from '../../databases/endpoint.ts'
import { explicitTlsMode, inheritableTlsMode } from '../../k8s/client-tls.ts'
import type { ForClients } from './account-secret.ts'

/**
 * Reads the CA for clients, by default from `operatorsCa`, the Secret in which the operator looks for its own CA. The result
 * is empty if clients need none or use the public CAs. A wrong setting is a `problem`, as throwing would block revocations.
 */
export async function readClientCa(
  server: ServerSpec,
  operatorsCa: Secret,
  getSecret: (name: string) => Promise<Secret | undefined>,
): Promise<PublicCa> {
  const mode = explicitTlsMode(server) ?? inheritableTlsMode(server)
  if (!checksCertificate(mode ?? '')) return {}
  const caSecret = server.clientTLS?.caSecret
  const field = 'spec.server.clientTLS.caSecret'
  const secret = caSecret ? await getSecret(caSecret) : operatorsCa
  if (!secret) return { problem: `Secret "${caSecret}" does not exist: create it, or correct ${field}` }

  const where = `Secret "${secret.metadata.name}"`
  const text = readPem(secret, CA_KEY)
  if (text === undefined) {
    // verify-ca cannot fall back on the public CAs, because it does not check the hostname.
    const usesPublicCas = mode === 'verify-full' && !caSecret
    if (usesPublicCas) return {}
    return {
      problem: `${where} has no key ${CA_KEY} for the clients: add the CA, or name its Secret in ${field}`,
    }
  }
  const ca = toPublicCa(text)
  if (!ca.problem) return ca
  return { problem: `for the clients, ${CA_KEY} in ${where} ${ca.problem}. ${field} can name another Secret` }
}

/**
 * Returns the CA and any `clientHost` with which clients verify the server, or undefined if they do not verify it. Call it
 * only after `toAddress` has accepted `clientHost`, because an invalid one throws.
 */
export function toClientTrust(
  set: AccountSet,
  { clientMode, clientCa }: ForClients,
): ClientTrust | undefined {
  if (!checksCertificate(clientMode ?? '')) return undefined
  return { ca: clientCa?.pem, host: readClientHost(set)?.host, checksHost: clientMode === 'verify-full' }
}

/** Whether the operator verifies the server with the clients' CA. Its own connection then shows whether that CA works. */
export const isOperatorsCa = ({ pem }: PublicCa, { mode, ca }: Endpoint['tls']): boolean =>
  checksCertificate(mode) && pem === (ca ? toPublicCa(ca).pem : undefined)
