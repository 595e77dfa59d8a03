/**
 * Decodes the values of a Secret that people create from files. Windows editors start a file with a byte order mark,
 * and Windows PowerShell 5.1 writes UTF-16.
 */
import { textAt } from '../../../src/core/json.ts'
import { decodeData, fromBase64 } from '../../../src/core/text.ts'
import type { Secret } from '../../../src/k8s/objects.ts'

/** Reads one key of a Secret as text. Returns undefined if the key is missing, is empty or is not text. */
export type KeyReader = (secret: Secret, key: string) => string | undefined

/** Reads UTF-8 only, and keeps a byte order mark as part of the value. */
export const readVerbatim: KeyReader = (secret, key) => decodeData(textAt(secret.data, key)) || undefined

/** Reads UTF-8 or UTF-16, and drops leading byte order marks. */
export const readText: KeyReader = (secret, key) => {
  const bytes = fromBase64(textAt(secret.data, key) ?? '')
  return (bytes && decode(bytes)?.replace(/^\ufeff+/, '')) || undefined
}

/**
 * Like `readText`, but drops every byte order mark. A bundle that was concatenated from files can have one before each file.
 */
export const readPem: KeyReader = (secret, key) => readText(secret, key)?.replaceAll('\ufeff', '')

function decode(bytes: Uint8Array): string | undefined {
  const encoding = detectEncoding(bytes)
  try {
    const text = new TextDecoder(encoding, { fatal: true }).decode(bytes)
    // UTF-32 starts with the same bytes as UTF-16.
    return encoding !== 'utf-8' && text.includes('\0') ? undefined : text
  } catch {
    return undefined
  }
}

/** Detects UTF-16 by its byte order mark, or else by the zero byte in its first ASCII character. */
function detectEncoding([first, second]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if ((first === 0xff && second === 0xfe) || second === 0) return 'utf-16le'
  if ((first === 0xfe && second === 0xff) || first === 0) return 'utf-16be'
  return 'utf-8'
}
