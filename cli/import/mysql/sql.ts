/** Formats SQL for users to paste into a client. */
import { utf8 } from '../../../src/core/text.ts'
import { oneLine } from '../wording.ts'

export const literal = (text: string): string => `'${text.replace(/['\\]/g, '$&$&')}'`

/**
 * Ends a statement and keeps it on one line. A quoted name has no escape for a newline or another control character,
 * so a statement with such a name is assembled from pieces and prepared.
 */
export function toPrintable(statement: string): string {
  if (oneLine(statement) === statement) return `${statement};`
  // What a backslash in a string means depends on the session's sql_mode.
  const isPlain = (character: string) => character !== '\\' && oneLine(character) === character
  const pieces = [...statement].map((character) =>
    isPlain(character) ? character.replace("'", "''") : `', _utf8mb4 X'${utf8(character).toHex()}', '`,
  )
  return `SET @statement = CONCAT('${pieces.join('')}'); PREPARE statement FROM @statement; EXECUTE statement;`
}
