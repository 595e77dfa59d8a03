/** Fits text into the width of a terminal by wrapping it. Nothing is cut off, because the end of a name may matter. */
import { formatColumns } from '../shared/columns.ts'

/** The space between two columns. */
const GAP = 3
const MIN_COLUMN = 6

/** Breaks text into lines at spaces. A word that is longer than a line is broken after punctuation, if it has any. */
export function wrap(text: string, width: number): readonly string[] {
  if (text.length <= width) return [text]
  const line = `\\S.{0,${Math.max(width, MIN_COLUMN) - 1}}`
  return text.match(new RegExp(`${line}(?=\\s|$)|${line}(?<=[-_./@]|\\dT)|${line}`, 'gsu')) ?? ['']
}

/** Formats rows as columns. If they are too wide, the cells of the widest columns continue on further lines. */
export function fitColumns(rows: readonly (readonly string[])[], width: number): string {
  const natural = (rows[0] ?? []).map((_, column) =>
    rows.reduce((widest, row) => Math.max(widest, row[column]?.length ?? 0), 0),
  )
  const total = (limit: number) => natural.reduce((sum, each) => sum + Math.min(each, limit) + GAP, -GAP)
  let limit = Math.min(Math.max(...natural), width)
  while (limit > MIN_COLUMN && total(limit) > width) limit -= 1
  return formatColumns(
    rows.flatMap((row) => {
      const cells = row.map((cell) => wrap(cell, limit))
      const height = Math.max(...cells.map((lines) => lines.length))
      return Array.from({ length: height }, (_, line) => cells.map((lines) => lines[line] ?? ''))
    }),
  )
}
