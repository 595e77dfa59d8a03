/** How MySQL and MariaDB match a grant's pattern with a database, and what SHOW GRANTS says. */
import { PRIVILEGES } from '../../operator/servers/mysql/names.ts'

/** The parts of a pattern: a wildcard, or one character with or without its backslash. */
const partsOf = (pattern: string): readonly string[] => pattern.match(/\\.|./gsu) ?? []
const isWildcard = (part: string): boolean => part === '%' || part === '_'

export function matches(pattern: string, database: string, hasWildcards: boolean): boolean {
  if (!hasWildcards) return pattern === database
  const characters = [...database]
  // The lengths of those beginnings of the name that the parts so far can stand for.
  let lengths = [0]
  for (const part of partsOf(pattern)) {
    const [shortest] = lengths
    if (shortest === undefined) return false
    const fits = (length: number) =>
      length < characters.length && (part === '_' || [...part].at(-1) === characters[length])
    lengths =
      part === '%'
        ? Array.from({ length: characters.length - shortest + 1 }, (_, more) => shortest + more)
        : lengths.filter(fits).map((length) => length + 1)
  }
  return lengths.includes(characters.length)
}

/** Of the grants that match a database, the server uses only the one whose pattern has the highest number here. */
export function exactnessOf(pattern: string): number {
  const parts = partsOf(pattern)
  return parts.some(isWildcard) ? parts.filter((part) => !isWildcard(part)).length : Number.MAX_SAFE_INTEGER
}

export interface Grant {
  readonly privileges: readonly string[]
  /** Undefined for all databases. */
  readonly pattern: string | undefined
  readonly hasGrantOption: boolean
}

const GRANT = /^GRANT ([A-Z0-9_, ]+) ON (?:\*|`((?:[^`]|``)+)`)\.\* TO /

/** Leaves out roles, and grants on tables. On MariaDB, a line can have a verifier, which this drops. */
export const readGrants = (lines: readonly string[]): readonly Grant[] =>
  lines.flatMap((line) => {
    const [, list, pattern] = GRANT.exec(line) ?? []
    if (list === undefined) return []
    const privileges = list.split(/, ?/)
    return {
      privileges: privileges.includes('ALL PRIVILEGES') ? [...PRIVILEGES, 'ALL'] : privileges,
      pattern: pattern?.replaceAll('``', '`'),
      hasGrantOption: line.includes(' WITH GRANT OPTION'),
    }
  })
