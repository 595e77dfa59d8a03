import type { Deps } from '../core/deps.ts'
import { fromBase64, fromUtf8 } from '../core/text.ts'
import type { CredentialRules } from '../definitions/rules.ts'
import { deriveStored } from '../formats/derive.ts'
import type { CauseName } from './causes.ts'

export type Kept =
  | {
      readonly is: 'stored'
      readonly stored: string
      /** The trailing line break may be unintended. */
      readonly endsInNewline: boolean
    }
  | { readonly is: 'left'; readonly cause: CauseName; readonly why?: string }

/**
 * Derives the stored value from a legacy password (`encoded` is its base64), without trimming it. Skips a
 * password that the engine would read differently: one that is not UTF-8, contains a NUL, does not fit the
 * format, or looks like a stored value.
 */
export async function keepPassword(
  { format, valuesPath }: Pick<CredentialRules, 'format' | 'valuesPath'>,
  username: string,
  encoded: string,
  deps: Pick<Deps, 'randomBytes'>,
): Promise<Kept> {
  const bytes = fromBase64(encoded)
  if (bytes?.length === 0) return { is: 'left', cause: 'PasswordMissing' }
  const password = bytes === undefined ? undefined : fromUtf8(bytes)
  if (password === undefined) return { is: 'left', cause: 'PasswordUnreadable' }
  if (password.includes('\0')) return unconvertible('it holds a NUL byte')
  if (format.takenForStored?.test(password)) return { is: 'left', cause: 'PasswordLooksStored' }
  try {
    const stored = await deriveStored(format, { username, password }, deps, { valuesPath, isChosen: true })
    if (stored.ok) return { is: 'stored', stored: stored.value, endsInNewline: /[\r\n]$/.test(password) }
    return unconvertible(`${format.name} does not accept its characters or its length`)
  } catch (error) {
    // The format cannot encode this password. Its message never quotes it.
    if (error instanceof TypeError) return unconvertible(error.message)
    throw error
  }
}

const unconvertible = (why: string): Kept => ({ is: 'left', cause: 'PasswordUnconvertible', why })
