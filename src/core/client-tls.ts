/**
 * The TLS settings for the clients of an account. The operator writes them. The mint service, the Login controller, the
 * plugins and the web UI read them.
 */
import { certificatesAmong, toPem } from './pem.ts'
import { fromBase64 } from './text.ts'

/** The supported TLS modes, with the names that libpq uses. */
export const TLS_MODES = ['verify-full', 'verify-ca', 'require', 'disable'] as const
export type TlsMode = (typeof TLS_MODES)[number]

export interface ClientTls {
  readonly mode: TlsMode
  /** The CA certificates to trust, in PEM. Without them, a client trusts its usual CAs. */
  readonly ca?: string
}

/** The key that holds a CA, in the Secrets that we read and in the one that a Login writes. */
export const CA_KEY = 'ca.crt'

export const isTlsMode = (text: string | undefined): text is TlsMode =>
  TLS_MODES.some((mode) => mode === text)

export const checksCertificate = (mode: string): boolean => mode === 'verify-full' || mode === 'verify-ca'

/**
 * Builds the TLS settings from a mode and a CA, or returns undefined if neither is given. A mistake must not weaken a
 * connection, so an unknown mode counts as verify-full. So does verify-ca without a CA: public CAs sign for anybody,
 * and only the name tells our server from another.
 */
export function toClientTls({ mode, ca }: { mode?: string | undefined; ca?: string | undefined } = {}) {
  if (mode === undefined && ca === undefined) return undefined
  const isUsable = isTlsMode(mode) && (mode !== 'verify-ca' || Boolean(ca))
  const used = isUsable ? mode : 'verify-full'
  const tls: ClientTls = { mode: used, ...(ca && checksCertificate(used) && { ca }) }
  return tls
}

export interface PublicCa {
  readonly pem?: string
  /** Why there is no `pem`. It never quotes the value. */
  readonly problem?: string
}

/**
 * The size limit of a CA bundle, which has room for about ten certificates. Each account's Secret and Credential has a
 * copy.
 */
const MAX_CA_KIB = 16

/** Re-encodes the certificates in `text`, so that nothing else is published, such as a private key. */
export function toPublicCa(text: string): PublicCa {
  const certificates = certificatesAmong(text).flatMap((base64) => fromBase64(base64) ?? [])
  if (certificates.length === 0 || !certificates.every(hasShapeOfCertificate))
    return { problem: 'must hold certificates in PEM' }
  const pem = toPem(certificates)
  if (pem.length <= MAX_CA_KIB * 1024) return { pem }
  return { problem: `has more than ${MAX_CA_KIB} KiB of certificates: keep only the CAs of this server` }
}

const SEQUENCE = 0x30
/** Maps the first byte of a long-form DER length to the number of bytes that follow it. */
const LENGTH_BYTES = new Map([
  [0x81, 1],
  [0x82, 2],
])

/**
 * Distinguishes a certificate from a mislabeled key. It is exactly one sequence, and its first member is a long one.
 */
function hasShapeOfCertificate(der: Uint8Array): boolean {
  const start = 2 + (LENGTH_BYTES.get(der[1] ?? 0) ?? 0)
  const length = der.subarray(2, start).reduce((sum, byte) => sum * 256 + byte, 0)
  return der.length === start + length && der[start] === SEQUENCE && LENGTH_BYTES.has(der[start + 1] ?? 0)
}
