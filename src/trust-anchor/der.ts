/** Just enough DER to recognise the start of a key. Certificates are parsed by the runtime. */

export const INTEGER = 0x02
export const OCTET_STRING = 0x04
export const SEQUENCE = 0x30

/** An ASN.1 element (X.690, section 8.1). */
export interface Field {
  readonly tag: number | undefined
  readonly content: Uint8Array
  readonly start: number
  readonly end: number
}

export const isInteger = (field: Field | undefined, value: number): boolean =>
  field?.tag === INTEGER && field.content.length === 1 && field.content[0] === value

/** Up to three fields of the SEQUENCE at this offset, if there is one. */
export function fieldsAt(bytes: Uint8Array, at: number): readonly Field[] {
  if (bytes[at] !== SEQUENCE) return []
  const { start, end } = fieldAt(bytes, at)
  const isOpenEnded = bytes[at + 1] === 0x80
  const first = fieldAt(bytes, start)
  const second = fieldAt(bytes, first.end)
  return [first, second, fieldAt(bytes, second.end)].filter((field) => isOpenEnded || field.end <= end)
}

function fieldAt(bytes: Uint8Array, at: number): Field {
  const size = bytes[at + 1] ?? 0
  const start = at + 2 + Math.max(size - 0x80, 0)
  const length = size < 0x80 ? size : bytes.subarray(at + 2, start).reduce((sum, byte) => sum * 256 + byte, 0)
  return { tag: bytes[at], content: bytes.subarray(start, start + length), start, end: start + length }
}
