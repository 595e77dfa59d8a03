/** Reads the certificates of a server from a connection, and finds those on which a client's verification depends. */
import { X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import type { Duplex } from 'node:stream'
import { type DetailedPeerCertificate, TLSSocket } from 'node:tls'
import { certificatesAmong } from '../../src/core/pem.ts'

/** A certificate chain, as base64-encoded DER. The server's own certificate is first, and each is followed by its issuer. */
export type ServerCertificates = readonly string[]

/** A server can send any number of certificates, but no real chain is longer. */
const MAX_CHAIN_LENGTH = 10

/** Returns the server's certificate chain from a connection. Empty if the connection does not use TLS. */
export function readServerCertificates(stream: Duplex): ServerCertificates {
  const found = new Set<string>()
  let next: DetailedPeerCertificate | undefined =
    stream instanceof TLSSocket ? stream.getPeerCertificate(true) : undefined
  // A root is its own issuer.
  for (let count = 0; next?.raw && count < MAX_CHAIN_LENGTH; count++) {
    found.add(next.raw.toString('base64'))
    next = next.issuerCertificate
  }
  return [...found]
}

/**
 * The chain that a client with the bundle `ca` builds, starting with the server's own certificate. The client prefers its
 * own copy of an issuer to the server's, and ignores the rest of its bundle. Without a path to a root in `ca`, as with a
 * public CA, the result has only the server's own certificate.
 */
export function findChain(certificates: ServerCertificates, ca = ''): readonly X509Certificate[] {
  const [own, ...sent] = certificates.flatMap(parse)
  if (own === undefined) return []
  const trusted = certificatesAmong(ca).flatMap(parse)
  const intermediates = sent.filter((certificate) => !isRoot(certificate))

  const chain = [own]
  for (let last = own; !isRoot(last);) {
    const issuer = findIssuer(last, trusted) ?? findIssuer(last, intermediates)
    if (issuer === undefined || chain.length === MAX_CHAIN_LENGTH) return [own]
    chain.push(issuer)
    last = issuer
  }
  return chain
}

const isRoot = ({ subject, issuer }: X509Certificate): boolean => subject === issuer

/**
 * Returns the certificate's issuer among the candidates. Prefers the one that expires last, because a bundle can have
 * both the old and the renewed certificate of a CA, and a client then uses one that is valid.
 */
const findIssuer = (certificate: X509Certificate, candidates: readonly X509Certificate[]) =>
  candidates
    .filter((each) => certificate.checkIssued(each) && certificate.verify(each.publicKey))
    .toSorted((a, b) => b.validToDate.getTime() - a.validToDate.getTime())[0]

/**
 * Parses a certificate. Returns an empty list if it is malformed, because a check that leads only to a warning must not
 * prevent a revocation from being reported.
 */
function parse(base64: string): readonly X509Certificate[] {
  try {
    return [new X509Certificate(Buffer.from(base64, 'base64'))]
  } catch {
    return []
  }
}

/** Whether the server's own certificate is valid for this hostname or IP address. Most clients fall back to the Common Name. */
export function namesHost(
  [own = '']: ServerCertificates,
  host: string,
  { usesCommonName = true } = {},
): boolean {
  const subject = usesCommonName ? 'default' : 'never'
  return parse(own).some((certificate) =>
    isIP(host) ? certificate.checkIP(host) : certificate.checkHost(host, { subject }),
  )
}
