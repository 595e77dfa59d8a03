import { utf8 } from '../core/text.ts'

/** The format that Flux's notification-controller writes (`internal/notifier/forwarder.go`). */
const SIGNATURE = /^sha256=([0-9a-f]{64})$/

/**
 * Verifies the `X-Signature` header of a Flux `generic-hmac` Provider: an HMAC-SHA256 of the body. WebCrypto
 * compares in constant time.
 */
export async function isSignedByOneOf(
  keys: readonly string[],
  body: Uint8Array<ArrayBuffer>,
  header: string | null,
): Promise<boolean> {
  const hex = SIGNATURE.exec(header ?? '')?.[1]
  if (hex === undefined) return false
  const signature = bytesOf(hex)
  const answers = await Promise.all(keys.map((key) => isSignedBy(key, body, signature)))
  return answers.includes(true)
}

async function isSignedBy(
  key: string,
  body: Uint8Array<ArrayBuffer>,
  signature: Uint8Array<ArrayBuffer>,
): Promise<boolean> {
  const hmac = { name: 'HMAC', hash: 'SHA-256' }
  const imported = await crypto.subtle.importKey('raw', utf8(key), hmac, false, ['verify'])
  return crypto.subtle.verify('HMAC', imported, signature, body)
}

const bytesOf = (hex: string): Uint8Array<ArrayBuffer> =>
  Uint8Array.from(hex.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16))
