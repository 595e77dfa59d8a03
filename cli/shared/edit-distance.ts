/** The Levenshtein distance: how many characters must be inserted, removed or replaced. */
export function editDistance(from: string, to: string): number {
  let above = Array.from({ length: to.length + 1 }, (_, column) => column)
  for (let line = 0; line < from.length; line += 1) {
    const row = [line + 1]
    for (let column = 0; column < to.length; column += 1) {
      const replaced = (above[column] ?? 0) + (from[line] === to[column] ? 0 : 1)
      const removed = (above[column + 1] ?? 0) + 1
      const inserted = (row[column] ?? 0) + 1
      row.push(Math.min(replaced, removed, inserted))
    }
    above = row
  }
  return above[to.length] ?? 0
}
