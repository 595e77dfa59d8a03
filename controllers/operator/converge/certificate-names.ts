/** Compares the names in the server's certificate with the host that clients verify. */
import { namesHost, type ServerCertificates } from '../../databases/certificates.ts'
import type { ClientTrust } from '../../databases/database.ts'
import type { Endpoint } from '../../databases/endpoint.ts'
import { nameOf } from '../../databases/errors.ts'

/** The operator accepts a Common Name, so its own connection does not show that some clients reject one. */
export function warnOfCommonName(
  endpoint: Endpoint,
  certificates: ServerCertificates,
  clients: ClientTrust | undefined,
): readonly string[] {
  const host = clients?.host ?? endpoint.host
  if (!clients?.checksHost || namesHost(certificates, host, { usesCommonName: false })) return []
  // A `clientHost` that the certificate does not name at all may be a pooler with its own certificate.
  if (!namesHost(certificates, host)) return []
  return [
    `The certificate of the server ${nameOf(endpoint)} has ${host} only as its Common Name, so clients that are written in Go reject it in the mode verify-full. Reissue it with the subject alternative name DNS:${host}, and reload the server.`,
  ]
}

/** Whether clients would reject the server's certificate if `clientHost` led to the server itself, and not to a pooler. */
export const lacksClientHost = (
  certificates: ServerCertificates,
  clients: ClientTrust | undefined,
): boolean =>
  clients?.checksHost === true && clients.host !== undefined && !namesHost(certificates, clients.host)
