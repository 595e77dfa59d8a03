/** Shortens lists for messages, which must stay readable and fit into an Event or a status. */

/**
 * Returns "and N more". Stored conversion records contain this phrase, and `cli/conversion/recorded-release.ts`
 * parses it.
 */
export const andMore = (count: number): string => `and ${count} more`

/** The first `limit` items, followed by "and N more" if there are others. */
export const firstFew = (items: readonly string[], limit: number): readonly string[] =>
  items.length > limit ? [...items.slice(0, limit), andMore(items.length - limit)] : items

/** Joins the first `limit` items and counts the others, as in "a, b, c and 2 more". */
export function shortList(items: readonly string[], limit = 5, separator = ', '): string {
  const shown = items.slice(0, limit).join(separator)
  return items.length > limit ? `${shown} ${andMore(items.length - limit)}` : shown
}

/** How many of the first items fit into `maxLength` characters, with a space after each. At least one. */
export function countFitting(items: readonly string[], maxLength: number): number {
  let length = 0
  const fitting = items.filter((item) => {
    length += item.length + 1
    return length <= maxLength
  })
  return Math.max(fitting.length, 1)
}

/** Names one item and counts the others: "a (and 2 more in status.users)", or only "a" if there are no others. */
export function withOthers(first: string, others: number, listedIn?: string): string {
  if (others <= 0) return first
  return `${first} (${andMore(others)}${listedIn ? ` in ${listedIn}` : ''})`
}
