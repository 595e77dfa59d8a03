/** Parses and matches the patterns with which MySQL and MariaDB name databases in grants, and hosts in accounts. */

/** Splits a pattern into parts: a wildcard, or one character with or without its backslash. */
export const partsOf = (pattern: string): readonly string[] => pattern.match(/\\.|./gsu) ?? []
export const isWildcard = (part: string): boolean => part === '%' || part === '_'

export const hasWildcard = (pattern: string): boolean => partsOf(pattern).some(isWildcard)

export const withoutEscapes = (pattern: string): string => pattern.replace(/\\(.)/gsu, '$1')

/** Matches like SQL's LIKE. A regular expression could take exponential time on a pattern with many wildcards. */
export function matchesPattern(pattern: string, text: string): boolean {
  const characters = [...text]
  // The lengths of the prefixes of the text that the parts so far can match.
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
