/** Checks a presented token or key against the expected ones, without revealing them through timing. */
import { utf8 } from './text.ts'

/** Whether the text equals one of the secrets. Compares hashes in constant time. */
export async function isOneOf(secrets: readonly string[], text: string): Promise<boolean> {
  const given = await hashOf(text)
  const hashes = await Promise.all(secrets.map(hashOf))
  return hashes.map((hash) => isSame(hash, given)).includes(true)
}

const hashOf = async (text: string): Promise<Uint8Array> =>
  new Uint8Array(await crypto.subtle.digest('SHA-256', utf8(text)))

/** Compares two hashes in constant time. They must have the same length. */
function isSame(a: Uint8Array, b: Uint8Array): boolean {
  let difference = 0
  for (const [index, byte] of a.entries()) difference |= byte ^ (b[index] ?? 0)
  return difference === 0
}
