/** Checks a password against a stored value by deriving it again with the same salt. `mintonce convert` uses it. */
import type { FormatInput, NamedFormat } from '../../src/formats/format.ts'

/**
 * Whether a stored value matches a password. False for a malformed value, a password that cannot be encoded, and a
 * webhook format. Not constant-time: do not use it for authentication.
 */
export async function matches(format: NamedFormat, stored: string, input: FormatInput): Promise<boolean> {
  if (!format.canonical.test(stored)) return false
  const salt = await format.readSalt?.(stored)
  if (salt === undefined) return false
  try {
    return (await format.derive(input, { randomBytes: () => salt })) === stored
  } catch (error) {
    // The format cannot encode this password.
    if (error instanceof TypeError) return false
    throw error
  }
}
