/**
 * Parses just enough DER to detect a private key, which must never be published with a CA (`private-key.ts`), and to
 * check the structure of a certificate (`x509.ts`).
 */

export const INTEGER = 0x02
export const OCTET_STRING = 0x04
export const SEQUENCE = 0x30

/** An ASN.1 element (X.690, section 8.1). */
export interface DerElement {
  readonly tag: number | undefined
  readonly content: Uint8Array
  readonly start: number
  readonly end: number
}

export const isInteger = (field: DerElement | undefined, value: number): boolean =>
  field?.tag === INTEGER && field.content.length === 1 && field.content[0] === value

/** Up to three fields of the SEQUENCE at this offset, if there is one. */
export function fieldsAt(bytes: Uint8Array, at: number): readonly DerElement[] {
  if (bytes[at] !== SEQUENCE) return []
  const { start, end } = fieldAt(bytes, at)
  const isOpenEnded = bytes[at + 1] === 0x80
  const first = fieldAt(bytes, start)
  const second = fieldAt(bytes, first.end)
  return [first, second, fieldAt(bytes, second.end)].filter((field) => isOpenEnded || field.end <= end)
}

export function fieldAt(bytes: Uint8Array, at: number): DerElement {
  const size = bytes[at + 1] ?? 0
  const start = at + 2 + Math.max(size - 0x80, 0)
  const length = size < 0x80 ? size : bytes.subarray(at + 2, start).reduce((sum, byte) => sum * 256 + byte, 0)
  return { tag: bytes[at], content: bytes.subarray(start, start + length), start, end: start + length }
}

/**
 * The most fields to read inside one field. It is more than any certificate has, and bounds the memory that a crafted
 * one can take.
 */
const MAX_CHILDREN = 1000
const MAX_DEPTH = 32

/** The first `MAX_CHILDREN` fields inside a field. */
export function childrenOf(parent: DerElement | undefined): DerElement[] {
  const children: DerElement[] = []
  for (let at = 0; parent !== undefined && at < parent.content.length && children.length < MAX_CHILDREN;) {
    const child = fieldAt(parent.content, at)
    children.push(child)
    at = child.end
  }
  return children
}

/** Whether every byte belongs to a field with a one-byte tag and a minimal length (X.690, section 10.1). */
export function isDer(bytes: Uint8Array, depth = 0): boolean {
  for (let at = 0; at < bytes.length;) {
    const { tag = 0, content, end } = fieldAt(bytes, at)
    const isMinimal = content.length < 0x80 ? bytes[at + 1] === content.length : bytes[at + 2] !== 0
    if (end > bytes.length || !isMinimal || (tag & 0x1f) === 0x1f) return false
    const isConstructed = (tag & 0x20) !== 0
    if (isConstructed && (depth === MAX_DEPTH || !isDer(content, depth + 1))) return false
    at = end
  }
  return true
}
