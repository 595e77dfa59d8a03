/** Shortens one of the operator's messages, which may end with SQL. */
import { cutBytes, utf8 } from '../../src/core/text.ts'

/**
 * Truncates a message that exceeds `maxBytes`, and appends `ending`. It is cut before its first SQL statement, because
 * half a script must not look like something to run.
 */
export function fitMessage(message: string, maxBytes: number, ending: string): string {
  if (utf8(message).length <= maxBytes) return message
  const [beforeSql = ''] = message.split(/(?<=: )(?=SET search_path |DO \$|GRANT |REVOKE |ALTER |CREATE )/)
  return `${cutBytes(beforeSql, maxBytes - utf8(ending).length)}${ending}`
}
