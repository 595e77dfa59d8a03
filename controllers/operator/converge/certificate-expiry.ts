/** Warns before a certificate expires that the operator or the clients need in order to verify a server. */
import { isDeepStrictEqual } from 'node:util'
import { checksCertificate } from '../../../src/core/client-tls.ts'
import { toTimestamp } from '../../../src/core/text.ts'
import { findChain, namesHost, type ServerCertificates } from '../../databases/certificates.ts'
import type { ClientTrust } from '../../databases/database.ts'
import type { Endpoint } from '../../databases/endpoint.ts'
import { nameOf } from '../../databases/errors.ts'
import { warnOfCommonName } from './certificate-names.ts'
import type { Replica } from './sessions.ts'

/**
 * The final fraction of a certificate's validity period in which the operator warns, up to `MAX_WARNING_MS`. Tools renew
 * certificates earlier: CloudNativePG renews after 83 of 90 days, and the warning starts after 85.5.
 */
const WARNING_SHARE = 0.05
const MAX_WARNING_MS = 30 * 24 * 3_600_000

/**
 * One server's certificates, and the CAs against which they are verified. `operator` or `clients` is undefined if that
 * party does not verify this server.
 */
interface Verification {
  readonly server: string
  readonly certificates: ServerCertificates
  readonly operator: Pick<ClientTrust, 'ca'> | undefined
  readonly clients: ClientTrust | undefined
}

interface Expiry {
  readonly server: string
  readonly fingerprint: string
  /** Absent for the server's own certificate. */
  readonly caName: string | undefined
  readonly verifiedBy: keyof typeof HARM
  readonly warnsAt: number
  readonly expiresAt: number
}

const HARM = {
  operator: 'the operator cannot connect to apply passwords or revocations',
  clients: 'clients that verify the server cannot connect',
}

interface CertificateFacts {
  readonly primary: ServerCertificates
  readonly replicas: readonly Replica[]
  readonly clients: ClientTrust | undefined
  readonly now: number
}

export type CertificateCheck = (facts: CertificateFacts) => readonly string[]

/**
 * Creates the check for one AccountSet, which includes `certificate-names.ts`. It parses the certificates only after a
 * change, because a CA bundle can have a hundred.
 */
export function createCertificateCheck(endpoint: Endpoint): CertificateCheck {
  const operator = checksCertificate(endpoint.tls.mode) ? { ca: endpoint.tls.ca } : undefined
  let last:
    | {
        readonly verifications: readonly Verification[]
        readonly expiries: readonly Expiry[]
        readonly nameWarnings: readonly string[]
      }
    | undefined

  return ({ primary, replicas, clients, now }) => {
    const verifications = [
      { server: nameOf(endpoint), certificates: primary, operator, clients },
      // The address that clients get leads only to the primary.
      ...replicas.map(({ name, certificates = [] }) => ({
        server: name,
        certificates,
        operator,
        clients: undefined,
      })),
    ]
    if (!last || !isDeepStrictEqual(last.verifications, verifications))
      last = {
        verifications,
        expiries: listExpiries(verifications),
        nameWarnings: warnOfCommonName(endpoint, primary, clients),
      }
    const due = last.expiries.filter(({ warnsAt }) => now >= warnsAt)
    return [...due.map((expiry) => describe(expiry, now)), ...last.nameWarnings]
  }
}

/** Lists the expiry of each certificate that the operator or the clients verify. A shared certificate appears only once. */
function listExpiries(verifications: readonly Verification[]): readonly Expiry[] {
  const all = verifications.flatMap(({ server, certificates, operator, clients }) => {
    // If the certificate does not name `clientHost`, that host is a pooler with its own certificate.
    const seesSameCertificate = clients?.host === undefined || namesHost(certificates, clients.host)
    return [
      ...(operator ? readChain(server, certificates, 'operator', operator.ca) : []),
      ...(clients && seesSameCertificate ? readChain(server, certificates, 'clients', clients.ca) : []),
    ]
  })
  return all.filter((each) => all.find(({ fingerprint }) => fingerprint === each.fingerprint) === each)
}

const readChain = (
  server: string,
  certificates: ServerCertificates,
  verifiedBy: Expiry['verifiedBy'],
  ca: string | undefined,
): readonly Expiry[] =>
  findChain(certificates, ca).map(({ fingerprint256, subject = '', validFromDate, validToDate }, index) => {
    const expiresAt = validToDate.getTime()
    const lifetime = expiresAt - validFromDate.getTime()
    return {
      server,
      fingerprint: fingerprint256,
      caName: index === 0 ? undefined : subject.replaceAll('\n', ', '),
      verifiedBy,
      warnsAt: expiresAt - Math.min(lifetime * WARNING_SHARE, MAX_WARNING_MS),
      expiresAt,
    }
  })

/**
 * Builds the warning. It has no countdown, because each change of a warning causes an Event. It must also stay true after
 * the expiry, because the status keeps its last warnings while the operator cannot connect.
 */
function describe({ server, caName, verifiedBy, expiresAt }: Expiry, now: number): string {
  const certificate =
    caName === undefined
      ? `The certificate of the server ${server}`
      : `The CA certificate ${JSON.stringify(caName)} in the chain of the server ${server}`
  const time = toTimestamp(expiresAt)
  const when = now > expiresAt ? `expired at ${time}, so` : `is valid only until ${time}, after which`
  const remedy =
    caName === undefined
      ? 'Renew it, and reload the server.'
      : 'Renew it: see docs/databases/tls-for-clients.md#rotating-the-ca.'
  return `${certificate} ${when} ${HARM[verifiedBy]}. ${remedy}`
}
