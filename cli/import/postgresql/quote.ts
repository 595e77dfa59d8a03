/**
 * Quotes identifiers for SQL that users read and run. The result cannot contain line breaks or terminal control
 * characters.
 */
import { identifier, literal } from '../../../controllers/databases/postgresql/client.ts'

const INVISIBLE = /[\p{C}\p{Zl}\p{Zp}]/gu

const hexOf = (character: string, digits: number): string =>
  (character.codePointAt(0) ?? 0).toString(16).padStart(digits, '0')

export function quoteName(name: string): string {
  if (!name.match(INVISIBLE)) return identifier(name)
  const escaped = name.replaceAll('\\', '\\\\').replace(INVISIBLE, (each) => `\\+${hexOf(each, 6)}`)
  return `U&${identifier(escaped)}`
}

export const quoteText = (text: string): string =>
  literal(text).replace(INVISIBLE, (each) => `\\U${hexOf(each, 8)}`)
