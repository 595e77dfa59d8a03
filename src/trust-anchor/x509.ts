import { byteText } from './pem.ts'

/** What Events report about a certificate. Excludes its names, which are untrusted text. */
export interface CertificateFacts {
  readonly notBeforeMs: number
  readonly notAfterMs: number
  readonly isAuthority: boolean
}

/** Parses DER with the runtime's TLS library. Undefined unless the bytes are exactly one certificate. */
export async function readCertificate(der: Uint8Array): Promise<CertificateFacts | undefined> {
  // Imported on demand, so that a worker without `nodejs_compat` can still start and mint.
  const { X509Certificate } = await import('node:crypto')
  try {
    const { raw, ca, issuer, subject, validFrom, validTo } = new X509Certificate(der)
    // The parser ignores trailing bytes, and prefers any PEM that it finds inside the certificate.
    if (byteText(raw) !== byteText(der)) return undefined
    const [notBeforeMs, notAfterMs] = [timeOf(validFrom), timeOf(validTo)]
    if (Number.isNaN(notBeforeMs) || Number.isNaN(notAfterMs)) return undefined
    // X.509 v1 has no CA flag: a self-signed certificate counts as a CA. Node's `ca` misses that.
    return { notBeforeMs, notAfterMs, isAuthority: isVersion1(der) ? issuer === subject : ca }
  } catch {
    return undefined
  }
}

// biome-ignore lint/style/noRestrictedGlobals: parses a given time, reads no clock
const timeOf = (text: string): number => Date.parse(text)

/** Later versions have a version field, right after the two opening SEQUENCE headers. */
const isVersion1 = (der: Uint8Array): boolean => !byteText(der.subarray(0, 14)).includes('\xa0\x03\x02\x01')
